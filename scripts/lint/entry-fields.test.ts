/**
 * A field of a config entry has a mark for its version of Consul, and an effect. Otherwise servers
 * would accept it and ignore it.
 */
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { unsupportedFeatureOf } from "../../src/mesh/config-entries/index.ts";
import { CONFIG_ENTRIES, fieldKind, valuesOf, type FieldSchema } from "../../src/model/index.ts";

type Field = Readonly<{ path: string; name: string; isNewest: boolean; isRefused: boolean }>;

function fieldsOf(schema: FieldSchema, parent: Field): readonly Field[] {
  const inner = fieldKind(schema) === "map" ? valuesOf(schema) : schema.items;
  if (inner !== undefined) return fieldsOf(inner, parent);
  return Object.entries<FieldSchema>(schema.properties ?? {}).flatMap(([name, part]) => {
    const isRefused = parent.isRefused || unsupportedFeatureOf(name, parent.name) !== undefined;
    const isNewest = parent.isNewest || part["x-newest"] === true;
    const field = { path: `${parent.path}.${name}`, name, isNewest, isRefused };
    return [field, ...fieldsOf(part, field)];
  });
}

const FIELDS = Object.entries(CONFIG_ENTRIES).flatMap(([kind, schema]) =>
  fieldsOf(schema as FieldSchema, { path: kind, name: kind, isNewest: false, isRefused: false }),
);

/**
 * Returns the words in the sources of a folder, without tests, validations and the list of Envoy's
 * messages.
 */
function wordsIn(folder: string): readonly string[] {
  const root = new URL(`../../src/${folder}/`, import.meta.url);
  return readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !/test|validate-|envoy-api/.test(path))
    .flatMap((path) => readFileSync(new URL(path, root), "utf8").match(/\b\w+\b(?!\.go)/g) ?? []);
}

test("each field that Consul 1.16 lacks is marked with `newest`", () => {
  const paths = FIELDS.filter(({ isNewest }) => !isNewest).map(({ path }) => path);
  const digest = createHash("sha256").update(paths.toSorted().join()).digest("hex");
  // The fields of Consul 1.16 do not change.
  expect([paths.length, digest.slice(0, 8)]).toEqual([580, "62f35b5b"]);
});

const UNNAMED = [
  // `apiListenerTls` applies it, in a file of validations.
  "MaxVersion",
  // Parts of `CaCertificateProviderInstance`, which Envoy does not implement.
  "InstanceName",
  "CertificateName",
  // Consul 1.16.4 also stores the regions of a failover policy without reading them.
  "Regions",
];

test("each field is refused, or named in the code that applies entries", () => {
  const used = new Set([...["mesh", "agent/mesh", "server"].flatMap(wordsIn), ...UNNAMED]);
  const ignored = FIELDS.filter(({ name, isRefused }) => !isRefused && !used.has(name));
  expect(ignored.map(({ path }) => path)).toEqual([]);
});

test("the configuration of Envoy reads each key that entries add to the `Config` of a proxy", () => {
  const keys = wordsIn("mesh/proxy-config").filter((word) => /^[a-z]+(_[a-z\d]+)+$/.test(word));
  // The merge itself applies `mesh_gateway`.
  const used = new Set([...wordsIn("mesh/xds"), "mesh_gateway"]);
  expect(keys).toContain("max_request_headers_kb");
  expect(keys.filter((key) => !used.has(key))).toEqual([]);
});
