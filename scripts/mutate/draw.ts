/**
 * Selects the lines to change, from a path or from a diff, and draws changes from them by a seed.
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { findChanges, type Change } from "./changes.ts";

/** Lines of one file, both ends included. */
export interface Lines {
  readonly file: string;
  readonly from: number;
  readonly to: number;
}

const TEST_CODE = /(\.test|\.sim|\.d|testkit|-suite)\.ts$|\/testdata\//;

/** @param target a folder, a file, `file:12` or `file:12-30` */
export function linesOfPath(target: string): Lines[] {
  const [, path = "", from, to = from] = /^(.*?)(?::(\d+)(?:-(\d+))?)?$/.exec(target) ?? [];
  return filesOfPath(path).map((file) => ({
    file,
    from: Number(from ?? 1),
    to: Number(to ?? Infinity),
  }));
}

/** Returns the files of the working tree that git does not ignore. */
export function filesOfPath(path: string): string[] {
  const files = git("ls-files", "--cached", "--others", "--exclude-standard", "--", path);
  return files
    .split("\n")
    .filter((file) => existsSync(file))
    .sort();
}

/**
 * Returns the lines of `src/` that the working tree has added or changed since it branched from the
 * revision.
 */
export function linesSince(revision: string): Lines[] {
  const options = ["--unified=0", "--no-prefix", "--no-color", "--no-ext-diff", "--merge-base"];
  return linesOfDiff(git("diff", ...options, revision, "--", "src"));
}

/** @param diff in the unified format, without context and without prefixes of paths */
export function linesOfDiff(diff: string): Lines[] {
  const lines: Lines[] = [];
  let file = "";
  for (const line of diff.split("\n")) {
    if (line.startsWith("+++ ")) file = line.slice("+++ ".length);
    const [, from, count = "1"] = /^@@ \S+ \+(\d+)(?:,(\d+))? @@/.exec(line) ?? [];
    if (from !== undefined && count !== "0") {
      lines.push({ file, from: Number(from), to: Number(from) + Number(count) - 1 });
    }
  }
  return lines;
}

/** Returns all changes that start in these lines, except in the code of tests. */
export function changesIn(lines: readonly Lines[]): Change[] {
  return [...new Set(lines.map(({ file }) => file))]
    .filter((file) => file.endsWith(".ts") && !TEST_CODE.test(file))
    .flatMap((file) => findChanges(file, readFileSync(file, "utf8")))
    .filter(({ file, line }) =>
      lines.some((range) => range.file === file && range.from <= line && line <= range.to),
    );
}

/**
 * Draws changes with equal probability, and returns them in their original order. The rank of a
 * change depends on its text and not on its line, so a seed draws almost the same changes after the
 * code around them was edited.
 */
export function draw(changes: readonly Change[], seed: string, count: number): Change[] {
  const repetitions = new Map<string, number>();
  const ranked = changes.map((change) => {
    const key = JSON.stringify([seed, change.file, change.before, change.after]);
    const repetition = repetitions.get(key) ?? 0;
    repetitions.set(key, repetition + 1);
    return { change, rank: createHash("sha256").update(`${key}${repetition}`).digest() };
  });
  ranked.sort((a, b) => a.rank.compare(b.rank));
  const drawn = new Set(ranked.slice(0, count).map(({ change }) => change));
  return changes.filter((change) => drawn.has(change));
}

function git(...args: string[]): string {
  return execFileSync("git", args, { encoding: "utf8", maxBuffer: 2 ** 28 });
}
