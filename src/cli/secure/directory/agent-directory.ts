/** Reads one subdirectory with configuration files. */
import {
  parseHcl,
  parseJson,
  toPlain,
  type MapValue,
  type Value,
} from "../../../encoding/hcl/index.ts";
import { messageOf } from "../../../errors/index.ts";
import { readUserText } from "../../../limits/index.ts";
import type { Disk } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";

export interface AgentDirectory {
  /** The path within the cluster's directory, such as `server-1` or `dc2-nodes/app-1`. */
  readonly name: string;
  readonly path: string;
  /** The content of its configuration files, by name. */
  readonly files: ReadonlyMap<string, string>;
  /** The name of its datacenter, in lower case. It is "" if the files name none. */
  readonly datacenter: string;
  readonly isServer: boolean;
  /** Whether the command that wrote the directory has ended before it had created the tokens. */
  readonly awaitsTokens: boolean;
  /** Returns the value of a key such as `acl.tokens.agent` as text, or "" if no file sets it. */
  readonly setting: (key: string) => string;
}

/** The name of an empty file that marks a directory whose tokens may not exist yet. */
export const AWAITS_TOKENS = ".awaits-tokens";

/** Matches where a syntax error repeats the file's text, which can be a secret. */
const QUOTED_TEXT = /(?<=\d IDENT ).+|(?<=: key )'.*'(?= expected start)|(?<=: parsing )".*"/s;

export const isConfigFile = (path: string): boolean => /^[^./][^/]*\.(hcl|json)$/.test(path);

/**
 * Reads the configuration files in a subdirectory. A missing directory has no files.
 *
 * @throws {Failure} if one of them is invalid
 */
export async function readAgentDirectory(
  disk: Disk,
  root: string,
  name: string,
): Promise<AgentDirectory> {
  const path = `${root}/${name}`;
  const entries = (await disk.list(path)) ?? [];
  const files = new Map<string, string>();
  for (const entry of entries) {
    if (entry.kind !== "file" || !isConfigFile(entry.name)) continue;
    files.set(entry.name, await readUserText(disk, `${path}/${entry.name}`));
  }

  const documents = [...files].map(([file, text]) => parseConfig(`${path}/${file}`, text));
  // As in the agent, a later file overrides an earlier one.
  const setting = (key: string): string =>
    documents.flatMap((document) => findValues(document, key.split("."))).at(-1) ?? "";
  return {
    name,
    path,
    files,
    datacenter: setting("datacenter").toLowerCase(),
    isServer: setting("server") === "true",
    awaitsTokens: entries.some((entry) => entry.name === AWAITS_TOKENS),
    setting,
  };
}

function findValues(value: Value | undefined, keys: readonly string[]): readonly string[] {
  if (value === undefined) return [];
  const [key, ...rest] = keys;
  if (key === undefined) {
    return [value.kind === "string" ? value.value : JSON.stringify(toPlain(value))];
  }
  if (value.kind === "list") return value.items.flatMap((item) => findValues(item, keys));
  return value.kind === "map" ? findValues(value.entries.get(key), rest) : [];
}

/**
 * Parses a configuration file in the format that its name indicates.
 *
 * @throws {Failure}
 */
export function parseConfig(path: string, text: string): MapValue {
  try {
    return path.endsWith(".json") ? parseJson(text) : parseHcl(text);
  } catch (error) {
    throw new Failure(
      `Error reading ${path}: ${messageOf(error).replace(QUOTED_TEXT, "(hidden)")}`,
    );
  }
}
