/** The format of `rollcall kv export`: a list of `{ key, flags, value, expires_at }`. */
import type { KeyContent } from "@rollcall/client";
import { decodeBase64 } from "../values/value-text.ts";

export function formatExport(entries: readonly KeyContent[]): string {
  const items = entries.map(({ Key, Value, exactFlags, ExpiresAt }) => {
    const value = btoa(Array.from(Value, (byte) => String.fromCharCode(byte)).join(""));
    const expiry = ExpiresAt === undefined ? "" : `, "expires_at": ${ExpiresAt}`;
    return `\t{ "key": ${JSON.stringify(Key)}, "flags": ${exactFlags}, "value": "${value}"${expiry} }`;
  });
  return `[\n${items.join(",\n")}\n]\n`;
}

/**
 * Returns the keys of an export. Of several items for one key, the last one counts.
 *
 * @throws {Error} if the text has another format
 */
export function parseExport(text: string): readonly KeyContent[] {
  try {
    // Flags have 64 bits, which a JSON number would round.
    const items = JSON.parse(text.replace(/("flags"\s*:\s*)(\d+)/g, '$1"$2"')) as Record<
      string,
      unknown
    >[];
    return [...new Map(items.map(parseItem).map((one) => [one.Key, one])).values()];
  } catch (cause) {
    throw new Error(
      "This file is not an export. Create one with Export or with rollcall kv export.",
      { cause },
    );
  }
}

function parseItem({
  key,
  flags = "0",
  value,
  expires_at: ExpiresAt,
}: Record<string, unknown>): KeyContent {
  if (
    typeof key !== "string" ||
    key === "" ||
    typeof value !== "string" ||
    typeof flags !== "string" ||
    (ExpiresAt !== undefined && typeof ExpiresAt !== "number")
  ) {
    throw new Error("Each item needs a key and a value");
  }
  return { Key: key, Value: decodeBase64(value), exactFlags: BigInt(flags), ExpiresAt };
}
