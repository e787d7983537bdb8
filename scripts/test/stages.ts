/** The kinds of test files. Each stage of a suite runs files of one kind, as a Vitest project. */
import fs from "node:fs";
import { join } from "node:path";
import { ROOT } from "../run-program.mjs";

/** A kind says how a file runs. It has no effect on which suite runs the file. */
export const KINDS = ["simulations", "unit", "interop"] as const;
export type Kind = (typeof KINDS)[number];

export interface Stage {
  /** The name of the project, for Vitest's `--project` flag. */
  readonly name: string;
  readonly kind: Kind;
  /** Paths from the root of the checkout. */
  readonly include: readonly string[];
  /** A test runs if its tags match all of these expressions. */
  readonly tagFilters?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface TestFile {
  /** From the root of the checkout. */
  readonly path: string;
  readonly kind: Kind;
  /** The tags that `@module-tag` gives to all of its tests. */
  readonly tags: readonly string[];
}

/** Returns all test files, in alphabetical order. */
export function listTestFiles(): TestFile[] {
  // Node 20 has no `globSync`, and runs some tests of the npm packages.
  const paths = ["src", "ui/src", "test", "scripts", "bench"].flatMap(findTests);
  return paths.toSorted().map((path) => {
    const text = fs.readFileSync(join(ROOT, path), "utf8");
    const tags = text.match(/(?<=\* @module-tag )[\w-]+/g) ?? ([] as string[]);
    if (path.startsWith("test/interop/")) return { path, tags, kind: "interop" };
    return { path, tags, kind: tags.includes("simulation") ? "simulations" : "unit" };
  });
}

function findTests(folder: string): string[] {
  return fs.readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === "node_modules" ? [] : findTests(path);
    return path.endsWith(".test.ts") ? [path] : [];
  });
}

/** Returns one stage for each kind among the files, named after the kind. */
export function stagesOf(
  files: readonly TestFile[],
  options: Pick<Stage, "tagFilters" | "env"> = {},
): Stage[] {
  const stages = KINDS.map((kind) => {
    const include = files.filter((file) => file.kind === kind).map(({ path }) => path);
    return { name: kind, kind, include, ...options };
  });
  return stages.filter(({ include }) => include.length > 0);
}
