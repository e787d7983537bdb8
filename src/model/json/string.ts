/** Encodes a text as a JSON string with the escapes of Go's encoding/json. */

const NEEDS_ESCAPE = /["\\<>&\u0000-\u001f\u2028\u2029\ud800-\udfff]/;
/**
 * Matches the characters that Go escapes. Because of the `u` flag, surrogates that form a pair do
 * not match.
 */
const ESCAPED = /["\\<>&\u0000-\u001f\u2028\u2029\ud800-\udfff]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
};

/**
 * The longest text that is escaped with `replace`, which needs a microsecond for each escape.
 * Longer texts are escaped in a buffer, because clients can send millions of escapes.
 */
const REPLACED_MAX_CHARS = 4096;
const ESCAPE_MAX_CHARS = 6;

export function encodeString(text: string): string {
  if (text === "") return '""';
  if (!NEEDS_ESCAPE.test(text)) return `"${text}"`;
  return `"${text.length > REPLACED_MAX_CHARS ? escapeLong(text) : text.replace(ESCAPED, escapeCharacter)}"`;
}

/** The escape of each ASCII character that needs one, by its code. */
const ASCII_ESCAPES = Array.from({ length: 0x80 }, (_, code) => {
  const character = String.fromCharCode(code);
  return NEEDS_ESCAPE.test(character) ? escapeCharacter(character) : undefined;
});

/** Reports whether an ASCII character needs no escape. */
export const isPlainAscii = (code: number): boolean => ASCII_ESCAPES[code] === undefined;

function escapeLong(text: string): string {
  const parts: string[] = [];
  const units = new Uint16Array((REPLACED_MAX_CHARS + 1) * ESCAPE_MAX_CHARS);
  for (let at = 0; at < text.length;) {
    let length = 0;
    for (const end = Math.min(at + REPLACED_MAX_CHARS, text.length); at < end; at += 1) {
      const code = text.codePointAt(at) ?? 0;
      let escape = ASCII_ESCAPES[code];
      if (code >= 0xd800 && code <= 0xdfff) escape = "\\ufffd";
      else if (code === 0x2028 || code === 0x2029) escape = code === 0x2028 ? "\\u2028" : "\\u2029";
      if (escape !== undefined) {
        for (let i = 0; i < escape.length; i += 1) units[length++] = escape.charCodeAt(i);
        continue;
      }
      if (code > 0xffff) units[length++] = text.charCodeAt(at++);
      units[length++] = text.charCodeAt(at);
    }
    parts.push(Buffer.from(units.buffer, 0, 2 * length).toString("utf16le"));
  }
  return parts.join("");
}

function escapeCharacter(character: string): string {
  const code = character.charCodeAt(0);
  if (code >= 0xd800 && code <= 0xdfff) return "\\ufffd";
  return SHORT_ESCAPES[character] ?? `\\u${code.toString(16).padStart(4, "0")}`;
}
