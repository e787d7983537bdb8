import { expect, test } from "vitest";
import { portOfSetting } from "./transparent-proxy.ts";

const DECODED_MAP: unknown = Object.create(null);

test.each([
  ["a number", 15_002, 15_002],
  ["a text", "15002", 15_002],
  ["an integer of RPC", 15_002n, 15_002],
  ["a map", DECODED_MAP, 0],
  ["a list of maps", [DECODED_MAP], 0],
])("reads a port that is %s without an error", (_, value, port) => {
  expect(portOfSetting(value)).toBe(port);
});
