import { expect, test } from "vitest";
import { parseAddress } from "./instances-at.ts";

test.each([
  [" 10.0.3.7 ", "10.0.3.7", undefined],
  ["10.0.3.7:", "10.0.3.7", undefined],
  ["10.0.3.7:8080", "10.0.3.7", 8080],
  ["2001:db8::7", "2001:db8::7", undefined],
  ["[::1]:80", "::1", 80],
  ["db.example.com", "db.example.com", undefined],
  ["localhost:5432", "localhost", 5432],
])("parses the address %j", (text, host, port) => {
  expect(parseAddress(text)).toEqual({ host, port });
});

test.each(["", "web", "10.0.3", "10.0.", "app/db.json", 'a.b" or "', "[web]:80", "a.b:http"])(
  "finds no address in %j",
  (text) => expect(parseAddress(text)).toBeUndefined(),
);
