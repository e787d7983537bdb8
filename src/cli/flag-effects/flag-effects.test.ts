/**
 * Each flag and variable of the commands of Consul 1.16.4 is in one of three classes. It is
 * refused, it is harmless for a reason, or it has an effect: two runs that differ only in it do
 * different things.
 *
 * @module-tag ci
 */
import { readdirSync, readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { COMMANDS } from "../registry.ts";
import { runScripted } from "../testkit.ts";
import { listInvocations, parseTranscript } from "../transcript.testkit.ts";
import { startCommandLab, type CommandLab, type Input } from "./testkit.ts";

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), "utf8");
const linesOf = (path: string): string[] =>
  read(path)
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"));

const LISTED = linesOf("testdata/consul-1.16-flags.txt").map((line) => {
  const [command = "", names = ""] = line.split(/: ?/);
  return { command, names: names.split(" ").filter((name) => name !== "") };
});
const VARIABLES = LISTED[0]?.names ?? [];
/** The flags of `agent` are configuration keys (config/key-effects). */
const FLAGS = LISTED.slice(1).filter(({ command }) => command !== "agent");

/** The commands that Rollcall has. They are loaded here, because loading takes real time. */
const DEFINED = new Map(
  await Promise.all(
    Object.entries(COMMANDS).map(async ([name, row]) => [name, (await row.load()).flags] as const),
  ),
);
const isDefined = (command: string, name: string): boolean =>
  DEFINED.get(command)?.some((flag) => flag.name === name) === true;
const commandOf = (words: readonly string[]): string | undefined =>
  [3, 2, 1].map((count) => words.slice(0, count).join(" ")).find((name) => DEFINED.has(name));

/** Patterns of `command -flag`. */
const HARMLESS: readonly (readonly [pattern: RegExp, reason: string])[] = [
  [/^intention (create -allow|match -destination)$/, "it selects the default"],
  [/^troubleshoot (proxy|upstreams) -(?!envoy|upstream)/, "the command connects only to Envoy"],
  [/^connect proxy -pprof-addr$/, "the proxy has no profiler, and warns"],
  [/^connect envoy -envoy-version$/, "the configuration suits all supported versions"],
  [/^connect envoy -ignore-envoy-compatibility$/, "the version is never checked"],
  [/^connect envoy -enable-config-gen-logging$/, "it adds only debug output"],
  [
    /^(acl ((auth-method|binding-rule|policy|role|token) create|token clone|bootstrap|set-agent-token)|config (write|delete)|connect ca set-config|intention (create|delete)|kv (put|delete|import)|log(in|out)|operator raft (remove-peer|transfer-leader)|services .*|snapshot restore) -stale$/,
    "the command only writes",
  ],
];
const isHarmless = (title: string): boolean => HARMLESS.some(([pattern]) => pattern.test(title));

/** The successful commands of the transcripts. */
const RECORDED = readdirSync(new URL("../testdata/", import.meta.url))
  .flatMap((name) => listInvocations(parseTranscript(read(`../testdata/${name}`))))
  .filter(({ outcome, isDirect }) => outcome.exitCode === 0 && !isDirect);

interface Example {
  readonly preparations: readonly string[];
  readonly line: string;
  readonly command: string;
  readonly effects: { readonly given: string; readonly name: string; readonly effect: string }[];
}
const EXAMPLES: Example[] = [];
for (const text of linesOf("testdata/effects.txt")) {
  const [, given, effect = ""] = /^ {2}(\S+) +(.*)$/.exec(text) ?? [];
  if (given === undefined) {
    const [line = "", ...preparations] = text.split(" && ").toReversed();
    const command = commandOf(line.replace(/^[A-Z_]+=\S+ /, "").split(" ")) ?? "";
    EXAMPLES.push({ preparations, line, command, effects: [] });
  } else EXAMPLES.at(-1)?.effects.push({ given, name: given.replace(/^-|=.*/g, ""), effect });
}

async function runExample({ preparations, line, command }: Example, given = ""): Promise<string> {
  await using lab = await startCommandLab();
  for (const preparation of preparations) await lab.run(preparation);
  if (given === "") return await lab.run(line);
  const isFlag = given.startsWith("-");
  return await lab.run(
    isFlag ? line.replace(command, () => `${command} ${given}`) : `${given} ${line}`,
  );
}

test.each(EXAMPLES.filter(({ effects }) => effects.length > 0))(
  "$line",
  { tags: "nightly" },
  async (example) => {
    const without = await runExample(example);
    for (const { given, effect } of example.effects) {
      const changed = await runExample(example, given);
      const [matching, other] = effect.startsWith("+") ? [changed, without] : [without, changed];
      const pattern = new RegExp(effect.slice(1), "s");
      expect.soft(matching, given).toMatch(pattern);
      expect.soft(other, given).not.toMatch(pattern);
      expect.soft(changed, given).not.toContain("flag provided but not defined");
    }
  },
);

