/**
 * The random meshes must contain everything that can change the resources of a proxy.
 *
 * @module-tag ci
 */
import { expect, test } from "vitest";
import { EntryList } from "../../../../src/mesh/config-entries/testkit.ts";
import {
  CONFIG_ENTRIES,
  ConnectProxyConfig,
  fieldKind,
  valuesOf,
  type ConfigEntryKind,
  type FieldSchema,
} from "../../../../src/model/index.ts";
import { snakeCaseOf } from "./choices.ts";
import { hasAliases, randomMesh } from "./random-mesh.ts";

const MESHES = Array.from({ length: 300 }, (_, seed) => randomMesh(seed));
const PROXY = ConnectProxyConfig as FieldSchema;

/** Fields that are left out, as `RECORD.FIELD`. */
const OMITTED = [
  // Servers and agents set them.
  /\.(Hash|CreateIndex|ModifyIndex|Status|Precedence|Legacy\w+|ParsedFromCheck|CentrallyConfigured)$/,
  // Only Consul Enterprise has them.
  /(Namespace|Partition|SamenessGroup|FailoverPolicy|Failover\.Policy|PrioritizeByLocality)$/,
  // Consul 1.16 refuses them in a registration.
  /^(ConnectProxyConfig\.MutualTLSMode|Upstream\.DestinationPort)$/,
  // Envoy does not implement it, and `migrate check` reports it.
  /\.CaCertificateProviderInstance$/,
];
/** Consul 1.16 has no snake case for these, besides those of choices.ts. */
const WITHOUT_ALIAS = /^(IngressServiceConfig\.Max\w+|ConnectProxyConfig\.EnvoyExtensions)$/;

/**
 * Returns the fields of Consul 1.16 in a record and in those inside it, without the omitted ones.
 */
function fieldsOf(schema: FieldSchema): readonly (readonly [string, string, FieldSchema])[] {
  return Object.entries<FieldSchema>(schema.properties ?? {})
    .map(([name, field]) => [`${schema["x-struct"]}.${name}`, name, field] as const)
    .filter(([id, , field]) => !field["x-newest"] && !OMITTED.some((pattern) => pattern.test(id)));
}

function innerOf(schema: FieldSchema): FieldSchema | undefined {
  const kind = fieldKind(schema);
  return kind === "list" ? schema.items : kind === "map" ? valuesOf(schema) : undefined;
}

/** Returns each spelling of each field. */
function spellingsOf(schema: FieldSchema, withAliases: boolean): readonly string[] {
  const inner = innerOf(schema);
  if (inner !== undefined) return spellingsOf(inner, withAliases);
  return fieldsOf(schema).flatMap(([id, name, field]) => [
    `${id} as ${name}`,
    ...(withAliases && !WITHOUT_ALIAS.test(id) ? [`${id} as ${snakeCaseOf(name)}`] : []),
    ...spellingsOf(field, withAliases),
  ]);
}

/** Adds the spellings of the fields that have a value. */
function addUsed(schema: FieldSchema, value: unknown, used: Set<string>): void {
  if (typeof value !== "object" || value === null) return;
  const inner = innerOf(schema);
  if (inner !== undefined) for (const one of Object.values(value)) addUsed(inner, one, used);
  for (const [id, name, field] of fieldsOf(schema)) {
    for (const key of [name, snakeCaseOf(name)]) {
      const given = (value as Record<string, unknown>)[key];
      if (given) used.add(`${id} as ${key}`);
      addUsed(field, given, used);
    }
  }
}

test("generates each field and each alias in config entries that servers accept, and in registrations", () => {
  const used = new Set(["MeshConfigEntry.Name as Name", "MeshConfigEntry.Name as name"]);
  for (const { entries, services } of MESHES) {
    const stored = new EntryList();
    for (const { entry, body } of entries) {
      if (stored.put(body as object).status !== 200) continue;
      addUsed(CONFIG_ENTRIES[entry.Kind as ConfigEntryKind] as FieldSchema, body, used);
    }
    for (const service of services) addUsed(PROXY, service["Proxy"], used);
  }
  // The controller writes the first, and Consul 1.16 lacks the second.
  const {
    "bound-api-gateway": _bound,
    "file-system-certificate": _file,
    ...kinds
  } = CONFIG_ENTRIES;
  const wanted = [
    ...Object.entries(kinds).flatMap(([kind, schema]) =>
      spellingsOf(schema as FieldSchema, hasAliases(kind)),
    ),
    ...spellingsOf(PROXY, true),
  ];
  expect(wanted.length).toBeGreaterThan(500);
  expect([...new Set(wanted)].filter((spelling) => !used.has(spelling))).toEqual([]);
});

/** Consul docs: "Envoy Proxy Configuration". */
const CONFIG_KEYS = `
  protocol bind_address bind_port local_connect_timeout_ms local_request_timeout_ms local_idle_timeout_ms max_inbound_connections
  balance_inbound_connections xds_fetch_timeout_ms envoy_public_listener_json envoy_listener_tracing_json envoy_local_cluster_json
  connect_timeout_ms balance_outbound_connections limits max_connections max_pending_requests max_concurrent_requests
  passive_health_check interval max_failures enforcing_consecutive_5xx max_ejection_percent base_ejection_time envoy_listener_json
  envoy_cluster_json envoy_gateway_bind_tagged_addresses envoy_gateway_bind_addresses envoy_gateway_no_default_bind
  envoy_mesh_gateway_bind_tagged_addresses envoy_mesh_gateway_bind_addresses envoy_mesh_gateway_no_default_bind
  envoy_dns_discovery_type envoy_gateway_remote_tcp_enable_keepalive envoy_gateway_remote_tcp_keepalive_time
  envoy_gateway_remote_tcp_keepalive_interval envoy_gateway_remote_tcp_keepalive_probes envoy_statsd_url envoy_dogstatsd_url
  envoy_stats_tags envoy_prometheus_bind_addr envoy_stats_bind_addr envoy_stats_flush_interval envoy_stats_config_json
  envoy_telemetry_collector_bind_socket_dir envoy_bootstrap_json_tpl envoy_extra_static_clusters_json
  envoy_extra_static_listeners_json envoy_extra_stats_sinks_json envoy_tracing_json`;

test("generates each key of the Config of proxies and upstreams", () => {
  const json = JSON.stringify(MESHES.map(({ services }) => services));
  const keys = CONFIG_KEYS.trim().split(/\s+/);
  expect(keys.filter((key) => !json.includes(`"${key}":`))).toEqual([]);
});
