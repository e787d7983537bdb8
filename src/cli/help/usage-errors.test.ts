import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

const ALL = 'Run "rollcall -help" for a list of commands.';

test.each([
  ["membres", 127, 'Unknown command "membres". Did you mean "rollcall members"?', ALL],
  ["stauts -h", 127, 'Unknown command "stauts". Did you mean "rollcall status"?', ALL],
  ["register", 127, 'Unknown command "register". Did you mean "rollcall services register"?', ALL],
  ["xyzzy", 127, 'Unknown command "xyzzy".', ALL],
  [
    "kv gte a",
    1,
    'Unknown command "kv gte". Did you mean "rollcall kv get"?',
    'Run "rollcall kv -help" for a list of commands.',
  ],
  [
    "agent -dev -http-prot=1",
    1,
    "flag provided but not defined: -http-prot",
    'Did you mean -http-port? Run "rollcall agent -help" for a list of flags.',
  ],
  [
    "members -token",
    1,
    "flag needs an argument: -token",
    'Run "rollcall members -help" for a list of flags.',
  ],
])("%s gets one short error", async (line, exitCode, error, advice) => {
  const result = await runScripted({ args: line.split(" ") });
  expect(result).toMatchObject({ exitCode, stdout: "", stderr: `${error}\n${advice}\n` });
});

test.each(["help", "kv help", "kv"])("%s lists the commands", async (line) => {
  expect((await runScripted({ args: line.split(" ") })).stderr).toMatch(/^Usage: rollcall/);
});
