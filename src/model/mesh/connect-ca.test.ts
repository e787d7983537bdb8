import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { CaConfiguration, CaRoots, IssuedCertificate } from "./connect-ca.ts";
import { jsonDecoder } from "../json/decode.ts";
import { jsonEncoder } from "../json/encode.ts";
import type { TSchema } from "../schema/schema.ts";

/** Bodies of Consul's responses, by schema. */
const recorded = JSON.parse(
  readFileSync(new URL("../testdata/connect-ca.json", import.meta.url), "utf8"),
) as Record<string, string>;

test.each<[name: string, schema: TSchema]>([
  ["CaRoots", CaRoots],
  ["CaConfiguration", CaConfiguration],
  ["IssuedCertificate", IssuedCertificate],
])("%s has the fields of Consul's JSON, in the same order", (name, schema) => {
  const text = recorded[name] ?? "";
  const value = jsonDecoder(schema, { unknown: "refuse" })(text);
  expect(jsonEncoder(schema, "compact")(value)).toBe(text);
});
