/** Converts between the bytes of a key and the content of its editor, without changing any. */
import type { KvEntry } from "@rollcall/client";
import { useDraft } from "../api/draft.ts";
import { isEdited, type Content, type Edit, type Version } from "../editor/edit.ts";
import { textOf } from "../values/value-text.ts";

export function decodeValue(bytes: Uint8Array): Content {
  const text = textOf(bytes);
  return text === undefined ? { text: "", bytes } : { text };
}

export const encodeValue = ({ text, bytes }: Content): Uint8Array =>
  bytes ?? new TextEncoder().encode(text);

/** Unlike `KvEntry.text`, the text of the result includes a byte order mark. */
export function versionOf({ ModifyIndex, Value }: KvEntry): Version {
  const { text, bytes } = decodeValue(Value);
  return { ModifyIndex, bytes, text: () => text };
}

/** Returns the edit of a key that starts with a value: by default, the stored one. */
export const editOf = (entry: KvEntry, value = entry.Value): Edit => ({
  ...decodeValue(value),
  base: versionOf(entry),
});

/** Returns the draft of a key. Its value is undefined while the editor is closed. */
export const useKeyDraft = (name: string) =>
  useDraft<Edit | undefined>(`key/${name}`, undefined, isEdited);
