import { expect, test } from "vitest";
import { responseHead } from "./response-head.ts";

test.each<[number, boolean, string]>([
  [200, false, "HTTP/1.1 200 OK\r\nA: 1\r\nB: 2\r\nDate: today\r\n\r\n"],
  [409, true, "HTTP/1.1 409 Conflict\r\nA: 1\r\nB: 2\r\nDate: today\r\nConnection: close\r\n\r\n"],
])("formats the head of a response with status %i", (status, closes, expected) => {
  expect(responseHead(status, ["A", "1", "B", "2"], "today", closes)).toBe(expected);
});

test("refuses a value that would start another header", () => {
  expect(() => responseHead(200, ["A", "1\r\nB: 2"], "today", false)).toThrow("Invalid character");
});
