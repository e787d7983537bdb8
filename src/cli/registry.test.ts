import { assert, describe, expect, test } from "vitest";
import { clientFlags, serverFlags } from "./base/client-flags.ts";
import { parseCommandFlags } from "./base/flags.ts";
import { COMMANDS, GROUPS, UNSUPPORTED_COMMANDS } from "./registry.ts";
import { runScripted } from "./testkit.ts";

const client = clientFlags.map(({ name }) => name).join(" ");
const server = serverFlags.map(({ name }) => name).join(" ");

/**
 * Each command under its name in the registry. flag-effects/ compares the flags with Consul's, and
 * the generated docs/reference/commands.md records them all, so that none disappears unnoticed.
 */
const LOADED = await Promise.all(
  Object.entries(COMMANDS).map(async ([name, row]) => [name, await row.load()] as const),
);

test("no command has two flags with the same name", () => {
  const repeated = LOADED.flatMap(([command, { flags }]) =>
    flags
      .filter(({ name }, at) => flags.findIndex((flag) => flag.name === name) !== at)
      .map(({ name }) => `${command} -${name}`),
  );
  expect(repeated).toEqual([]);
});

test("has Consul's shared flags", () => {
  expect(client).toBe(
    "ca-file ca-path client-cert client-key http-addr tls-server-name token token-file",
  );
  expect(server).toBe("datacenter stale");
});

describe.each(LOADED)("%s", (name, command) => {
  const flags = command.flags.map((flag) => flag.name);

  test("has the name of its row, and a help text for each flag", () => {
    expect(command.name).toBe(name);
    for (const { help } of command.flags) expect(help).toMatch(/^[A-Z-].*\.$/);
  });

  test("prints help with all flags within 80 columns", async () => {
    const { exitCode, stdout } = await runScripted({ args: [...name.split(" "), "-h"] });
    expect(exitCode).toBe(0);
    expect(stdout.startsWith(`Usage: rollcall ${name}`)).toBe(true);
    for (const flag of flags) expect(stdout).toMatch(new RegExp(`^  -${flag}(=<|$)`, "m"));
    for (const line of stdout.split("\n")) expect(line.length).toBeLessThanOrEqual(81);
  });

  test("lists its flags after an invalid flag, if it is called as consul", async () => {
    const { exitCode, stdout, stderr } = await runScripted({
      args: [...name.split(" "), "-no-such"],
      isCalledAsConsul: true,
    });
    expect([exitCode, stdout]).toEqual([1, ""]);
    expect(stderr.split("\n").slice(0, 2)).toEqual([
      "flag provided but not defined: -no-such",
      "Usage:",
    ]);
    for (const flag of flags) expect(stderr).toMatch(new RegExp(`^  -${flag}( |$)`, "m"));
  });
});

test("the main help lists every command or its group once, within 80 columns", async () => {
  const { stdout } = await runScripted({ args: ["--help"] });
  const listed = [...stdout.matchAll(/^ {4}(\S+) +\S/gm)].map(([, name]) => name);
  const names = new Set(Object.keys(COMMANDS).map((name) => name.split(" ")[0]));
  expect(new Set(listed)).toEqual(names);
  expect(listed).toHaveLength(names.size);
  expect(stdout.split("\n").filter((line) => line.length > 80)).toEqual([]);
  expect(stdout).toMatch(/^ {4}catalog {5,}Lists the datacenters/m);
});

test("each task of the main help has a valid example of one of its commands", async () => {
  const tasks = (await runScripted({ args: ["--help"] })).stdout.split("\n\n").slice(1, -1);
  expect(tasks.length).toBeGreaterThan(1);
  for (const task of tasks) {
    const [, example = ""] = /Example: rollcall (.*)$/.exec(task) ?? [];
    const words = example.split(" ");
    expect(task).toContain(`\n    ${words[0]} `);
    const command = await (
      COMMANDS[words.slice(0, 2).join(" ")] ?? COMMANDS[words[0] ?? ""]
    )?.load();
    assert(command !== undefined, example);
    parseCommandFlags(command.flags, words.slice(command.name.split(" ").length));
  }
});

test.each(["resource", "operator utilization"])(
  "%s: says why the command is not supported",
  async (name) => {
    const message = `The "${name}" command is not supported: ${UNSUPPORTED_COMMANDS[name]}.\n`;
    for (const rest of [[], ["-h"], ["list", "-http-addr=x"]]) {
      const args = [...name.split(" "), ...rest];
      const { exitCode, stdout, stderr } = await runScripted({ args });
      expect({ exitCode, stdout, stderr }).toEqual({ exitCode: 1, stdout: "", stderr: message });
    }
  },
);

test("a group lists its subcommands", async () => {
  for (const group of Object.keys(GROUPS)) {
    const { stdout } = await runScripted({ args: [...group.split(" "), "-h"] });
    const listed = stdout.slice(stdout.indexOf("Subcommands:"));
    const names = [...listed.matchAll(/^ {4}(\S+) +\S/gm)].map(([, name]) => `${group} ${name}`);
    const below = Object.keys(COMMANDS).filter((name) => name.startsWith(`${group} `));
    const length = group.split(" ").length + 1;
    const expected = below.map((name) => name.split(" ").slice(0, length).join(" "));
    expect(names).toEqual([...new Set(expected)]);
  }
});
