import { expect, test } from "vitest";
import { Crc64 } from "./crc64.ts";

function sumOf(...parts: readonly Uint8Array[]): string {
  const crc = new Crc64();
  for (const part of parts) crc.update(part);
  return Buffer.from(crc.digest()).toString("hex");
}

test.each([
  ["", "0000000000000000"],
  ["123456789", "995dc9bbdf1939fa"],
  ["This is a test of the emergency broadcast system.", "27db187fc15bbc72"],
])("the checksum of %j is the standard value", (text, sum) => {
  expect(sumOf(Buffer.from(text))).toBe(sum);
});

test("the checksum does not depend on how the bytes are split", () => {
  const bytes = Uint8Array.from({ length: 100 }, (_, i) => (i * 167 + 13) & 0xff);
  const expected = sumOf(bytes);
  const single = sumOf(...Array.from(bytes, (byte) => Uint8Array.of(byte)));
  expect(single).toBe(expected);
  for (let cut = 0; cut <= bytes.length; cut += 1) {
    expect(sumOf(bytes.subarray(0, cut), bytes.subarray(cut))).toBe(expected);
  }
});
