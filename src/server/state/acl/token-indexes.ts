/** The indexes that select a few tokens among all, without decoding the others. */
import { expirationMsOf, type OpaqueRecord } from "../../../model/index.ts";
import { foldCase, joinKey } from "../keys.ts";
import { getRecords, getText } from "../opaque-record.ts";
import { decodeToken } from "../record-decoder.ts";

/** Returns a time as a text that sorts in the same order. Times before 1970 count as 1970. */
export const timeKeyOf = (wallMs: number): string =>
  String(Math.max(0, Math.floor(wallMs))).padStart(16, "0");

function expirationOf({ ExpirationTime = null }: OpaqueRecord): number {
  try {
    return ExpirationTime === null ? Infinity : expirationMsOf(decodeToken({ ExpirationTime }));
  } catch {
    // All servers must store a token that they cannot read.
    return Infinity;
  }
}

export const TOKEN_INDEXES = {
  byMethod: (token: OpaqueRecord): readonly string[] => {
    const method = getText(token, "AuthMethod");
    return method === "" ? [] : [joinKey(foldCase(method), getText(token, "SecretID"))];
  },
  /** By the ID of each policy and role. */
  byLink: (token: OpaqueRecord): readonly string[] => {
    const links = [...getRecords(token, "Policies"), ...getRecords(token, "Roles")];
    const secret = getText(token, "SecretID");
    return [...new Set(links.map((link) => joinKey(getText(link, "ID"), secret)))];
  },
  byExpiration: (token: OpaqueRecord): readonly string[] => {
    const wallMs = expirationOf(token);
    return wallMs === Infinity ? [] : [timeKeyOf(wallMs) + getText(token, "SecretID")];
  },
  /** The tokens that lack an accessor, or have a type or rules of their own. */
  legacy: (token: OpaqueRecord): readonly string[] =>
    getText(token, "AccessorID") === "" || getText(token, "Type") || getText(token, "Rules")
      ? [getText(token, "SecretID")]
      : [],
};
