import { expect, test } from "vitest";
import { asArguments, commandLine } from "./command-line.ts";

test.each([
  ["a/b", { address: "http://localhost:8500" }, "a/b"],
  ["a", { address: "http://127.0.0.1:8500/x" }, "-http-addr=http://127.0.0.1:8500/x a"],
  ["a", { address: "https://[::1]:8501" }, "'-http-addr=https://[::1]:8501' a"],
  ["a", { datacenter: "dc2" }, "-datacenter=dc2 a"],
  ["it's $(id)", {}, "'it'\\''s $(id)'"],
  ["=ls", {}, "'=ls'"],
  ["-http-addr=other/", {}, "-- -http-addr=other/"],
])("the command for the key %s at %j ends with %s", (key, target, expected) => {
  expect(commandLine("kv get", asArguments(key), target)).toBe(`rollcall kv get ${expected}`);
});
