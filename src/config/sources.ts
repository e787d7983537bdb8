/** Reads configuration files and directories. */
import { extname, join } from "node:path";
import { invalidConfig, RollcallError, messageOf } from "../errors/index.ts";
import { parseHcl, parseJson } from "../encoding/hcl/index.ts";
import { readUserText } from "../limits/index.ts";
import type { Disk, DiskEntry } from "../platform/index.ts";
import { decode, unknownKeysError } from "./decode.ts";
import { CONFIG_SHAPE } from "./keys/table.ts";
import { fragmentOf, type Fragment } from "./settings.ts";

export type Format = "hcl" | "json";

/**
 * Parses a document to settings.
 *
 * @param source name for errors: a path, or `flags-0.hcl`
 * @throws {RollcallError} `config/invalid`: `failed to parse <source>: …`
 */
export function parseFragment(source: string, text: string, format: Format): Fragment {
  try {
    const repeated = new Set<string>();
    const onRepeatedKey = (key: string): void => void repeated.add(key);
    // An empty file is valid, also with the format JSON.
    const parse = format === "json" && text !== "" ? parseJson : parseHcl;
    const { value, unknown } = decode(parse(text, onRepeatedKey), CONFIG_SHAPE, onRepeatedKey);
    const error = unknownKeysError(unknown);
    if (error !== undefined) throw error;
    const warnings = [...repeated].map(
      (key) =>
        `${source} has the key ${JSON.stringify(key)} more than once: only the last value applies`,
    );
    return { ...fragmentOf(value), warnings };
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    throw new RollcallError("config/invalid", `failed to parse ${source}: ${error.message}`, {
      cause: error,
    });
  }
}

export interface ReadResult {
  readonly fragments: readonly Fragment[];
  readonly warnings: readonly string[];
}

/**
 * Reads files, and the files of directories in order of their names. Ignores subdirectories.
 *
 * @param format format of all files. Undefined: by extension; other files in directories are
 *   skipped with a warning
 */
export async function readPaths(
  paths: readonly string[],
  format: Format | undefined,
  disk: Disk,
): Promise<ReadResult> {
  const fragments: Fragment[] = [];
  const warnings: string[] = [];
  for (const path of paths) {
    for (const file of await filesAt(path, disk)) {
      const as = format ?? formatOf(file);
      if (as === undefined && file === path) {
        throw invalidConfig(
          `file ${file} has unknown extension; must be .hcl or .json, or config format must be set`,
        );
      }
      if (as === undefined) {
        warnings.push(
          `skipping file ${file}, extension must be .hcl or .json, or config format must be set`,
        );
        continue;
      }
      fragments.push(parseFragment(file, await readText(file, disk), as));
    }
  }
  return { fragments, warnings };
}

/**
 * Lists the configuration files at a path, which is a file or a directory.
 *
 * @throws {RollcallError} `config/invalid` with Consul's text if the path does not exist
 */
async function filesAt(path: string, disk: Disk): Promise<string[]> {
  let entries: readonly DiskEntry[] | undefined;
  try {
    entries = await disk.list(path);
  } catch {
    // The path is a file, or lacks a permission. In the latter case, `readText` reports the error.
    return [path];
  }
  if (entries === undefined) throw openFailed(path, `open ${path}: no such file or directory`);
  return entries
    .filter(({ kind }) => kind !== "directory")
    .map(({ name }) => join(path, name))
    .toSorted();
}

const formatOf = (path: string): Format | undefined => {
  const extension = extname(path);
  if (extension === ".hcl") return "hcl";
  return extension === ".json" ? "json" : undefined;
};

async function readText(path: string, disk: Disk): Promise<string> {
  try {
    return await readUserText(disk, path);
  } catch (error) {
    const isDiskFailure = error instanceof RollcallError && error.code === "disk/failed";
    throw isDiskFailure ? openFailed(path, messageOf(error)) : error;
  }
}

const openFailed = (path: string, reason: string): RollcallError =>
  invalidConfig(`config: Open failed on ${path}. ${reason}`);
