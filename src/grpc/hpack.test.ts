import * as fc from "fast-check";
import { expect, test } from "vitest";
import { RollcallError } from "../errors/index.ts";
import { encodeHeaders, HeaderDecoder } from "./hpack.ts";

const numRuns = Number(process.env["FUZZ_RUNS"] ?? 2000);
const decode = (hex: string, decoder = new HeaderDecoder()): string =>
  [...decoder.decode(Buffer.from(hex, "hex"), 1000)].map((header) => header.join(" ")).join(", ");

test("decodes the requests of RFC 7541, C.4", () => {
  const decoder = new HeaderDecoder();
  const blocks = [
    "828684418cf1e3c2e5f23a6ba0ab90f4ff",
    "828684be5886a8eb10649cbf",
    "828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf",
  ];
  expect(blocks.map((block) => decode(block, decoder))).toEqual([
    ":method GET, :scheme http, :path /, :authority www.example.com",
    ":method GET, :scheme http, :path /, :authority www.example.com, cache-control no-cache",
    ":method GET, :scheme https, :path /index.html, :authority www.example.com, custom-key custom-value",
  ]);
});

test("decodes the ends of the static table and of the Huffman code", () => {
  expect(decode("90bd")).toBe("accept-encoding gzip, deflate, www-authenticate ");
  expect(decode("0185ffc7ffffdd")).toBe(":authority \0\xff");
});

test.each([
  ["index 0", "80", "unknown index"],
  ["an entry that a smaller table has evicted", "400161016220be", "unknown index"],
  ["a table above the limit", "3fe21f", "the table is too large"],
  ["an endless integer", "ffffffffffff", "an integer is too large"],
  ["a short text", "010561", "unexpected end"],
  ["padding with a 0", "018100", "invalid padding"],
  ["a byte of padding", "0181ff", "invalid padding"],
  ["the end symbol", "0184ffffffff", "a string contains the EOS symbol"],
  ["a repeated entry above the limit", `4001610162${"be".repeat(40)}`, "the headers are too large"],
])("refuses %s", (_, hex, error) => {
  expect(() => decode(hex)).toThrow(error);
});

test("decodes what it encodes", () => {
  const text = fc.string({ maxLength: 400, size: "max" });
  fc.assert(
    fc.property(fc.dictionary(text, text), (headers) => {
      const decoded = new HeaderDecoder().decode(encodeHeaders(headers), Infinity);
      expect([...decoded]).toEqual(Object.entries(headers));
    }),
  );
});

test("decodes or refuses any bytes", () => {
  const decodes = (bytes: Uint8Array): void => {
    try {
      new HeaderDecoder().decode(Buffer.from(bytes), 1000);
    } catch (error) {
      if (!(error instanceof RollcallError)) throw error;
    }
  };
  fc.assert(fc.property(fc.uint8Array({ maxLength: 30 }), decodes), { numRuns });
});
