/**
 * Checks that each configuration key is in exactly one class: a test shows its effect, it is
 * refused, or it is harmless for a reason. testdata/consul-1.16-names.json has the keys and flags
 * of Consul 1.16.4. It has the keys of a service and of a check only below `service` and `check`.
 */
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { messageOf } from "../errors/index.ts";
import { agentFlags } from "./agent-flags.ts";
import { below, TESTED_IN, words } from "./key-effects/testkit.ts";
import { hasEffect } from "./keys/key-row.ts";
import { KEYS } from "./keys/table.ts";
import { loadConfig } from "./load-config.ts";
import { platformWithFiles } from "./testkit.ts";

type ValueType = "text" | "texts" | "flag" | "number" | "block" | "blocks";
const consul = JSON.parse(
  readFileSync(new URL("testdata/consul-1.16-names.json", import.meta.url), "utf8"),
) as {
  readonly keys: Readonly<Record<string, ValueType>>;
  /** Other names of keys. */
  readonly aliases: Readonly<Record<string, string>>;
  /** The key that each flag sets. */
  readonly flags: Readonly<Record<string, string | null>>;
};

/** Keys that another rule than the table's refuses, with the error. */
const REFUSED: Readonly<Record<string, readonly string[]>> = {
  "Network segments are not supported": words("segment segments"),
  "is not supported": below(
    "service.proxy.upstreams",
    "destination_partition destination_namespace",
  ),
};

/** Keys in blocks that have no effect, by reason. The table has the reasons of all others. */
const HARMLESS: Readonly<Record<string, readonly string[]>> = {
  "Consul ignores it too": ["service.proxy.expose.port"],
  "it has one value": below("audit.sink.*", "type format delivery_guarantee mode"),
  "only the provider aws-pca uses it, which is refused": below(
    "connect.ca_config",
    "existing_arn delete_on_exit",
  ),
};

const isWithin = (key: string, parent: string): boolean =>
  key === parent || key.startsWith(`${parent}.`);
const rowOf = (key: string) => KEYS.find((row) => isWithin(key, row.key));
const listing = (table: typeof REFUSED, key: string, isMatch = isWithin): string[] =>
  Object.keys(table).filter((entry) => table[entry]?.some((listed) => isMatch(key, listed)));

function classesOf(key: string): readonly string[] {
  const row = rowOf(key);
  const ofRow = row === undefined || hasEffect(row) ? [] : [row.effect.kind];
  return [
    ...listing(TESTED_IN, key, (a, b) => a === b).map(() => "tested"),
    ...listing(REFUSED, key).map(() => "refused"),
    ...listing(HARMLESS, key).map(() => "harmless"),
    ...ofRow.map((kind) => (kind === "refused" ? kind : "harmless")),
  ];
}

const ALL_KEYS = [...new Set([...Object.keys(consul.keys), ...KEYS.map(({ key }) => key)])];
const inClass = (name: string) => ALL_KEYS.filter((key) => classesOf(key).includes(name));

test("each key of Consul and of the table is in exactly one class", () => {
  expect(ALL_KEYS.filter((key) => classesOf(key).length !== 1)).toEqual([]);
});

test("the lists contain only known keys and existing tests", () => {
  const listed = [TESTED_IN, REFUSED, HARMLESS].flatMap((table) => Object.values(table).flat());
  expect(listed.filter((key) => !ALL_KEYS.includes(key))).toEqual([]);
  const isMissing = (file: string) => !existsSync(new URL(`../../${file}`, import.meta.url));
  expect(Object.keys(TESTED_IN).filter(isMissing)).toEqual([]);
});

/** Keys that restrict access, select records, or exist for an outage. */
const PROTECTIVE =
  /^(acl|tls|verify|encrypt|limits|http_config|dns_config|unix_sockets|serf|retry|reconnect|rejoin|server|performance|autopilot|cache|audit|auto_|partition|segment)/;

test("these are the only harmless keys of Consul in the groups that protect a cluster", () => {
  const harmless = inClass("harmless").filter((key) => key in consul.keys && PROTECTIVE.test(key));
  expect(harmless).toEqual(
    words(`acl.tokens.managed_service_provider acl.tokens.managed_service_provider.accessor_id
      acl.tokens.managed_service_provider.secret_id audit.rpc_enabled audit.sink.*.delivery_guarantee audit.sink.*.format
      audit.sink.*.mode audit.sink.*.type auto_config.authorization.static.allow_reuse autopilot.disable_upgrade_migration
      autopilot.redundancy_zone_tag autopilot.upgrade_version_tag dns_config.prefer_namespace
      performance.grpc_keepalive_interval performance.grpc_keepalive_timeout segment_limit segment_name_limit tls.https.verify_outgoing`),
  );
});

