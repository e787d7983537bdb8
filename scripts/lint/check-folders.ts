/**
 * Checks the imports between the folders of `src/` and `ui/src/`, for `npm run modules`: sibling
 * folders form no circle, and no import points up in the drawing of ARCHITECTURE.md. Imports of
 * types and `import()` count; tests do not.
 *
 * dependency-cruiser's rules for folders follow an import only to the innermost folder, so they
 * miss a circle in which `a/` imports `b/x/`, and `b/y/` imports `a/`.
 */
import { globSync, readFileSync } from "node:fs";
import { posix } from "node:path";

const TESTS = /\.(test|sim)\.tsx?$|testkit\.tsx?$|\/testdata\//;

/** For each folder, the siblings that it imports, each with one such import as an example. */
const imports = new Map<string, Map<string, string>>();
for (const found of globSync("{src,ui/src}/**/*.{ts,tsx}", { cwd: "." })) {
  const file = found.replaceAll("\\", "/");
  if (TESTS.test(file)) continue;
  for (const [, path = ""] of readFileSync(file, "utf8").matchAll(
    /(?:from|import)[\s(]*"(\.[^"]+)"/g,
  )) {
    const target = posix.join(file, "..", path);
    // The two paths, each up to the first folder that they do not share.
    const [, parent, own, other] =
      /^((?:[^/]+\/)*)([^/]+\/).* \1(?!\2)([^/]+\/)/.exec(`${file} ${target}`) ?? [];
    if (parent === undefined) continue;
    const siblings = imports.get(parent + own) ?? new Map<string, string>();
    imports.set(parent + own, siblings.set(parent + other, `${file} imports ${target}`));
  }
}

/** Returns the imports of a shortest circle through a folder, or undefined if there is none. */
function circleThrough(start: string): readonly string[] | undefined {
  const routes = new Map<string, readonly string[]>([[start, []]]);
  for (const [folder, route] of routes) {
    for (const [next, example] of imports.get(folder) ?? []) {
      if (next === start) return [...route, example];
      if (!routes.has(next)) routes.set(next, [...route, example]);
    }
  }
  return undefined;
}

// Each layer of the drawing starts with its name in the left margin.
const [, drawing = ""] = readFileSync("ARCHITECTURE.md", "utf8").split("```");
const layers = drawing.split(/^ {2}(?=\w)/m);
const layerOf = (folder: string): number =>
  layers.findIndex((layer) => layer.includes(` ${folder.slice("src/".length)}`));

const problems = new Set<string>();
for (const [folder, siblings] of imports) {
  const circle = circleThrough(folder)?.toSorted();
  if (circle !== undefined) problems.add(["Folders import each other:", ...circle].join("\n  "));
  if (posix.dirname(folder) !== "src") continue;
  for (const [other, example] of siblings) {
    if (layerOf(other) >= layerOf(folder)) continue;
    problems.add(`This points up in ARCHITECTURE.md: ${example}`);
  }
}
for (const problem of problems) console.error(problem);
if (problems.size > 0) process.exitCode = 1;
