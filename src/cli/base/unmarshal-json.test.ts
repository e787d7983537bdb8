/** The errors of the commands that read a JSON file. */
import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

test.each([
  "acl auth-method create -name=a -type=jwt -config=@a.json",
  "config write a.json",
  "config delete -filename=a.json",
  "connect ca set-config -config-file=a.json",
  "intention create -file a.json",
  "kv import @a.json",
])("%s names the line of a mistake", async (line) => {
  const files = { "a.json": '{\n  "a": 1,\n  "b": hunter2secret\n}\n' };
  const { exitCode, stderr } = await runScripted({ args: line.split(" "), files });
  expect(exitCode).toBe(1);
  expect(stderr).toContain(
    "invalid character 'h' looking for beginning of value (line 3, column 8)",
  );
});
