/** The names that the UI gives to new keys. */
import type { KeyContent } from "@rollcall/client";

/**
 * Returns why a key or a folder cannot have a name, or "". A transaction can write any name, but
 * URLs are normalized, so apps could not read these keys.
 */
export function nameProblem(name: string): string {
  if (name.startsWith("/")) return "A name can't start with a slash.";
  if (name.includes("//")) return "A name can't have two slashes in a row.";
  if (/(^|\/)\.\.?(\/|$)/.test(name)) return 'No part of a name can be "." or "..".';
  if (/[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/u.test(name)) return "A name can't have invisible characters.";
  return "";
}

/** Adds the final slash to the name of a folder. */
export const asFolder = (typed: string): string =>
  typed === "" || typed.endsWith("/") ? typed : `${typed}/`;

/** Returns the innermost folder that contains all keys. */
export function commonFolder(keys: readonly Pick<KeyContent, "Key">[]): string {
  let folder = keys[0]?.Key.replace(/[^/]*$/, "") ?? "";
  for (const { Key } of keys) {
    while (!Key.startsWith(folder)) folder = folder.replace(/[^/]*\/$/, "");
  }
  return folder;
}
