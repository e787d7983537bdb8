/** Decodes JSON documents in files and arguments. */
import { requireJsonDocument } from "../../encoding/json/index.ts";

/**
 * Decodes a document in a file or argument. Decoders alone would ignore a second document in the
 * same file, and the first value of a repeated key.
 *
 * @throws {RollcallError} with the text of Go's json.Unmarshal and the place, or the decoder's
 *   error
 */
export function unmarshalJson<T>(json: string, decode: (json: string) => T): T {
  requireJsonDocument(json);
  return decode(json);
}
