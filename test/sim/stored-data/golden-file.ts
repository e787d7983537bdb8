/**
 * A golden file: the files that a release has stored, and a transcript of what the same release did
 * when it was started on them again. It needs no other file, and never changes.
 */
// oxlint-disable-next-line no-restricted-imports -- golden files are in the repository
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";

export interface GoldenFile {
  /** The time at which the transcript begins, in milliseconds since 1970. */
  readonly wallMs: number;
  /** The absolute path of the directory that had the files. Arguments and files can name it. */
  readonly root: string;
  /** The content of each file as base64, by its path below `root`. */
  readonly files: Readonly<Record<string, string>>;
  readonly steps: readonly Step[];
}

/** An action with its result. A recorded object lacks the fields that differ between two runs. */
export type Step =
  /** Starts an agent, which binds to `host`. */
  | Readonly<{ kind: "agent"; host: string; args: readonly string[] }>
  | Readonly<{
      kind: "request";
      host: string;
      /** Such as `GET /v1/kv/a`. */
      request: string;
      token: string;
      status: number;
      body: unknown;
    }>
  /** Runs a command to its end. Its output must contain `stdout`. */
  | Readonly<{
      kind: "command";
      args: readonly string[];
      code: number;
      stdout?: string;
      stdin?: string;
    }>
  /** Saves and decodes a snapshot, which must have at least these records. */
  | Readonly<{ kind: "state"; host: string; token: string; records: readonly StateRecord[] }>
  /** Starts a command that runs until the end of the transcript. */
  | Readonly<{ kind: "background"; args: readonly string[] }>
  /** Connects to a local port until each of these `host:port` addresses has got a connection. */
  | Readonly<{ kind: "connect"; port: number; reaches: readonly string[] }>;

/** A line of `rollcall snapshot decode`. */
export interface StateRecord {
  readonly Type: string;
  readonly Data: unknown;
}

const DIRECTORY = fileURLToPath(new URL("golden", import.meta.url));
const EXTENSION = ".json.br";
const pathOf = (name: string): string => join(DIRECTORY, name + EXTENSION);

/** Returns the names of all golden files, such as `3.0.0/server`. */
export const listGoldenFiles = (): readonly string[] =>
  readdirSync(DIRECTORY)
    .flatMap((version) => readdirSync(join(DIRECTORY, version)).map((name) => `${version}/${name}`))
    .map((name) => name.slice(0, -EXTENSION.length))
    .toSorted();

export const readGoldenFile = (name: string): GoldenFile =>
  JSON.parse(brotliDecompressSync(readFileSync(pathOf(name))).toString()) as GoldenFile;

/** @throws {Error} if the file exists */
export function writeGoldenFile(name: string, content: GoldenFile): void {
  mkdirSync(dirname(pathOf(name)), { recursive: true });
  writeFileSync(pathOf(name), brotliCompressSync(JSON.stringify(content)), { flag: "wx" });
}

export const parseStateRecords = (lines: string): StateRecord[] =>
  lines
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as StateRecord)
    .filter(({ Type }) => Type !== "SnapshotHeader");
