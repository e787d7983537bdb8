/** Selects the test files that can reach a changed file, from the imports of the sources. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/**
 * Static and dynamic imports of relative paths. A statement that imports only types has no effect
 * when a test runs.
 */
const IMPORT = /(?:^(?:import|export) (?!type )[^;]*?from |^import |\bimport\(\s*)"(\.[^"]*)"/gm;

const importsByFile = new Map<string, readonly string[]>();

/** Returns the tests that are in the folder of one of the files, or below it. */
export function testsBeside(files: readonly string[], tests: readonly string[]): string[] {
  return tests.filter((test) => files.some((file) => test.startsWith(`${dirname(file)}/`)));
}

/**
 * Returns the tests that load one of the files. Tests that need fewer imports to get there come
 * first, because they are more specific.
 */
export function testsThatLoad(files: readonly string[], tests: readonly string[]): string[] {
  const targets = new Set(files);
  return tests
    .map((test) => ({ test, distance: distanceOf(test, targets) }))
    .filter(({ distance }) => distance < Infinity)
    .sort((a, b) => a.distance - b.distance)
    .map(({ test }) => test);
}

function distanceOf(start: string, targets: ReadonlySet<string>): number {
  const distances = new Map([[start, 0]]);
  // The iteration also visits the entries that it adds, so this is a breadth-first search.
  for (const [file, distance] of distances) {
    if (targets.has(file)) return distance;
    for (const next of importsOf(file)) if (!distances.has(next)) distances.set(next, distance + 1);
  }
  return Infinity;
}

function importsOf(file: string): readonly string[] {
  let imports = importsByFile.get(file);
  if (imports === undefined) {
    const source = file.endsWith(".ts") && existsSync(file) ? readFileSync(file, "utf8") : "";
    imports = [...source.matchAll(IMPORT)].map(([, path = ""]) => join(dirname(file), path));
    importsByFile.set(file, imports);
  }
  return imports;
}