const SAMPLES = {
  text: "9h",
  texts: ["x"],
  flag: true,
  number: 7,
  block: { a: "b" },
  blocks: [{}],
};
/** The keys that a block needs beside the tested one. */
const REQUIRED: Readonly<Record<string, object>> = {
  audit: { enabled: true, sink: { all: { path: "/audit.json" } } },
  "audit.sink.*": { path: "/audit.json" },
  service: { name: "proxy", kind: "connect-proxy", port: 1 },
  "service.proxy": { destination_service_name: "web" },
  "service.proxy.upstreams": { destination_name: "db", local_bind_port: 2 },
};

/** Returns a document that sets the key. */
function documentOf(key: string, value: unknown): Record<string, unknown> {
  const dot = key.lastIndexOf(".");
  if (dot < 0) return { [key]: value };
  const parent = key.slice(0, dot);
  const block = { ...REQUIRED[parent], [key.slice(dot + 1)]: value };
  return documentOf(parent, consul.keys[parent] === "blocks" ? [block] : block);
}

const platform = await platformWithFiles({ "/etc/a.conf": 'domain = "file"' });
const load = (settings: Record<string, unknown>, ...flags: readonly string[]) =>
  loadConfig({ platform, settings, argv: ["-data-dir=/data", "-bind=127.0.0.1", ...flags] });

function loadSample(key: string, type = consul.keys[key] ?? "text") {
  const value = key === "protocol" ? 3 : key === "ports.proxy_max_port" ? 30_000 : SAMPLES[type];
  return load(documentOf(key, value));
}

test.each(inClass("refused").filter((key) => key in consul.keys))("refuses %s", async (key) => {
  const [error = `${rowOf(key)?.key} is not supported: `] = listing(REFUSED, key);
  await expect(loadSample(key)).rejects.toThrow(error);
});

test.each(inClass("harmless").filter((key) => key in consul.keys))("accepts %s", async (key) => {
  const { warnings } = await loadSample(key);
  const { kind } = rowOf(key)?.effect ?? {};
  const isLogged = kind === "unsupported" || kind === "enterprise" || /ca_config|sink/.test(key);
  expect(warnings).toHaveLength(isLogged ? 1 : 0);
});

test.each(KEYS.filter((row) => row.effect.kind === "refused" && row.default !== undefined))(
  "accepts the default of $key",
  async (row) => {
    expect((await load(documentOf(row.key, row.default))).warnings).toEqual([]);
  },
);

test.each(Object.entries(consul.aliases))("%s is another name of %s", async (alias, key) => {
  const outcomeOf = (name: string) =>
    loadSample(name, consul.keys[key]).then(
      ({ config }) => config,
      (error: unknown) => messageOf(error).replace(name, key),
    );
  expect(await outcomeOf(alias)).toEqual(await outcomeOf(key));
});

test("each flag of Consul sets the same key as there", () => {
  const flags = agentFlags.map(({ name, key }) => [
    name,
    key === undefined ? null : (consul.aliases[key] ?? key),
  ]);
  expect(Object.fromEntries(flags)).toEqual(consul.flags);
});

test.each(agentFlags.filter(({ key }) => key !== undefined))(
  "-$name has the effect of $key",
  async ({ name, key = "", kind }) => {
    const [argument, value] = {
      text: ["9h", "9h"],
      bool: ["true", true],
      int: ["7", 7],
      list: ["x", ["x"]],
      pairs: ["a:b", { a: "b" }],
    }[kind as "text"];
    const outcomeOf = (loading: ReturnType<typeof load>) =>
      loading.then(({ config, given }) => ({ config, given }), messageOf);
    const ofFlag = await outcomeOf(load({}, `-${name}=${argument}`));
    expect(ofFlag).toEqual(await outcomeOf(load(documentOf(key, value))));
    expect(ofFlag).not.toEqual(await outcomeOf(load({})));
  },
);

test("the flags without a key select the sources of the configuration", async () => {
  const withoutKey = Object.keys(consul.flags).filter((name) => consul.flags[name] === null);
  expect(withoutKey).toEqual(words("config-dir config-file config-format dev hcl"));
  const domainOf = async (...flags: string[]) => (await load({}, ...flags)).config.dnsDomain;
  expect(await domainOf("-config-dir=/etc")).toBe("consul.");
  expect(await domainOf("-config-dir=/etc", "-config-format=hcl")).toBe("file");
  expect(await domainOf("-config-file=/etc/a.conf", "-config-format=hcl")).toBe("file");
  expect(await domainOf('-hcl=domain = "flag"')).toBe("flag");
  expect((await load({}, "-dev")).config).toMatchObject({ devMode: true, server: true });
});
