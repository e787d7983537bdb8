import { expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { decodeUserText, readUserBytes } from "./user-files.ts";
import { utf16 } from "./user-files.testkit.ts";

test.each([
  ["Windows-1252", Buffer.from("a\r\n\r\nZürich\nü", "latin1"), "line 3: not valid UTF-8"],
  ["a cut character", Buffer.from("a\n東").subarray(0, -1), "line 2: not valid UTF-8"],
  [
    "UTF-16 with an appended byte",
    Buffer.from([...utf16("a\n"), 10]),
    "line 2: not valid UTF-16LE",
  ],
])("refuses %s with its line", (_, bytes, fault) => {
  expect(() => decodeUserText(bytes, "f")).toThrow(`f, ${fault}. Save the file as UTF-8`);
});

test("reads a file of exactly the limit, and names the limit for a larger one", async () => {
  const { disk } = simPlatform({ seed: 1 });
  await disk.replace("f", new Uint8Array(2 ** 20));
  expect(await readUserBytes(disk, "f", 2 ** 20)).toHaveLength(2 ** 20);
  await disk.append("f", new Uint8Array(1));
  await expect(readUserBytes(disk, "f", 2 ** 20)).rejects.toThrow(
    "f is larger than the limit of 1 MiB",
  );
});
