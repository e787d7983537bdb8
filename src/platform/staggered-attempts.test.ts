import { expect, test } from "vitest";
import { simPlatform } from "./sim/index.ts";
import { attemptAll, connectInTurn, firstSuccess } from "./staggered-attempts.ts";

/** A target such as `ok 500` or `fail 10` ends after that many milliseconds, even if aborted. */
function setup() {
  const { clock } = simPlatform({ seed: 1 });
  const startedAt = clock.now();
  const events: string[] = [];
  const note = (event: string): void => void events.push(`${clock.now() - startedAt}: ${event}`);
  const attempt = async (target: string, signal?: AbortSignal): Promise<string> => {
    const [outcome, ms] = target.split(" ");
    note(`start ${target}`);
    signal?.addEventListener("abort", () => note(`abort ${target}`));
    await new Promise<void>((resolve) => clock.after(Number(ms), resolve));
    if (outcome === "fail") throw new Error(target);
    return target;
  };
  const options = { clock, discard: (late: string) => note(`discard ${late}`) };
  return { clock, events, note, attempt, options };
}

test.each<[string, string[], string, string[]]>([
  ["tries no other target after a quick success", ["ok 299", "ok 1"], "ok 299", []],
  ["continues at once after a failure", ["fail 10", "ok 1"], "ok 1", ["10: start ok 1"]],
  [
    "aborts a slow attempt, and discards its result",
    ["ok 900", "ok 1"],
    "ok 1",
    ["300: start ok 1", "301: abort ok 900", "900: discard ok 900"],
  ],
  [
    "lets a slow attempt win",
    ["ok 400", "fail 1", "fail 900"],
    "ok 400",
    ["300: start fail 1", "301: start fail 900", "400: abort fail 900"],
  ],
  [
    "gives the latest attempt its time when an earlier one fails",
    ["fail 350", "ok 200", "ok 1"],
    "ok 200",
    ["300: start ok 200"],
  ],
])("firstSuccess %s", async (_name, targets, winner, later) => {
  const { clock, events, attempt, options } = setup();
  expect(await clock.until(firstSuccess(targets, attempt, options))).toBe(winner);
  await clock.run(5000);
  expect(events.slice(1)).toEqual(later);
});

test.each([[[]], [["fail 900", "fail 1"]]])(
  "firstSuccess throws the errors of %j in order",
  async (targets) => {
    const { clock, attempt, options } = setup();
    await expect(clock.until(firstSuccess(targets, attempt, options))).rejects.toMatchObject({
      errors: targets.map((message) => ({ message })),
    });
    expect(clock.timerCount).toBe(0);
  },
);

test("firstSuccess ends all attempts when its signal aborts", async () => {
  const { clock, events, attempt, options } = setup();
  const caller = new AbortController();
  clock.after(100, () => caller.abort(new Error("stopped")));
  const racing = firstSuccess(["ok 900", "ok 1"], attempt, { ...options, signal: caller.signal });
  await expect(clock.until(racing)).rejects.toThrow("stopped");
  await clock.run(5000);
  expect(events).toEqual(["0: start ok 900", "100: abort ok 900", "900: discard ok 900"]);
});

test("connectInTurn yields each target that connects once, and a silent one last", async () => {
  const { clock, attempt, options } = setup();
  const seen: string[] = [];
  const onFailure = (target: string): void => void seen.push(`no ${target}`);
  const targets = ["ok 5000", "fail 1", "ok 1", "ok 2", "ok 2"];
  const consume = async (): Promise<void> => {
    for await (const [target] of connectInTurn(targets, attempt, { ...options, onFailure })) {
      seen.push(`${target} at ${clock.now() - startedAt}`);
    }
  };
  const startedAt = clock.now();
  await clock.until(consume());
  expect(seen).toEqual([
    "no fail 1",
    "ok 1 at 1002",
    "ok 2 at 1004",
    "ok 2 at 1006",
    "ok 5000 at 6006",
  ]);
});

test("attemptAll overlaps only slow attempts, and keeps the order of the results", async () => {
  const { clock, events, attempt, options } = setup();
  const targets = ["ok 10", "ok 900", "ok 1"];
  expect(await clock.until(attemptAll(targets, attempt, options))).toEqual(targets);
  expect(events).toEqual(["0: start ok 10", "10: start ok 900", "310: start ok 1"]);
});

test("attemptAll starts no attempt after its signal has aborted", async () => {
  const { clock, events, attempt } = setup();
  const caller = new AbortController();
  clock.after(5, () => caller.abort(new Error("stopped")));
  const running = attemptAll(["ok 10", "ok 1"], attempt, { clock, signal: caller.signal });
  await expect(clock.until(running)).rejects.toThrow("stopped");
  expect(events).toEqual(["0: start ok 10"]);
});

/** Runs `connectInTurn` to its end, and returns the targets that it has yielded. */
async function connectToAll(targets: readonly string[], signal?: AbortSignal) {
  const { clock, events, note, attempt, options } = setup();
  const onFailure = (target: string) => note(`report ${target}`);
  const connected: string[] = [];
  const loop = async () => {
    for await (const [target] of connectInTurn(targets, attempt, {
      ...options,
      signal,
      onFailure,
    })) {
      connected.push(target);
    }
  };
  await clock.until(loop());
  return { connected, events };
}

test("connectInTurn discards a late connection, and connects to its target again", async () => {
  const { connected, events } = await connectToAll(["ok 1500", "ok 1"]);
  expect(connected).toEqual(["ok 1", "ok 1500"]);
  expect(events).toContain("1500: discard ok 1500");
});

test("connectInTurn reports each failed target once, and then ends", async () => {
  const { connected, events } = await connectToAll(["fail 1", "fail 2"]);
  const reports = events.filter((event) => event.includes("report"));
  expect([connected, reports]).toEqual([[], ["1: report fail 1", "3: report fail 2"]]);
});

test("connectInTurn throws the reason of its signal", async () => {
  const signal = AbortSignal.abort(new Error("canceled"));
  await expect(connectToAll(["ok 1"], signal)).rejects.toThrow("canceled");
});
