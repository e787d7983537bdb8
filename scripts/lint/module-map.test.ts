/** The maps stay complete: ARCHITECTURE.md, and the READMEs of the modules, test/ and bench/. */
import { existsSync, globSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";

const ROOT = join(import.meta.dirname, "../..");
/** Code blocks do not count. */
const README_LINES_MAX = 40;

const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");

const folders = readdirSync(join(ROOT, "src"), { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => name);

test("ARCHITECTURE.md draws each folder of src/, and links to its README", () => {
  const page = read("ARCHITECTURE.md");
  const [, drawing = ""] = page.split("```");
  const isShown = (name: string): boolean =>
    drawing.includes(` ${name}/`) && page.includes(`(src/${name}/README.md)`);
  expect(folders.filter((name) => !isShown(name))).toEqual([]);
});

test("each module has a short README with its invariant, its first file and its tests", () => {
  const modules = globSync("src/*/**/index.ts", { cwd: ROOT }).map((file) => dirname(file));
  expect(modules).toContain(join("src", "raft", "wal"));

  const isComplete = (path: string): boolean => {
    const text = existsSync(join(ROOT, path)) ? read(path) : "";
    const hasParts = ["Invariant", "Start with", "Tests"].every((part) =>
      text.includes(`**${part}:**`),
    );
    const prose = text.replaceAll(/^```.*?^```\n/gms, "");
    return hasParts && prose.trimEnd().split("\n").length <= README_LINES_MAX;
  };
  expect(modules.filter((folder) => !isComplete(join(folder, "README.md")))).toEqual([]);
});

test.for([
  { folder: "test", patterns: ["*", "*/*"] },
  { folder: "bench", patterns: ["*", "features/*"] },
])("$folder/README.md links to each folder and each program", ({ folder, patterns }) => {
  const cwd = join(ROOT, folder);
  const isListed = (path: string): boolean =>
    statSync(join(cwd, path)).isDirectory() || (folder === "bench" && path.endsWith(".ts"));
  const paths = globSync(patterns, { cwd }).map((path) => path.replaceAll("\\", "/"));
  expect(paths.length).toBeGreaterThan(10);

  const page = read(join(folder, "README.md"));
  expect(paths.filter((path) => isListed(path) && !page.includes(`](${path})`))).toEqual([]);
});
