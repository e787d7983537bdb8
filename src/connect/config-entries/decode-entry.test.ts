import { expect, test } from "vitest";
import { decodeConfigEntry } from "./decode-entry.ts";

test.each([
  [[{ GrpcService: [{ Target: [{ URI: ":1" }] }] }], { GrpcService: { Target: { URI: ":1" } } }],
  [[{ a: [{ b: [1] }, 2] }], { a: [{ b: 1 }, 2] }],
  [{ a: [1] }, { a: [1] }],
  [
    [{ a: [1] }, 2],
    [{ a: [1] }, 2],
  ],
])("stores the argument %j as %j, like Consul", (given, stored) => {
  const entry = { Kind: "service-defaults", EnvoyExtensions: [{ Arguments: { Config: given } }] };
  expect(decodeConfigEntry(JSON.stringify(entry))).toMatchObject({
    EnvoyExtensions: [{ Arguments: { Config: stored } }],
  });
});
