import * as fc from "fast-check";
import { expect, test } from "vitest";
import { fastDecoder } from "./decode-fast.ts";
import { jsonDecoder } from "./decode.ts";
import { NOT_DECODED } from "./reader.ts";
import { decodeKeyText } from "../../encoding/go/index.ts";
import {
  any,
  bool,
  bytes,
  duration,
  int,
  list,
  map,
  pointer,
  struct,
  text,
  uint64,
  type TSchema,
} from "../schema/schema.ts";

const Inner = struct("Inner", { A: text(), AB: int() });
const Outer = struct("Outer", {
  Text: text(),
  Flag: bool(),
  Wide: uint64(),
  Bytes: bytes(),
  Wait: duration(),
  Any: any(),
  Inner,
  List: list(pointer(Inner)),
  Map: map(list(text())),
});
const USUAL = `{"Text":"é\\n\\"\\u003c","Flag":true,"Wide":10,"Bytes":"YWJjZA==","Wait":"1s","Any":0,
 "Inner":{"AB":7,"A":"a"},"List":[null,{},{"A":null}],"Map":{"k":["v"],"__proto__":null}}`;
const PARTS = [
  "",
  " ",
  ...'"\\,:{}[]=-.e0'.split(""),
  "null",
  "\\ud800",
  "\t",
  "9".repeat(16),
  "😀",
]
  .map((part) => Buffer.from(part))
  .concat([Buffer.of(0xff)]);

const fast = fastDecoder(Outer as TSchema);
const decode = jsonDecoder(Outer, { unknown: "refuse" });
/** Only the full decoder ignores what follows the value. */
const full = (json: Uint8Array): unknown => decode(`${decodeKeyText(json)} x`);

test("decodes usual JSON itself", () => {
  expect(fast(Buffer.from(USUAL))).toEqual(full(Buffer.from(USUAL)));
});

test("returns the records of the full decoder for changed JSON, or none", { tags: "ci" }, () => {
  const change = fc.tuple(fc.nat(USUAL.length), fc.nat(2), fc.constantFrom(...PARTS));
  let decodedCount = 0;
  fc.assert(
    fc.property(fc.array(change, { minLength: 1, maxLength: 3 }), (changes) => {
      const json = changes.reduce(
        (old, [at, length, part]) =>
          Buffer.concat([old.subarray(0, at), part, old.subarray(at + length)]),
        Buffer.from(USUAL),
      );
      const record = fast(json);
      if (record === NOT_DECODED) return;
      decodedCount += 1;
      expect(record).toEqual(full(json));
    }),
    { numRuns: 20_000 },
  );
  expect(decodedCount).toBeGreaterThan(100);
});

test.each(['{"Wait":5,"Wait":6}', '{"Map":{"k":null,"k":[]}}'])(
  "leaves the repeated key in %s to the caller, also after the decoder is compiled",
  (json) => {
    for (let i = 0; i < 2000; i++) expect(fast(Buffer.from(json))).toBe(NOT_DECODED);
  },
);

test.each([
  ["a long text", { Text: "x".repeat(8001) }],
  ["a long key", { Map: { ["x".repeat(8001)]: null } }],
  ["a key that is a long integer", { Map: { 12_345: null } }],
  ["a long list", { List: Array.from({ length: 32_769 }, () => ({})) }],
])("leaves %s to the caller, which has limits for it", (_, value) => {
  expect(fast(Buffer.from(JSON.stringify(value)))).toBe(NOT_DECODED);
});
