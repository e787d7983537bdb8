/** The state of an open editor. */

/** A stored version of a key or a config entry. */
export interface Version {
  readonly ModifyIndex: number;
  /** The value of a binary key, whose text is empty. */
  readonly bytes?: Uint8Array | undefined;
  text(): string;
}

/** The content of an editor: a text, or for a binary key its bytes and an empty text. */
export interface Content {
  readonly text: string;
  readonly bytes?: Uint8Array | undefined;
}

export interface Edit extends Content {
  /** The version that was edited; undefined for a new object. */
  readonly base: Version | undefined;
}

export const contentOf = (version: Version | undefined): Content => ({
  text: version?.text() ?? "",
  bytes: version?.bytes,
});

/** Returns whether an editor has unsaved changes. */
export function isEdited(edit: Edit | undefined): boolean {
  if (edit === undefined) return false;
  const { text, bytes } = contentOf(edit.base);
  const isSameBytes =
    edit.bytes?.length === bytes?.length &&
    (edit.bytes?.every((byte, at) => byte === bytes?.[at]) ?? true);
  return edit.text !== text || !isSameBytes;
}
