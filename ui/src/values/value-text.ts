/** Decodes values. The first page needs this, but not the formats of editor/kv-value.ts. */

/**
 * Decodes a value as text, including its byte order mark. Returns undefined for a binary value: one
 * that is not valid UTF-8, or has control characters.
 */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
    return /[\0-\x08\x0b\x0c\x0e-\x1f\x7f]/.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** @throws {DOMException} if the text is not Base64 */
export const decodeBase64 = (text: string): Uint8Array =>
  Uint8Array.from(atob(text), (unit) => unit.charCodeAt(0));
