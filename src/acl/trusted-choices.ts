/**
 * The table of the names, kinds and settings that a caller chooses and that others trust or
 * execute, with the permission that each needs. Agents check registrations with it; servers check
 * registrations, transactions, config entries and certificate requests.
 * docs/reference/envoy-settings.md#service-mesh-permissions describes it for users.
 *
 * No token permits the following, so they have no row:
 *
 * - the DNS names of servers, in any certificate but that of a server for peers
 *   (server/ca/certificate-authority.ts)
 * - the certificate of an agent, without `auto_encrypt` and `auto_config`
 *   (server/endpoints/connect-ca.ts)
 * - a trust domain that a peer takes over (server/peering/import-commands.ts)
 * - the credentials of a server in a login to Vault (server/ca/vault-settings.ts)
 * - environment variables in headers (mesh/config-entries/validate-headers.ts)
 * - scripts in checks, unless the agent's configuration enables them
 */
import {
  CONSUL_SERVICE,
  foldCase,
  type ConfigEntry,
  type ConnectProxyConfig,
  type NodeService,
} from "../model/index.ts";
import type { ResolvedToken } from "./authorizer.ts";
import { requireAccess, requireAccessForSetting } from "./permission.ts";
import type { AclResource } from "./policy-rules.ts";

/** A write with the names, kinds and settings that its caller has chosen. */
export type Choices =
  | { readonly service: Registration }
  | { readonly entry: ConfigEntry }
  | { readonly certificate: CertificateNames };

interface Registration extends Pick<
  NodeService,
  "ID" | "Service" | "Kind" | "Address" | "Port" | "TaggedAddresses"
> {
  readonly Proxy: ConnectProxyConfig | null;
  /** Whether peers learn the addresses of mesh gateways. Only servers know it. */
  readonly announcesGateways?: boolean;
}

interface CertificateNames {
  readonly id:
    | { readonly kind: "service"; readonly service: string }
    | { readonly kind: "agent"; readonly node: string }
    | { readonly kind: "server" | "mesh-gateway" };
  /** DNS names and IP addresses. */
  readonly hosts: readonly string[];
  /**
   * Whether the service has the config entry of an ingress or API gateway, which needs
   * `mesh:write`.
   */
  readonly isGateway: boolean;
}

/**
 * One kind of choice, with the permission that it needs. Each function returns the values that one
 * kind of write has chosen, where `false` stands for none.
 */
interface Row<Value> {
  /** The resource on which the caller needs `write`. */
  readonly needs: AclResource;
  readonly service?: (service: Registration) => readonly (Value | false)[];
  readonly entry?: (entry: ConfigEntry) => readonly (Value | false)[];
  readonly certificate?: (names: CertificateNames) => readonly (Value | false)[];
}

const isOfOneService = ({ Kind }: ConfigEntry): boolean => Kind.startsWith("service-");

/** The choices of names. A write needs the row's permission on each name that it has chosen. */
const NAMES: Readonly<Record<string, Row<string>>> = {
  "the name of a service": {
    needs: "service",
    service: ({ Service }) => [Service !== "" && Service],
    entry: (entry) => [isOfOneService(entry) && entry.Kind !== "service-intentions" && entry.Name],
    certificate: ({ id }) => [id.kind === "service" && id.service],
  },
  "the service for which a proxy acts": {
    needs: "service",
    service: ({ Proxy }) => [Proxy?.DestinationServiceName || false],
  },
  "the ID under which the leader registers the servers": {
    needs: "service",
    service: ({ ID, Service }) => [foldCase(ID || Service) === CONSUL_SERVICE && CONSUL_SERVICE],
  },
  "the destination of intentions": {
    needs: "intention",
    entry: ({ Kind, Name }) => [Kind === "service-intentions" && Name],
  },
  "the identity of a client agent, with any host names": {
    needs: "node",
    certificate: ({ id }) => [id.kind === "agent" && id.node],
  },
  "the identity of the servers": {
    needs: "acl",
    certificate: ({ id }) => [id.kind === "server" && ""],
  },
  "the identity of the mesh gateways": {
    needs: "mesh",
    certificate: ({ id }) => [id.kind === "mesh-gateway" && ""],
  },
  "the settings of gateways, of all proxies, and for peers": {
    needs: "mesh",
    entry: (entry) => [!isOfOneService(entry) && ""],
  },
};

/**
 * A write needs the permission only for a value that is not stored yet. The error contains the name
 * of the row.
 */
