/** The forms in which people and their tools save a text. */

export const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, "utf16le");

export const SAVED_FORMS: readonly (readonly [name: string, save: (text: string) => Buffer])[] = [
  ["UTF-8 with a byte order mark", (text) => Buffer.from(`\ufeff${text}`)],
  ["UTF-16LE", utf16],
  ["UTF-16BE", (text) => utf16(text).swap16()],
  ["CRLF", (text) => Buffer.from(text.replaceAll("\n", "\r\n"))],
  ["UTF-16LE with CRLF", (text) => utf16(text.replaceAll("\n", "\r\n"))],
  ["no final line break", (text) => Buffer.from(text.trimEnd())],
  [
    "blank lines and trailing spaces",
    (text) => Buffer.from(`\n${text.replaceAll("\n", " \t\n")}\n\n`),
  ],
];
