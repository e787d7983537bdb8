/**
 * The check of the imports between folders, in small trees with known faults.
 *
 * @module-tag ci
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const PROGRAM = join(import.meta.dirname, "check-folders.ts");
const DRAWING = "```text\n  Upper   a/   b/   c/\n  Lower   low/\n```\n";
const CIRCLE = "Folders import each other:";

/** Runs the check on a tree with these files. Returns its exit code and its output. */
function check(files: Readonly<Record<string, string>>): string {
  const cwd = mkdtempSync(join(tmpdir(), "check-folders-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [path, text] of Object.entries({ "ARCHITECTURE.md": DRAWING, ...files })) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), text);
  }

  const { status, stderr } = spawnSync(process.execPath, [PROGRAM], { cwd, encoding: "utf8" });
  return `${status} ${stderr}`;
}

test("accepts imports that point down or sideways, and any import of a test", () => {
  const files = {
    "src/a/x.ts": 'import "../b/x.ts"; import "../low/x.ts";',
    "src/b/x.test.ts": 'import "../a/x.ts";',
    "src/low/testkit.ts": 'import "../a/x.ts";',
  };
  expect(check(files)).toBe("0 ");
});

test.each<[string, Record<string, string>]>([
  [
    "of three folders, with a type, an export and import()",
    {
      "src/a/x.ts": 'import type { X } from "../b/x.ts";',
      "src/b/x.ts": 'export * from "../c/x.ts";',
      "src/c/x.ts": 'await import(\n  "../a/x.ts"\n);',
    },
  ],
  [
    "through different subfolders",
    { "src/a/x.ts": 'import "../b/in/x.ts";', "src/b/out/x.ts": 'import "../../a/x.ts";' },
  ],
  [
    "deep in the web UI",
    { "ui/src/d/e/x.tsx": 'import "../ee/x.tsx";', "ui/src/d/ee/x.tsx": 'import "../e/x.tsx";' },
  ],
])("rejects a circle %s", (_, files) => {
  expect(check(files)).toContain(`1 ${CIRCLE}`);
});

test("rejects an import that points up", () => {
  expect(check({ "src/low/x.ts": 'import "../a/x.ts";' })).toBe(
    "1 This points up in ARCHITECTURE.md: src/low/x.ts imports src/a/x.ts\n",
  );
});
