import { expect, test } from "vitest";
import { verifiedText, withChecksum } from "./checksummed-json.ts";

const VALUE = { Port: 8080, Name: "wéb" };
const FILE = withChecksum(JSON.stringify(VALUE));

function read(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(verifiedText(bytes));
  } catch {
    return "refused";
  }
}

test("writes JSON that a program without the checksum reads, and reads the files of that program", () => {
  expect(JSON.parse(Buffer.from(FILE).toString())).toEqual(VALUE);
  expect(read(FILE)).toEqual(VALUE);
  expect(read(Buffer.from(JSON.stringify(VALUE)))).toEqual(VALUE);
});

test("returns no other value after any flipped bit or truncation", () => {
  for (let offset = 0; offset < FILE.length; offset += 1) {
    const flipped = Array.from({ length: 8 }, (_, bit) =>
      Uint8Array.from(FILE, (byte, at) => (at === offset ? byte ^ (1 << bit) : byte)),
    );
    for (const bytes of [...flipped, FILE.subarray(0, offset)]) {
      expect([VALUE, "refused"]).toContainEqual(read(bytes));
    }
  }
});
