/** The value of a key: its format, its text, and how it is shown. */
import type { Syntax } from "../../../src/encoding/syntax/index.ts";
import { visibleText } from "./line-ends.ts";

export type KvFormat = "JSON" | "invalid JSON" | "YAML" | "text" | "binary" | "empty";

/** Returns the format of a text. YAML is recognized by the name of its key, and is not parsed. */
export function formatOf(text: string | undefined, key = ""): KvFormat {
  if (text === undefined) return "binary";
  if (text === "") return "empty";
  if (beginsWithBracket(text) && isJson(text)) return "JSON";
  if (isYamlKey(key)) return "YAML";
  return beginsLikeJson(text) ? "invalid JSON" : "text";
}

/**
 * Returns the syntax that the editor checks, or undefined for plain text. Without a known ending of
 * the key, a text counts as JSON if it begins like JSON, unless the stored value was plain text.
 * If the stored value was JSON, a bracket is enough.
 */
export function syntaxOf(key: string, text: string, stored: string): Syntax | undefined {
  if (isYamlKey(key)) return "YAML";
  if (/\.json$/i.test(key)) return "JSON";
  const format = formatOf(stored);
  if (format === "text") return undefined;
  return (format === "JSON" ? beginsWithBracket : beginsLikeJson)(text) ? "JSON" : undefined;
}

/** Spring reads YAML from keys with the name `data`. */
const isYamlKey = (key: string): boolean => /\.ya?ml$/i.test(key) || key.endsWith("/data");
const beginsWithBracket = (text: string): boolean => /^\s*[[{]/.test(text);

/** Opening brackets, and then an object with a quoted name, or an item of a list. */
const JSON_START =
  /^[\s[]*(\{\s*(["'}]|\w+:\s|$)|["'\]]|(-?\d+(\.\d+)?|true|false|null)\s*([,\]]|$)|$)/;
/** A heading of an INI or TOML file, or the start of a log line, with more text after it. */
const SECTION = /^\s*\[[^[\]{,\n]+\]\s*[^\s\],]/;

/** Templates, INI files and IPv6 addresses also begin with a bracket. */
const beginsLikeJson = (text: string): boolean =>
  beginsWithBracket(text) && JSON_START.test(text) && !SECTION.test(text);

function isJson(text: string): boolean {
  try {
    JSON.parse(visibleText(text));
    return true;
  } catch {
    return false;
  }
}

export interface Token {
  readonly kind: "key" | "string" | "number" | "word" | "plain";
  readonly text: string;
}

const JSON_TOKEN =
  /("(?:[^"\\\n]|\\.)*")(\s*:)?|(-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)|\b(true|false|null)\b/g;

/** Splits a line of JSON, for colors. Together the parts are the line. */
export function jsonTokens(line: string): readonly Token[] {
  const tokens: Token[] = [];
  let end = 0;
  for (const found of line.matchAll(JSON_TOKEN)) {
    const [all, string, colon, number] = found;
    if (found.index > end) tokens.push({ kind: "plain", text: line.slice(end, found.index) });
    const kind =
      string === undefined
        ? number === undefined
          ? "word"
          : "number"
        : colon === undefined
          ? "string"
          : "key";
    tokens.push({ kind, text: all });
    end = found.index + all.length;
  }
  if (end < line.length) tokens.push({ kind: "plain", text: line.slice(end) });
  return tokens;
}

const HEX_BYTES_MAX = 4096;

/** Returns lines of 16 bytes, with their offset and their ASCII characters. */
export function hexLines(bytes: Uint8Array): readonly string[] {
  const lines: string[] = [];
  for (let at = 0; at < Math.min(bytes.length, HEX_BYTES_MAX); at += 16) {
    const part = [...bytes.subarray(at, at + 16)];
    const hex = part.map((byte) => byte.toString(16).padStart(2, "0")).join(" ");
    const ascii = part.map((byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : "."));
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex.padEnd(47)}  ${ascii.join("")}`);
  }
  return lines;
}
