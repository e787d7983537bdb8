/** Keeps "The path of a call" in ARCHITECTURE.md equal to the lists that build that path. */
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { AGENT_CALL_PATH } from "../../src/agent/calls/call-path.ts";
import { SERVER_CALL_PATH } from "../../src/server/start/call-path.ts";

const root = new URL("../..", import.meta.url);
const sections = readFileSync(new URL("ARCHITECTURE.md", root), "utf8").split(/^## /m);
const section = sections.find((text) => text.startsWith("The path of a call")) ?? "";
const [titles = [], , ...rows] = section
  .split("\n")
  .filter((line) => line.startsWith("|"))
  .map((line) => line.split("|").map((cell) => cell.trim()));

/** Returns the code spans in a column of the table, from top to bottom. */
const codeIn = (title: string): string[] =>
  rows.flatMap((cells) => cells[titles.indexOf(title)]?.match(/(?<=`)[\w./-]+(?=`)/g) ?? []);

const namesOf = (path: Readonly<Record<string, readonly { name: string }[]>>): string[] =>
  Object.entries(path).flatMap(([group, wrappers]) =>
    wrappers.map(({ name }) => `${group}.${name}`),
  );

test("ARCHITECTURE.md has a row for each wrapper of a call, in the order of the code", () => {
  expect(codeIn("Wrapper")).toEqual([...namesOf(AGENT_CALL_PATH), ...namesOf(SERVER_CALL_PATH)]);
});

test("the files on the path of a call exist", () => {
  const files = codeIn("File");
  expect(files.length).toBeGreaterThanOrEqual(rows.length);
  expect(files.filter((file) => !existsSync(new URL(`src/${file}`, root)))).toEqual([]);
});
