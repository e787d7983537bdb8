import { expect, test } from "vitest";
import { COMMANDS } from "./log-command.ts";
import { RECORD_TYPE } from "./snapshot/snapshot-encode.ts";
import { indexRow, storedTable, TABLE_NAMES } from "./tables.ts";

const ROWS = TABLE_NAMES.flatMap((name) => storedTable(name) ?? []);

test.each<readonly [string, readonly unknown[]]>([
  ["records", [...Object.values(RECORD_TYPE), ...ROWS.map(({ code }) => code)]],
  ["commands", Object.values(COMMANDS).map(({ code }) => code)],
  ["index rows", Object.values(indexRow).filter((row) => row !== undefined)],
])("no two kinds of %s have the same identifier", (_, identifiers) => {
  expect(identifiers).toEqual([...new Set(identifiers)]);
});
