/**
 * Compares the validation of files with Consul 1.8.7. testdata/consul-validate.json has Consul's
 * output, testdata/differences.json the intended differences.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { messageOf } from "../errors/index.ts";
import { loadConfigFiles } from "./load-config.ts";
import { platformWithFiles } from "./testkit.ts";

interface Recorded {
  readonly format: "hcl" | "json";
  readonly text: string;
  readonly answer: string;
}
interface Difference {
  readonly text: string;
  readonly expected: string;
  readonly reason: string;
}
const testdata = (name: string): unknown =>
  JSON.parse(readFileSync(new URL(`testdata/${name}`, import.meta.url), "utf8"));
const recorded = testdata("consul-validate.json") as readonly Recorded[];
const differences = new Map(
  (testdata("differences.json") as readonly Difference[]).map((row) => [row.text, row]),
);

/** Rollcall's additions to Consul's texts. */
const ADDED = [
  / \(did you mean [^)]*\)/g,
  / \(found '.*\)/g,
  / \(U\+[^)]*\)/g,
  / \(line \d+, column \d+\)/g,
];
const withoutAdditions = (text: string): string =>
  ADDED.reduce((shorter, pattern) => shorter.replaceAll(pattern, ""), text);
/** Consul prints unknown keys and warnings in random order. */
const sortedLines = (text: string): string => text.split("\n").toSorted().join("\n");

async function validate({ format, text }: Recorded): Promise<string> {
  const platform = await platformWithFiles({ [`/etc/a.${format}`]: text });
  try {
    const { warnings } = await loadConfigFiles([`/etc/a.${format}`], { platform });
    const reported = warnings.filter(
      (warning) => !/has no effect in this version|only the last value applies/.test(warning),
    );
    return ["Configuration is valid!", ...reported].join("\n");
  } catch (error) {
    const message = messageOf(error).replaceAll("/etc/a.", "a.").replace(/\n+$/, "");
    return withoutAdditions(`Config validation failed: ${message}`);
  }
}

test.each(recorded)("$format $text", async (row) => {
  const expected = differences.get(row.text)?.expected ?? row.answer;
  expect(sortedLines(await validate(row))).toBe(sortedLines(expected));
});

test("each intended difference belongs to a recorded file, and differs", () => {
  for (const { text, expected } of differences.values()) {
    const row = recorded.find((one) => one.text === text);
    expect(row, text).toBeDefined();
    expect(row?.answer).not.toBe(expected);
  }
});
