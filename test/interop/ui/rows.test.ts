/**
 * Makes sure that the browser tests have a row for each action, dialog and route of the UI.
 *
 * @module-tag ci
 */
import { globSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { readRows } from "./read-rows.ts";

const ROOT = new URL("../../../ui/src/", import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, ROOT), "utf8");
const sources = globSync("**/*.{ts,tsx}", { cwd: fileURLToPath(ROOT) })
  .map((path) => path.replaceAll("\\", "/"))
  .filter((path) => !path.endsWith(".test.ts"))
  .map((path) => ({ path, text: read(path) }));
const { actions, privacy } = await readRows();

const namesIn = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, name = "a name that is no string literal"]) => name);
const distinct = (names: readonly string[]): string[] => [...new Set(names)].toSorted();
const filesWith = (pattern: RegExp): string[] =>
  distinct(sources.filter(({ text }) => pattern.test(text)).map(({ path }) => path));

test("each action has a row", () => {
  const call = /(?<!function )\buseAction(?:<[^(]*>)?\(\s*(?:"([^"]+)")?/g;
  const names = sources.flatMap(({ text }) => namesIn(text, call));
  expect(distinct(actions.map(({ action }) => action))).toEqual(distinct(names));
});

test("each route and each dialog has a row", () => {
  const routes = namesIn(read("app/pages.tsx"), /case "([\w-]+)":/g);
  const dialogs = sources
    .flatMap(({ text }) => text.split(/^(?:export )?(?:function|const) /m))
    .filter((part) => /<(?:Dialog|ConfirmButton)\s/.test(part))
    .flatMap((part) => namesIn(part, /^(\w+)/g))
    // The rows of its users cover the first. The second appears in every row.
    .filter((name) => name !== "ConfirmButton" && name !== "LoginDialog");

  const covered = new Set(privacy.flatMap(({ covers }) => covers));
  expect([...routes, ...dialogs].filter((name) => !covered.has(name))).toEqual([]);
});

test("only actions get a client that can write", () => {
  expect(filesWith(/\bcreateClient\b|new Client\(|\bruntime\.fetch\b/)).toEqual([
    "api/action.ts",
    "api/connection.ts",
  ]);
});

test("only the login and the preferences are stored in the browser", () => {
  expect(
    filesWith(/\b(?:writeStorage|localStorage|sessionStorage|indexedDB)\b|\.cookie\b/),
  ).toEqual(["api/token.ts", "browser.ts", "login/login.ts", "preferences.ts"]);
});
