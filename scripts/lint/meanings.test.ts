/**
 * Each field, parameter, configuration key, flag, metric and limit has a meaning that says more
 * than its name.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { METRIC_DESCRIPTIONS } from "../../src/agent/telemetry/metric-descriptions.ts";
import { COMMANDS } from "../../src/cli/registry.ts";
import { SUBJECTS } from "../../src/config/keys/table.ts";
import { openApiDocument } from "../../src/http/openapi.ts";
import { pathParameterMeaning } from "../../src/http/path-parameters.ts";
import { ROUTES } from "../../src/http/routes/routes.ts";
import { LIMITS, type Limit } from "../../src/limits/index.ts";
import { jwt } from "../../src/server/login/jwt.ts";
import { kubernetes } from "../../src/server/login/kubernetes.ts";
import { oidc } from "../../src/server/login/oidc.ts";
import { ApiRecords } from "../codegen/api-records.ts";
import { CONFIG_BLOCKS } from "../codegen/config-blocks.ts";

/**
 * The name includes that of the record or command, because "Name of the policy" says nothing about
 * `Policy.Name`.
 */
type Meaning = readonly [name: string, text: string | undefined];

/** The keys that have an effect. The others have a reason in place of a meaning. */
const KEYS = Object.values(SUBJECTS).flat();

const FILLERS = new Set(
  "a an and are as by for if in is it its of on or that the this to true whether with".split(" "),
);

/** Splits at punctuation and in CamelCase, and ignores case and the plural. */
const wordsOf = (text: string): readonly string[] =>
  (text.match(/[A-Z]+s?(?![a-z])|[A-Z]?[a-z]+|\d+/g) ?? [])
    .map((word) => word.toLowerCase())
    .filter((word) => !FILLERS.has(word))
    .map((word) => word.replace(/s$/, ""));

function faultOf([name, text = ""]: Meaning): string | undefined {
  if (text.trim() === "") return "has no meaning";
  const ofName = new Set(wordsOf(name));
  if (wordsOf(text).every((word) => ofName.has(word))) return "only repeats its name";
  // A reader who arrives from a search, or sees the text in an editor, does not see the row before
  // it.
  if (/^(The same|Same as|Like )/.test(text)) return "does not stand alone";
  // The site would take these for HTML and for a template.
  return /<\w|\{\{/.test(text.replaceAll(/`[^`]*`/g, "")) && !name.includes(" -")
    ? "needs backticks around <…> and {{…}}"
    : undefined;
}

test.each([
  ["Check.TTL", undefined, "has no meaning"],
  ["ACLPolicy.Name", "The name of the policy.", "only repeats its name"],
  ["Service.EnableTagOverride", "Whether to enable tag overrides", "only repeats its name"],
  ["ports.grpc_tls", "The same with TLS.", "does not stand alone"],
  ["node_id", "Stored in <data_dir>.", "needs backticks around <…> and {{…}}"],
  ["Session.Node", "The session ends when this node is deregistered.", undefined],
])("judges the text of %s", (name, text, fault) => {
  expect(faultOf([name, text])).toBe(fault);
});

const MEANINGS: Readonly<Record<string, () => readonly Meaning[] | Promise<readonly Meaning[]>>> = {
  "field of the HTTP API": () =>
    new ApiRecords().all.flatMap(({ title, fields }) =>
      Object.entries(fields).map(([name, field]): Meaning => [
        `${title}.${name}`,
        field.description,
      ]),
    ),
  "query parameter": () =>
    ROUTES.flatMap(({ path, operations }) =>
      [...operations.values()].flatMap(({ query }) =>
        Object.entries(query).map(([name, one]): Meaning => [`${path}?${name}`, one.description]),
      ),
    ),
  "parameter in a path (src/http/path-parameters.ts)": () =>
    ROUTES.filter(({ parameter }) => parameter !== undefined).map((route) => [
      route.path,
      pathParameterMeaning(route),
    ]),
  "configuration key": () => KEYS.map(({ key, meaning }) => [key, meaning]),
  "field of a block in the configuration": () =>
    CONFIG_BLOCKS.flatMap(({ keys, fields }) =>
      fields.map(({ name, meaning }): Meaning => [`${keys[0]}.${name}`, meaning]),
    ),
  flag: async () => {
    const commands = await Promise.all(Object.values(COMMANDS).map((row) => row.load()));
    return commands.flatMap(({ name: command, flags }) =>
      flags.map(({ name, help }): Meaning => [`${command} -${name}`, help]),
    );
  },
  metric: () => METRIC_DESCRIPTIONS.map(({ name, description }) => [name, description]),
  limit: () => Object.entries<Limit>(LIMITS).map(([name, { reason }]) => [name, reason]),
};

test.each(Object.entries(MEANINGS))("each %s has a meaning", async (_, list) => {
  const meanings = await list();
  const faults = meanings.flatMap((one) => {
    const fault = faultOf(one);
    return fault === undefined ? [] : `${one[0]} ${fault}: ${one[1] ?? ""}`;
  });
  expect(meanings.length).toBeGreaterThan(20);
  expect(faults.join("\n")).toBe("");
});

test("the fields of each block in the configuration are listed", () => {
  const listed = CONFIG_BLOCKS.flatMap(({ keys }) => keys);
  const blocks = KEYS.filter((row) => /^(block|check|service|replication)s?$/.test(row.type));
  // The fields of config entries are those of the HTTP API.
  expect(blocks.map(({ key }) => key).filter((key) => !listed.includes(key))).toEqual([
    "config_entries.bootstrap",
  ]);
});

test.each(Object.entries({ jwt, kubernetes, oidc }))(
  "the reference lists the settings of auth methods of the type %s",
  (type, { settingNames }) => {
    const path = new URL("../../docs/reference/auth-method-settings.md", import.meta.url);
    const sections = readFileSync(path, "utf8").split("\n## ");
    const section = sections.find((one) => one.startsWith(`The \`${type}\` type`));
    const firstCells = section?.match(/^\| `[^|]*/gm) ?? [];
    expect(new Set(firstCells.join(" ").match(/\w+/g))).toEqual(settingNames);
  },
);

test("the OpenAPI document has no links that work only in docs/", () => {
  expect(JSON.stringify(openApiDocument(ROUTES)).match(/\]\(\.\.[^)]*\)/g)).toBeNull();
});
