import * as fc from "fast-check";
import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { createTestHost } from "../testkit.ts";
import { filterOutput } from "./filter-output.ts";
import { formatLines } from "./lines.ts";
import { control, painterFor } from "./terminal.ts";

const TERMINAL = { terminalSize: () => ({ columns: 80, rows: 24 }) };
const TEXT = "x\u001b[31m\u009b\u202e\nforged";
const ESCAPED = String.raw`x\u001b[31m\u009b\u202e\nforged`;

function filtered(overrides: object, command?: string) {
  const { host, output } = createTestHost(simPlatform({ seed: 1 }), overrides);
  return { host: filterOutput(host, command), output };
}

test("a terminal gets Rollcall's colors, but not the same sequence from a user", () => {
  const { host, output } = filtered(TERMINAL);
  host.stderr(formatLines([painterFor(host, "stderr")("red", TEXT)]));
  expect(output.stderr).toBe(`\u001b[31m${ESCAPED}\u001b[0m\n`);
});

test("a terminal gets other scripts, emoji and CRLF unchanged, even byte by byte", () => {
  const { host, output } = filtered(TERMINAL);
  const text = "Zürich\t東京 👩\u200d💻 🐊 می\u200cروم\n";
  for (const byte of Buffer.from(`${text}\u009b`)) host.stdout(Uint8Array.of(byte));
  host.stdout(formatLines(["🐊"]).replace("\n", "\r\n"));
  expect(output.stdout).toBe(`${text}\\u009b🐊\r\n`);
});

test("any text is exact in a pipe, one line in a report, and the same value in JSON", () => {
  const unit = fc.oneof(
    fc.constantFrom("\n", "\r", "\t", "\u001b", "\u{e0041}", "🐊"),
    fc.string({ unit: "binary" }),
  );
  fc.assert(
    fc.property(fc.string({ unit }), (text) => {
      const [pipe, report, json] = [filtered({}), filtered({}, "kv sync"), filtered(TERMINAL)];
      for (const { host } of [pipe, report]) host.stdout(formatLines([`${text}.`]));
      json.host.stdout(JSON.stringify(text));
      expect(pipe.output.stdout).toBe(`${text}.\n`);
      expect(report.output.stdout).toMatch(/^\P{Cc}*\n$/u);
      expect(JSON.parse(json.output.stdout)).toBe(text);
    }),
    { seed: 1, numRuns: 40 },
  );
});

test.each([{}, TERMINAL])("an empty sequence of Rollcall's own prints nothing", (overrides) => {
  const { host, output } = filtered(overrides);
  host.stdout(`${control(host, "")}text\n`);
  expect(output.stdout).toBe("text\n");
});
