/** Checks that each test that docs/internals/guarantees.md and SECURITY.md quote exists. */
import { existsSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { lexer, type Tokens } from "marked";
import { describe, expect, test } from "vitest";

const path = (name: string): string => fileURLToPath(new URL(`../../${name}`, import.meta.url));

describe.each(["docs/internals/guarantees.md", "SECURITY.md"])("%s", (page) => {
  const rows = lexer(readFileSync(path(page), "utf8"))
    .filter((token): token is Tokens.Table => token.type === "table")
    .filter(({ header }) => header.at(-1)?.text === "Test")
    .flatMap((table) => table.rows);
  const quotes = rows.map((row) => [row[0]?.text ?? "", row.at(-1)?.text ?? ""] as const);

  test.each(quotes)("%s", (_, quote) => {
    const [, file = "", title = ""] = /^`([^`]+\.ts)`: (.+)$/.exec(quote) ?? [];
    expect(existsSync(path(file)) && title !== "").toBe(true);
    // The beginning of a string: a comment is no test.
    const source = readFileSync(path(file), "utf8");
    expect(['"', "`", "'"].some((mark) => source.includes(mark + title))).toBe(true);
  });
});
