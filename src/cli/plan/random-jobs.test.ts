/**
 * Random jobs, with expiring keys, a denied and an unrecorded folder, concurrent edits and lost
 * messages. Exit code 0 means the exact expected state. Any other result names what is missing.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { connectPlanner } from "../../embed/connect-planner.ts";
import { startPlanLab, type Keys } from "./testkit.ts";

type Lab = Awaited<ReturnType<typeof startPlanLab>>;
const [DENIED, UNRECORDED] = ["src/denied/", "src/unrecorded/"];
const RULES = `key_prefix "" { policy = "write" } key_prefix "${DENIED}" { policy = "deny" }`;
const JOBS = ["undo", "restore -recurse", "restore", "cp", "mv", "cp -force", "mv -force"] as const;

const content = fc.record({
  value: fc.integer({ min: 1, max: 3 }),
  flags: fc.nat(2),
  /** The shortest TTL ends before the job starts. */
  ttl: fc.constantFrom("", "", "&ttl=2s", "&ttl=30m", "&ttl=2h"),
});
const names = fc.constantFrom("src/b", "src/c/d", "dst/a", "dst/b", `${DENIED}x`, `${UNRECORDED}x`);
const event = fc.oneof(
  { weight: 8, arbitrary: fc.constant("nothing") },
  fc.constantFrom("lose request", "lose response"),
  fc.constantFrom("PUT src/a", "DELETE src/a", "PUT dst/a", "PUT src/z"),
);
const scenario = fc.record({
  job: fc.constantFrom(...JOBS),
  keys: fc.dictionary(names, content, { noNullPrototype: true, maxKeys: 4 }),
  /** Further keys, which need several transactions. */
  isLarge: fc.constantFrom(false, false, true),
  isLimited: fc.constantFrom(false, false, true),
  /** Happen at the HTTP requests of the job, in their order. */
  events: fc.oneof(
    fc.array(event, { maxLength: 14, size: "max" }),
    fc.array(event, { maxLength: 3 }),
  ),
});
type Scenario = typeof scenario extends fc.Arbitrary<infer T> ? T : never;

/** Writes the keys and makes the mistake. Returns the command and its expected result. */
async function prepare(lab: Lab, { job, keys, isLarge }: Scenario) {
  await lab.call("DELETE", "kv/?recurse");
  const bulk = job.startsWith("mv") ? 45 : 127;
  const keyNames = [
    ...Array.from({ length: isLarge ? bulk : 0 }, (_, at) => `src/n${at}`),
    "src/z",
  ];
  await lab.call(
    "PUT",
    "txn",
    keyNames.map((Key) => ({ KV: { Verb: "set", Key } })),
  );
  await lab.put("src/a?flags=9", 7);
  for (const [name, { value, flags, ttl }] of Object.entries(keys)) {
    await lab.put(`${name}?flags=${flags}${ttl}`, value);
  }
  const goal = await lab.read();

  let line = `kv ${job} -recurse src/ dst/`;
  if (job === "restore") {
    await lab.call("DELETE", "kv/src/a");
    line = "kv restore src/a";
  } else if (job === "undo" || job === "restore -recurse") {
    const mistake = [
      { Verb: "delete-tree", Key: "src/" },
      { Verb: "set", Key: "src/new" },
    ];
    await lab.call(
      "PUT",
      "txn",
      mistake.map((KV) => ({ KV })),
    );
    line = job === "undo" ? `undo -yes ${await lab.lastIndex()}` : `kv ${job} -yes src/`;
  }

  const brief = Object.keys(keys).filter((name) => keys[name]?.ttl === "&ttl=2s");
  if (brief.length > 0) await lab.platform.clock.run(3000);
  for (const name of brief) goal[name] = undefined;
  for (const [name, text] of /^(cp|mv)/.test(job) ? Object.entries(goal) : []) {
    if (!name.startsWith("src/") || text === undefined) continue;
    goal[name.replace("src/", "dst/")] = text;
    if (job.startsWith("mv")) goal[name] = undefined;
  }
  return { line, goal };
}