const SETTINGS: Readonly<Record<string, Row<unknown>>> = {
  // Extensions can run scripts, patch any field, and send requests with chosen headers.
  EnvoyExtensions: {
    needs: "mesh",
    service: ({ Proxy }) => extensionsOf(Proxy),
    entry: (entry) => ("EnvoyExtensions" in entry ? extensionsOf(entry) : []),
  },
  // Parts of Envoy's configuration: they can contain scripts, and listeners without mutual TLS.
  "envoy_*_json": {
    needs: "mesh",
    service: ({ Proxy }) =>
      [Proxy, ...(Proxy?.Upstreams ?? [])].flatMap((one) => envoyJsonIn(one?.Config)),
    entry: (entry) => {
      if ("Config" in entry) return envoyJsonIn(entry.Config);
      const { Defaults, Overrides } = ("UpstreamConfig" in entry && entry.UpstreamConfig) || {};
      return [Defaults, ...(Overrides ?? [])].flatMap((one) =>
        envoyJsonIn({
          envoy_listener_json: one?.EnvoyListenerJSON,
          envoy_cluster_json: one?.EnvoyClusterJSON,
        }),
      );
    },
  },
  // Envoy appends a chosen text to this file.
  "AccessLogs.Path": {
    needs: "mesh",
    service: ({ Proxy }) => [Proxy?.AccessLogs.Path || false],
    entry: (entry) => [("AccessLogs" in entry && entry.AccessLogs?.Path) || false],
  },
  // Peers dial these addresses. In other clusters, schedulers register mesh gateways with only
  // `service:write`.
  "mesh-gateway": {
    needs: "mesh",
    service: ({ Kind, Address, Port, TaggedAddresses, announcesGateways = false }) => [
      Kind === "mesh-gateway" && announcesGateways && [Address, Port, TaggedAddresses ?? {}],
    ],
  },
  // Clients of gateways and of agents trust these names.
  "DNS and IP names": {
    needs: "mesh",
    certificate: ({ id, hosts, isGateway }) => (id.kind === "service" && !isGateway ? hosts : []),
  },
};

const extensionsOf = (owner: Pick<ConnectProxyConfig, "EnvoyExtensions"> | null): unknown[] =>
  (owner?.EnvoyExtensions ?? []).map(({ Name, Arguments }) => [Name, Arguments ?? {}]);

/**
 * Returns the settings of a proxy that can inject JSON into Envoy's configuration. Proxies ignore
 * the case of keys. Templates of bootstrap files insert the other `envoy_*` values, in which a
 * quote starts JSON.
 */
const envoyJsonIn = (config: ConnectProxyConfig["Config"] | undefined): unknown[] =>
  Object.entries(config ?? {}).filter(([key, value]) =>
    /^envoy.*json/isu.test(key)
      ? (value ?? "") !== ""
      : /^envoy/iu.test(key) && typeof value === "string" && /["\\]|%22|%5c/i.test(value),
  );

function valuesOf<Value>(row: Row<Value>, choices: Choices): readonly Value[] {
  const values =
    "service" in choices
      ? row.service?.(choices.service)
      : "entry" in choices
        ? row.entry?.(choices.entry)
        : row.certificate?.(choices.certificate);
  return (values ?? []).filter((value): value is Value => value !== false);
}

/**
 * Returns a text by which two values can be compared. It ignores what changes on the way to the
 * state store: the order of keys, the type of numbers, and lists of one item.
 */
const keyOf = (value: unknown): string =>
  JSON.stringify(value, (_, given: unknown) => {
    const part: unknown = Array.isArray(given) && given.length === 1 ? given[0] : given;
    if (typeof part === "bigint") return Number(part);
    if (typeof part !== "object" || part === null || Array.isArray(part)) return part;
    return Object.fromEntries(Object.entries(part).toSorted(([a], [b]) => (a < b ? -1 : 1)));
  });

/**
 * Returns the settings of a write that need a permission, by the names of their rows.
 *
 * @param stored the record that the write replaces, and the config entries from which it copies
 *   settings
 */
export function privilegedSettingsOf(
  choices: Choices,
  stored: readonly Choices[] = [],
): readonly (readonly [name: string, needs: AclResource])[] {
  return Object.entries(SETTINGS).flatMap(([name, row]) => {
    const values = valuesOf(row, choices);
    if (values.length === 0) return [];
    const known = new Set(stored.flatMap((one) => valuesOf(row, one)).map(keyOf));
    return values.every((value) => known.has(keyOf(value))) ? [] : [[name, row.needs] as const];
  });
}

/**
 * Checks that the caller has the permissions for all names, kinds and settings that a write has
 * chosen.
 *
 * @param stored as for `privilegedSettingsOf`
 * @throws {RollcallError} `request/forbidden`
 */
export function requireChoices(
  caller: ResolvedToken,
  choices: Choices,
  stored: readonly Choices[] = [],
): void {
  for (const row of Object.values(NAMES)) {
    for (const name of valuesOf(row, choices)) requireAccess(caller, row.needs, name, "write");
  }
  for (const [name, needs] of privilegedSettingsOf(choices, stored)) {
    requireAccessForSetting(caller, needs, name);
  }
}

/**
 * Returns the config entries that agents merge into the registration of a proxy before they write
 * it to the catalog.
 */
export function mergedEntriesOf(
  { Kind, Service, Proxy }: NodeService,
  find: (kind: "proxy-defaults" | "service-defaults", name: string) => ConfigEntry | undefined,
): readonly Choices[] {
  if (Kind === "") return [];
  const name = Kind === "connect-proxy" ? Proxy.DestinationServiceName : Service;
  return [find("proxy-defaults", "global"), find("service-defaults", name)].flatMap((entry) =>
    entry === undefined ? [] : [{ entry }],
  );
}

/**
 * Whether the servers tell peers the addresses of the mesh gateways: as their own, or as those of
 * exported services.
 */
export function announcesGateways(
  find: (kind: "mesh" | "exported-services", name: string) => ConfigEntry | undefined,
): boolean {
  const [mesh, exported] = [find("mesh", "mesh"), find("exported-services", "default")];
  return (
    (mesh !== undefined && "Peering" in mesh && mesh.Peering?.PeerThroughMeshGateways === true) ||
    (exported !== undefined && "Services" in exported && Boolean(exported.Services?.length))
  );
}
