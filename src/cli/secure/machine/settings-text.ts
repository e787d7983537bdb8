/** Reads the settings in the text of a configuration file, and shows them without their secrets. */
import { keyRow, withoutSecretParts } from "../../../config/index.ts";
import {
  isPlainMap,
  parseHcl,
  parseJson,
  toPlain,
  type Plain,
} from "../../../encoding/hcl/index.ts";

type Setting = readonly [key: string, value: Exclude<Plain, object>];

const SECRET_KEY = /key|token|secret|password|encrypt|url|header|license|notify|auth|args/;
const PUBLIC_KEY =
  /^(?:revoked_keys$|node_meta\.|dns_config\.|services?\.(?:id|name|address|tags)$)|_(?:file|ttl|interval|timeout)$|\.(?:interval|timeout)$/;
/** Shorter values of such keys are ordinary words, which a log needs. */
const SECRET_MIN_LENGTH = 9;
/** Matches a UUID, a backup key, and Base64 with padding, such as a gossip key. */
const SECRET_TEXT =
  /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|AGE-SECRET-KEY-\w+|[\w+/]{22,}={1,2}(?!\w|"\S*")/gi;
/** Matches what a syntax error quotes. That file can't be parsed, so its secrets are unknown. */
const QUOTED_SOURCE = /(?<=Unknown token: \d+:\d+ \w+ ).+|(?<=: key ').+(?=' expected)/g;

/** Returns whether an agent loads a file, given its path within the configuration directory. */
export const isConfigFile = (path: string): boolean => /^[^/]+\.(?:hcl|json)$/.test(path);

/** Returns each value with its whole key, such as `acl.enabled`; undefined for an invalid file. */
function parseSettings(path: string, text: string): readonly Setting[] | undefined {
  if (!/\.(?:hcl|json)$/.test(path)) return undefined;
  try {
    const parse = path.endsWith(".json") && text !== "" ? parseJson : parseHcl;
    return flatten("", toPlain(parse(text, () => {})));
  } catch {
    return undefined;
  }
}

function flatten(key: string, value: Plain): readonly Setting[] {
  if (typeof value !== "object" || value === null) return [[key, value]];
  if (!isPlainMap(value)) return value.flatMap((item) => flatten(key, item));
  const prefix = key === "" ? "" : `${key}.`;
  return Object.entries(value).flatMap(([name, inner]) => flatten(prefix + name, inner));
}

/** Returns all values of a key as text, in the order in which an agent loads the files. */
export const valuesOf = (files: ReadonlyMap<string, string>, key: string): readonly string[] =>
  [...files.keys()]
    .filter(isConfigFile)
    .toSorted()
    .flatMap((path) => parseSettings(path, files.get(path) ?? "") ?? [])
    .flatMap(([name, value]) => (name === key ? [String(value)] : []));

/**
 * Returns a line for each value that only one version of a file has. It compares settings instead
 * of lines, because only a value's key tells whether it is a secret. Comments can have secrets too.
 */
export function describeDifference(path: string, before = "", after = ""): readonly string[] {
  if (!/\.(?:hcl|json)$/.test(path)) return [];
  const [old, next] = [parseSettings(path, before), parseSettings(path, after)];
  if (old === undefined || next === undefined) return ["(one version has a syntax error)"];
  const lines = [...linesOnlyIn(old, next, "-"), ...linesOnlyIn(next, old, "+")];
  return lines.length > 0 ? lines : ["(only comments, order or layout)"];
}

function linesOnlyIn(own: readonly Setting[], other: readonly Setting[], mark: string): string[] {
  const idOf = ([key, value]: Setting): string => `${key} ${String(value)}`;
  const shared = new Set(other.map(idOf));
  return own
    .filter((setting) => !shared.has(idOf(setting)))
    .map(([key, value]) => `${mark} ${key} = ${formatValue(key, value)}`);
}

/** Shows a text only for a known key, because any value in a block like `watches` can be secret. */
function formatValue(key: string, value: Setting[1]): string {
  if (typeof value !== "string") return String(value);
  const isPublic = PUBLIC_KEY.test(key) || (keyRow(key) !== undefined && !SECRET_KEY.test(key));
  return isPublic ? JSON.stringify(withoutSecretParts(value)) : "(hidden)";
}

/**
 * Hides the secrets in the output of a program, which can quote its configuration: those of
 * `files`, and whatever else looks like one.
 */
export function hideSecretsInOutput(output: string, files: ReadonlyMap<string, string>): string {
  const secrets = [...files]
    .flatMap(([path, text]) => parseSettings(path, text) ?? [])
    .filter(([key]) => SECRET_KEY.test(key) && !PUBLIC_KEY.test(key))
    .map(([, value]) => String(value))
    .filter(({ length }) => length >= SECRET_MIN_LENGTH)
    .flatMap((secret) => [secret, JSON.stringify(secret).slice(1, -1)])
    .toSorted((a, b) => b.length - a.length);
  return withoutSecretParts(
    secrets.reduce((text, secret) => text.replaceAll(secret, "(hidden)"), output),
  )
    .replace(QUOTED_SOURCE, "(hidden)")
    .replace(SECRET_TEXT, "(hidden)")
    .replaceAll("\t", "  ");
}