/** Runs the command, and returns the other client's last edit of each key. */
async function runDisturbed(lab: Lab, line: string, token: string, events: string[]) {
  const edits = new Map<string, Readonly<{ text: string | undefined; isAfterPlan: boolean }>>();
  let isAfterPlan = false;
  const disturb = async (init: RequestInit, send: () => Promise<Response>): Promise<Response> => {
    isAfterPlan ||= typeof init.body === "string" && init.body.includes('"cas"');
    const [verb = "", object = ""] = (events.shift() ?? "nothing").split(" ");
    if (verb === "PUT" || verb === "DELETE") {
      const existed = (await lab.send("GET", `kv/${object}`)).status === 200;
      const value = 100 + events.length;
      await lab.send(verb, `kv/${object}`, value);
      const text = verb === "PUT" ? String(value) : undefined;
      if (existed || text) edits.set(object, { text, isAfterPlan });
    }
    if (object === "request") throw new Error("lost");
    const response = await send();
    if (object === "response") throw new Error("lost");
    return response;
  };

  const result = await lab.run(line, {
    token,
    connectPlanner: (send, clock) =>
      Promise.resolve(connectPlanner((url, init) => disturb(init, () => send(url, init)), clock)),
  });
  return { ...result, edits };
}

async function checkJob(lab: Lab, token: string, given: Scenario): Promise<string> {
  const { job, isLimited } = given;
  const { line, goal } = await prepare(lab, given);
  const before = await lab.read();
  const run = await runDisturbed(lab, line, isLimited ? token : "root", [...given.events]);
  const { exitCode, output, edits } = run;
  const after = await lab.read();
  const [isTransfer, isForced] = [/^(cp|mv)/.test(job), job.endsWith("-force")];

  // No edit is lost, unless the command was asked to replace what it had read.
  for (const [name, { text, isAfterPlan }] of edits) {
    const mayReplace = job === "restore" ? name === "src/a" : isForced && name === "dst/a";
    const isMoved = job.startsWith("mv") && after[name.replace("src/", "dst/")] === text;
    const isMovedOn = isMoved || (isTransfer && name.startsWith("src/") && edits.has("dst/a"));
    // Check-and-set cannot tell a missing key from one that was created and deleted again.
    const isUnseen = text === undefined && !isTransfer && isAfterPlan;
    if (isMovedOn || isUnseen || (mayReplace && !isAfterPlan)) continue;
    expect(after[name], `${name} after ${output}`).toBe(text);
  }

  const isEdited = (name: string): boolean =>
    edits.has(name) || (isTransfer && edits.has(name.replace("dst/", "src/")));
  const differing = (keys: Keys): string[] =>
    Object.keys({ ...keys, ...after }).filter(
      (name) => !isEdited(name) && after[name] !== keys[name],
    );
  if (exitCode === 0) {
    expect(differing(goal), output).toEqual([]);
    return "done";
  }

  expect([exitCode, output.includes("Success")], output).toEqual([1, false]);
  const isUndisturbed = given.events.every((one) => one === "nothing") && !isLimited;
  if (isUndisturbed) expect(output).toMatch(/already exists|the history does not record/);
  if (output.includes("Nothing was changed")) {
    expect(differing(before), output).toEqual([]);
    return "refused";
  }

  const [, missing = ""] = output.split("Left out:\n");
  for (const name of differing(goal)) {
    const hidden = name.startsWith(DENIED) && isLimited && "that the token can't read";
    const unrecorded = name.startsWith(UNRECORDED) && !isTransfer && `under ${UNRECORDED}`;
    expect(missing, output).toContain(hidden || unrecorded || `key ${name} `);
    if (isTransfer && !edits.has(name.replace("src/", "dst/"))) {
      expect(after[name]).toBe(before[name]);
    }
  }
  return output.includes("is unknown") ? "unknown" : "partly done";
}

async function checkRandomJobs(seed: number, numRuns: number): Promise<void> {
  await using lab = await startPlanLab(`history { exclude_prefixes = ["${UNRECORDED}"] }`);
  const token = await lab.createToken(RULES);
  const seen = new Set<string>();
  const property = fc.asyncProperty(scenario, async (given) => {
    const outcome = await checkJob(lab, token, given);
    seen.add(outcome);
    if (outcome === "done") seen.add(given.job);
  });
  await fc.assert(property, { seed, numRuns, endOnFailure: true });
  expect(seen).toEqual(new Set([...JOBS, "done", "partly done", "refused", "unknown"]));
}

test("100 random jobs are done, or name what is missing", { tags: "ci" }, () =>
  checkRandomJobs(1, 100),
);
test(
  "600 random jobs are done, or name what is missing",
  { tags: "extended", timeout: 300_000 },
  () => checkRandomJobs(2, 600),
);
