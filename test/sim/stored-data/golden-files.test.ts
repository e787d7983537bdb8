import { expect, test } from "vitest";
import { listGoldenFiles, readGoldenFile } from "./golden-file.ts";
import { Replay } from "./replay.ts";

/**
 * The only warnings that are allowed. They concern agents that don't run, and settings. None of
 * them may concern a stored file.
 */
const UNRELATED_WARNINGS: readonly RegExp[] = [
  /connection refused/,
  /Failed to re-join any previously known node/,
  /agent\.http: Request error/,
  /DNS responses will contain no services/,
];

test.each(listGoldenFiles())("the files of %s open whole, and without a warning", async (name) => {
  await using replay = new Replay(readGoldenFile(name));
  await replay.run();

  const isRelated = (line: string) => !UNRELATED_WARNINGS.some((pattern) => pattern.test(line));
  expect(replay.warnings.filter(isRelated)).toEqual([]);
});
