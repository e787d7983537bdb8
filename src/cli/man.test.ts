import { beforeAll, expect, test } from "vitest";
import { COMMANDS } from "./registry.ts";
import { runScripted } from "./testkit.ts";

// `man` loads all commands, including the agent.
beforeAll(() => Promise.all(Object.values(COMMANDS).map((row) => row.load())));

test("contains every command with every flag, and escapes the text of requests", async () => {
  const { exitCode, stdout } = await runScripted({ args: ["man"] });
  expect(exitCode).toBe(0);
  const lines = stdout.split("\n");
  for (const [name, row] of Object.entries(COMMANDS)) {
    const begin = lines.indexOf(`.SS ${name}`);
    expect(begin, name).toBeGreaterThan(0);
    const end = lines.findIndex((line, i) => i > begin && /^\.S[SH] /.test(line));
    const section = lines.slice(begin, end).join("\n").replaceAll("\\-", "-");
    for (const flag of (await row.load()).flags) {
      expect(section).toMatch(new RegExp(`^\\.B -${flag.name}(=|$)`, "m"));
    }
  }
  const requests = lines.filter((line) => /^[.']/.test(line)).map((line) => line.split(" ")[0]);
  expect(new Set(requests)).toEqual(
    new Set([".TH", ".SH", ".SS", ".TP", ".B", ".I", ".BR", ".nf", ".fi"]),
  );
});
