/** Reads the configuration and the state of an Envoy from its admin interface. */
import { splitHostPort, type Query } from "../../encoding/go/index.ts";
import {
  bool,
  int,
  jsonDecoder,
  list,
  struct,
  text,
  time,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import { ApiClient } from "../api/api-client.ts";
import { parseApiAddress } from "../api/api-config.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { flag, type CommandFlag } from "../base/flags.ts";

/**
 * The flags of the commands that read Envoy's admin interface. As in Consul, they include the flags
 * for the agent, although these commands connect only to Envoy.
 */
export const adminFlags: readonly CommandFlag[] = [
  ...[...clientFlags, ...serverFlags].map((one) => ({ ...one, help: "Has no effect." })),
  flag(
    "text",
    "envoy-admin-endpoint",
    "Address of Envoy's admin interface. Environment: ENVOY_ADMIN_ENDPOINT. Default: localhost:19000.",
  ),
];

const Named = struct("Named", { name: text() });
const Routes = struct("RouteConfiguration", {
  name: text(),
  virtual_hosts: list(
    struct("VirtualHost", {
      routes: list(
        struct("Route", {
          route: struct("RouteAction", {
            cluster: text(),
            weighted_clusters: struct("WeightedCluster", { clusters: list(Named) }),
          }),
        }),
      ),
    }),
  ),
});
const Filter = struct("Filter", {
  typed_config: struct("FilterConfig", {
    "@type": text(),
    cluster: text(),
    rds: struct("Rds", { route_config_name: text() }),
    route_config: Routes,
  }),
});
const FilterChain = struct("FilterChain", {
  filter_chain_match: struct("FilterChainMatch", {
    prefix_ranges: list(struct("CidrRange", { address_prefix: text() })),
  }),
  filters: list(Filter),
});
const Listener = struct("DynamicListener", {
  name: text(),
  active_state: struct("ListenerState", {
    listener: struct("Listener", { filter_chains: list(FilterChain) }),
  }),
});
const Cluster = struct("Cluster", {
  name: text(),
  cluster_type: struct("CustomClusterType", {
    typed_config: struct("AggregateClusterConfig", { clusters: list(text()) }),
  }),
});
const ConfigDump = struct("ConfigDump", {
  configs: list(
    struct("Config", {
      dynamic_listeners: list(Listener),
      dynamic_active_clusters: list(struct("DynamicCluster", { cluster: Cluster })),
      dynamic_route_configs: list(struct("DynamicRouteConfig", { route_config: Routes })),
    }),
  ),
});

const HostStatus = struct("HostStatus", {
  health_status: struct("Health", { eds_health_status: text(), failed_outlier_check: bool() }),
});
const Clusters = struct("Clusters", {
  cluster_statuses: list(
    struct("ClusterStatus", { name: text(), host_statuses: list(HostStatus) }),
  ),
});
const Details = list(struct("CertificateDetails", { expiration_time: time() }));
const Certificates = struct("Certificates", {
  certificates: list(struct("Certificate", { ca_cert: Details, cert_chain: Details })),
});
export type Certificate = NonNullable<Static<typeof Certificates>["certificates"]>[number];
const Stats = struct("Stats", { stats: list(struct("SimpleMetric", { value: int() })) });

/** The filters for the connections of a listener to some addresses. */
export interface Chain {
  /** The listener's name without its address, such as `db` or `outbound_listener`. */
  readonly listener: string;
  /** The destination addresses that the filter chain matches. Empty means all addresses. */
  readonly addresses: readonly string[];
  readonly isHttp: boolean;
  /** Name of the routes that Envoy receives separately; "" if the listener contains the routes. */
  readonly routeName: string;
  /** The clusters to which the chain leads. Undefined if Envoy lacks its routes. */
  readonly clusters: readonly string[] | undefined;
}
export interface EnvoyConfig {
  readonly listeners: readonly string[];
  readonly chains: readonly Chain[];
  /** For each cluster, the clusters that it fails over between; empty for a plain cluster. */
  readonly clusters: ReadonlyMap<string, readonly string[]>;
}

const JSON_FORMAT = [["format", "json"]] as const;

/**
 * A client of Envoy's admin interface. Its methods throw a RollcallError if Envoy does not respond
 * as expected.
 */
export class EnvoyAdmin implements Disposable {
  readonly #client: ApiClient;

  /** @throws {Failure} if the address is invalid */
  constructor({ flags, platform }: CommandContext) {
    const address =
      flags.text("envoy-admin-endpoint") ||
      platform.host.env("ENVOY_ADMIN_ENDPOINT") ||
      "localhost:19000";
    const parsed = splitHostPort(address);
    if (typeof parsed === "string") throw new Failure(`Invalid Envoy Admin endpoint: ${parsed}`);
    const target = parseApiAddress(address.replace(/^localhost:/, "127.0.0.1:"), {
      ssl: false,
      tls: {},
    });
    const config = { ...target, certificates: {}, headers: {}, query: [], stale: false };
    this.#client = new ApiClient(config, platform);
  }

  async readConfig(): Promise<EnvoyConfig> {
    const configs = (await this.#get("/config_dump", ConfigDump)).configs ?? [];
    const listeners = configs.flatMap((config) => config.dynamic_listeners ?? []);
    const clusters = configs.flatMap((config) => config.dynamic_active_clusters ?? []);
    const routes = configs
      .flatMap((config) => config.dynamic_route_configs ?? [])
      .map(({ route_config }) => route_config);
    return {
      listeners: listeners.map(idOf),
      chains: listeners.flatMap((listener) =>
        (listener.active_state.listener.filter_chains ?? []).map((chain) =>
          toChain(idOf(listener), chain, routes),
        ),
      ),
      clusters: new Map(
        clusters.map(({ cluster }) => [
          cluster.name,
          cluster.cluster_type.typed_config.clusters ?? [],
        ]),
      ),
    };
  }

  /** Returns the names of the clusters that have a healthy endpoint. */
  async readHealthyClusters(): Promise<ReadonlySet<string>> {
    const { cluster_statuses } = await this.#get("/clusters", Clusters, JSON_FORMAT);
    const isHealthy = ({ health_status }: Static<typeof HostStatus>): boolean =>
      health_status.eds_health_status === "HEALTHY" && !health_status.failed_outlier_check;
    const healthy = (cluster_statuses ?? []).filter((one) => one.host_statuses?.some(isHealthy));
    return new Set(healthy.map(({ name }) => name));
  }

  async readCertificates(): Promise<readonly Certificate[]> {
    return (await this.#get("/certs", Certificates, JSON_FORMAT)).certificates ?? [];
  }

  /** Returns the sum of all counters whose names contain `filter`. */
  async sumCounters(filter: string): Promise<number> {
    const query: Query = [...JSON_FORMAT, ["filter", filter], ["type", "Counters"]];
    const { stats } = await this.#get("/stats", Stats, query);
    return (stats ?? []).reduce((sum, { value }) => sum + value, 0);
  }

  [Symbol.dispose](): void {
    this.#client[Symbol.dispose]();
  }

  async #get<T extends TSchema>(path: string, schema: T, query: Query = []): Promise<Static<T>> {
    const response = await this.#client.send({ method: "GET", path, query });
    return jsonDecoder(schema, { unknown: "ignore" })(response.text());
  }
}

const idOf = ({ name }: Static<typeof Listener>): string => name.split(":")[0] ?? "";

function toChain(
  listener: string,
  { filter_chain_match, filters }: Static<typeof FilterChain>,
  routes: readonly Static<typeof Routes>[],
): Chain {
  const addresses = (filter_chain_match.prefix_ranges ?? []).map((one) => one.address_prefix);
  // The last filter forwards the connection.
  const config = filters?.at(-1)?.typed_config;
  if (config?.["@type"].endsWith(".HttpConnectionManager") !== true) {
    const clusters = config === undefined || config.cluster === "" ? [] : [config.cluster];
    return { listener, addresses, isHttp: false, routeName: "", clusters };
  }
  const routeName = config.rds.route_config_name;
  const own =
    routeName === "" ? config.route_config : routes.find(({ name }) => name === routeName);
  return { listener, addresses, isHttp: true, routeName, clusters: own && clustersOf(own) };
}

function clustersOf({ virtual_hosts }: Static<typeof Routes>): readonly string[] {
  const names = (virtual_hosts ?? [])
    .flatMap(({ routes }) => routes ?? [])
    .flatMap(({ route }) => [
      route.cluster,
      ...(route.weighted_clusters.clusters ?? []).map(({ name }) => name),
    ]);
  return [...new Set(names)].filter((name) => name !== "");
}
