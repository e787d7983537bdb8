/** Decodes JSON documents in files and arguments. */
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import { parsePlainJson } from "../../encoding/json/index.ts";

/**
 * Decodes a document, and adds the line and the column to the error for a mistake in its syntax. A
 * document of one line gets exactly Consul's error.
 */
export function decodeWithLine<T>(json: string, decode: (json: string) => T): T {
  try {
    return decode(json);
  } catch (error) {
    // This call throws only if the mistake is in the syntax.
    if (json.trim().includes("\n")) parsePlainJson(json);
    throw error;
  }
}

/**
 * Decodes a document in a file or argument, with the error texts of Go's json.Unmarshal.
 *
 * @param decode a decoder for a list or an object
 * @throws {RollcallError} `unexpected end of JSON input`, `invalid character 'x' after top-level
 *   value`
 */
export function unmarshalJson<T>(json: string, decode: (json: string) => T): T {
  return decodeWithLine(json, () => decodeOnlyValue(json, decode));
}

function decodeOnlyValue<T>(json: string, decode: (json: string) => T): T {
  let value: T;
  try {
    value = decode(json);
  } catch (error) {
    const isTruncated =
      error instanceof RollcallError && /^(?:unexpected )?EOF$/.test(messageOf(error));
    throw isTruncated ? refused("unexpected end of JSON input") : error;
  }
  const extra = findExtraValue(json);
  if (extra === undefined) return value;
  throw refused(`invalid character '${extra}' after top-level value`);
}

/**
 * Returns the first character after the top-level value, which decoders ignore. Without this check,
 * only the first of two documents in one file would be used.
 *
 * @param json text that begins with a list, an object or null
 */
function findExtraValue(json: string): string | undefined {
  let depth = 0;
  let ended = false;
  for (const [token] of json.matchAll(/"(?:[^"\\]|\\.)*"|null|\S/gs)) {
    if (ended) return token.slice(0, 1);
    if (token === "[" || token === "{") depth += 1;
    if (token === "]" || token === "}") depth -= 1;
    ended = depth === 0;
  }
  return undefined;
}
