import { expect, test } from "vitest";
import { blake2b256 } from "./blake2b.ts";

// Digests from Python's hashlib.blake2b(digest_size=32). Blocks have 128 bytes.
test.each([
  [0, "0e5751c026e543b2e8ab2eb06099daa1d1e5df47778f7787faab45cdf12fe3a8"],
  [3, "c8ed3cbe4acb99aeb94515ad89a6228f3f5d8f82dec429df135adafcea639416"],
  [127, "59e2f1aba240f20aa591016f5ef429990bc9c2131dcd0d30f0ffd75ed18f317d"],
  [128, "ae2aa48507885c4c950fb809b2076f959cde9f8ea6da260d9a3587df33dac450"],
  [129, "2f64744a6de0d2c0b56e64cf6e29a5aaa255010d415d51c75ccc82f73dccd865"],
  [300, "3c1292de00a518e36823f9ff908ac2da46be38718c018713403461df077e15f6"],
])("hashes %d bytes", (length, digest) => {
  expect(Buffer.from(blake2b256(Buffer.alloc(length, "a"))).toString("hex")).toBe(digest);
});