test("each variable has an example", () => {
  const shown = EXAMPLES.flatMap(({ effects }) => effects.map(({ name }) => name));
  expect(VARIABLES.filter((name) => !shown.includes(name))).toEqual([]);
});

/** Whether a recorded command would do something else without the flag. */
async function isShownByTranscript(command: string, name: string): Promise<boolean> {
  for (const run of RECORDED.filter(({ args }) => commandOf(args) === command)) {
    const others = run.args.filter((word) => word.split("=")[0] !== `-${name}`);
    if (others.length === run.args.length) continue;
    const replay = async (args: readonly string[]): Promise<string> => {
      const result = await runScripted({ ...run, args, responses: run.exchanges });
      return JSON.stringify([result.requests, result.stdout, result.exitCode]);
    };
    if ((await replay(others)) !== (await replay(run.args))) return true;
  }
  return false;
}

const SHARED = [...clientFlags, ...serverFlags, ...scopeFlags].map(({ name }) => name);

/**
 * Flags that are given together, and what shows the effect of each. The token is unknown, so that
 * nothing changes.
 */
const SHARED_EFFECTS: readonly Readonly<Record<string, readonly [value: string, RegExp]>>[] = [
  {
    "http-addr": ["https://127.0.0.9:1", /connect .*127\.0\.0\.9/],
    "ca-file": ["/ca.pem", /connect .*ca-of-file/],
    "client-cert": ["/cert.pem", /connect .*own-cert/],
    "client-key": ["/key.pem", /connect .*own-key/],
    "tls-server-name": ["agent", /connect .*"serverName":"agent"/],
  },
  { "http-addr": ["https://127.0.0.9:1", /connect/], "ca-path": ["/cas", /connect .*ca-of-path/] },
  {
    token: ["unknown", /X-Consul-Token: unknown/],
    datacenter: ["dc1", /[?&]dc=dc1/],
    stale: ["true", /GET \S+[?&]stale/],
  },
  { "token-file": ["/token", /X-Consul-Token: token-of-file/] },
  { namespace: ["team", /Namespaces are a Consul Enterprise feature.*exit [12]$/s] },
  { partition: ["eu", /Partitions are a Consul Enterprise feature.*exit [12]$/s] },
];

describe("the flags of Consul", () => {
  let lab: CommandLab;
  beforeAll(async () => {
    lab = await startCommandLab();
  });
  afterAll(() => lab[Symbol.asyncDispose]());

  /** Runs a valid command line that sends a request, with other flags. */
  function runWith(command: string, flags: string): Promise<string> {
    const recorded = RECORDED.find(
      ({ args, exchanges }) =>
        commandOf(args) === command &&
        exchanges.length > 0 &&
        // Consul ignores a service's flags beside a file, and Rollcall refuses them.
        !/^services register -\S+ \w+\.\w+$/.test(args.join(" ")) &&
        !args.some((word) => [...SHARED].some((name) => word.startsWith(`-${name}`))),
    );
    const line = EXAMPLES.find((example) => example.command === command)?.line ?? "";
    const words = recorded?.args ?? line.split(" ");
    const input: Input = { ...recorded, args: words.slice(command.split(" ").length) };
    return lab.run(`CONSUL_HTTP_TOKEN=of-env ${command} ${flags}`, input);
  }

  async function findShownSharedFlags(command: string): Promise<string[]> {
    if (command.startsWith("troubleshoot")) return [];
    const shown: string[] = [];
    for (const group of SHARED_EFFECTS) {
      const given = Object.entries(group).filter(([name]) => isDefined(command, name));
      if (given.length === 0) continue;
      const flags = given.map(([name, [value]]) => `-${name}=${value}`).join(" ");
      const description = await runWith(command, flags);
      shown.push(
        ...given.flatMap(([name, [, pattern]]) => (pattern.test(description) ? [name] : [])),
      );
    }
    return shown;
  }

  test.each(FLAGS)("$command: each is in one class", async ({ command, names }) => {
    const shown = new Set([
      ...(await findShownSharedFlags(command)),
      ...EXAMPLES.filter((example) => example.command === command).flatMap(({ effects }) =>
        effects.map(({ name }) => name),
      ),
    ]);
    const unclassified: string[] = [];
    for (const name of names) {
      const title = `${command} -${name}`;
      if (!isDefined(command, name)) {
        expect(await lab.run(`${title}=1`), title).toMatch(/ is not supported: .*exit 1$/s);
        continue;
      }
      const hasEffect =
        shown.has(name) || (!SHARED.includes(name) && (await isShownByTranscript(command, name)));
      if (hasEffect === isHarmless(title)) unclassified.push(`${title}: effect ${hasEffect}`);
    }
    expect(unclassified).toEqual([]);
  });
});
