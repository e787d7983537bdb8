/**
 * Takes the kinds of files and records from the sources, and requires a golden file for each.
 * README.md says how to add one.
 *
 * @module-tag ci
 */
import { globSync, readFileSync } from "node:fs";
import { dirname, join, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { CHANGE_KINDS, CONFIG_ENTRIES } from "../../../src/model/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { fromWalEntry } from "../../../src/raft/core/entry.ts";
import { openWal } from "../../../src/raft/wal/index.ts";
import { COMMANDS } from "../../../src/server/state/log-command.ts";
import { snapshotRecords } from "../../../src/server/state/snapshot/snapshot-records.ts";
import { storedTable, TABLE_NAMES } from "../../../src/server/state/tables.ts";
import { DISK_WRITERS } from "./disk-writers.ts";
import { listGoldenFiles, readGoldenFile, type GoldenFile } from "./golden-file.ts";
import { writeFiles } from "./replay.ts";

const SOURCES = fileURLToPath(new URL("../../../src", import.meta.url));
const NOT_IN_PRODUCT = /\.test\.ts$|testkit|-suite\.ts$|^platform\/(conformance|node|sim)\b/;
/** Outside of `platform/node`, only a `Disk` can write, and the code always calls it `disk`. */
const WRITE =
  /(disk|#files)\s*(\.(append|link|open|overwrite|rename|replace|write)|\[\w+\])\((?![^;]*isReadOnly: true)|\breplaceWithSlices\(/gi;

const goldenFiles = listGoldenFiles().map(readGoldenFile);
const steps = goldenFiles.flatMap((golden) => golden.steps);
const records = steps.flatMap((step) => (step.kind === "state" ? step.records : []));

const missingFrom = (found: readonly unknown[], kinds: readonly string[]): string[] =>
  kinds.filter((kind) => !found.includes(kind));

test("disk-writers.ts has each place that writes to a disk", () => {
  const counts = globSync("**/*.ts", { cwd: SOURCES })
    .map((path) => path.replaceAll(sep, "/"))
    .filter((path) => !NOT_IN_PRODUCT.test(path))
    .map((path) => [
      path.slice(0, -3),
      readFileSync(join(SOURCES, path), "utf8").match(WRITE)?.length,
    ])
    .filter(([, count]) => count !== undefined);
  const listed = DISK_WRITERS.map(({ module, writeCount }) => [module, writeCount]);
  expect(Object.fromEntries(counts)).toEqual(Object.fromEntries(listed));
});

test("each golden file that disk-writers.ts names exists", () => {
  const named = DISK_WRITERS.flatMap(({ golden }) => golden ?? []);
  expect(missingFrom(listGoldenFiles(), named)).toEqual([]);
});

test("each table of the state has a record in a Raft snapshot of a golden file", () => {
  const types: string[] = [];
  for (const [path, content] of goldenFiles.flatMap(({ files }) => Object.entries(files))) {
    if (!path.endsWith("/state.bin")) continue;
    const sink = snapshotRecords(({ type }) => void types.push(type));
    sink.push(Buffer.from(content, "base64"));
    sink.end();
  }
  const names = TABLE_NAMES.map((name) => storedTable(name)?.name ?? "Register");
  expect(missingFrom(types, names)).toEqual([]);
});

test("each kind of config entry is in a golden file", () => {
  const kinds = records.map(({ Data }) => (Data as { Entry?: { Kind: string } }).Entry?.Kind);
  expect(missingFrom(kinds, Object.keys(CONFIG_ENTRIES))).toEqual([]);
});

test("each kind of change is in the history of a golden file, and some have an author", () => {
  type Change = { Kind: string; Author?: { AccessorID: string } };
  const changes = steps.flatMap((step) =>
    step.kind === "request" && /^GET \/v1\/history(\?|$)/.test(step.request)
      ? (step.body as { Changes: Change[] }).Changes
      : [],
  );
  const kinds = changes.map(({ Kind }) => Kind);
  expect(missingFrom(kinds, CHANGE_KINDS)).toEqual([]);
  expect(changes.some(({ Author }) => Author?.AccessorID)).toBe(true);
});

/** Returns the type of each command that a start applies, because no snapshot covers it. */
async function readCommandCodes(golden: GoldenFile): Promise<number[]> {
  const platform = simPlatform({ seed: 1 });
  await writeFiles(platform, golden);
  const paths = Object.keys(golden.files);
  const codes: number[] = [];
  for (const manifest of paths.filter((path) => path.endsWith("/raft/wal/manifest"))) {
    const snapshots = paths.filter((path) => path.startsWith(join(manifest, "../../snapshots")));
    const covered = Math.max(0, ...snapshots.map((path) => Number(/-(\d+)-\d+\//.exec(path)?.[1])));
    const directory = join(golden.root, dirname(manifest));
    await using wal = await openWal({ ...platform, logger: noLogger, directory });
    // The log of a damaged server cannot be read.
    if (paths.includes(join(manifest, "../../damage.json"))) continue;
    for (let index = covered + 1; index <= wal.lastIndex; index += 1) {
      const [entry] = (await wal.read(index, index, 1)).map(fromWalEntry);
      if (entry?.type === "command") codes.push((entry.data[0] ?? 0) & 0x7f);
    }
  }
  return codes;
}

test("each log command is in the log of a golden file", async () => {
  const codes = (await Promise.all(goldenFiles.map(readCommandCodes))).flat();
  const missing = Object.entries(COMMANDS).filter(([, { code }]) => !codes.includes(code));
  expect(missing.map(([type]) => type)).toEqual([]);
});
