/** For each row of differences.ts that single lines cannot describe: makes both sides equal in that respect, and in no other. */
import { DESTINATIONS } from "./random-entries.ts";
import type { RandomMesh } from "./random-mesh.ts";
import { forEachObject, type Json } from "./xds-client.ts";

/** The normalized resources of one proxy. */
export interface Pair {
  readonly id: string;
  readonly mesh: RandomMesh;
  consul: Json;
  rollcall: Json;
}

const isObject = (value: Json): boolean => typeof value === "object" && value !== null;
const entriesOf = (map: Json): [string, Json][] => Object.entries(map ?? {});

/** Calls `visit` for each object that both sides have at the same path, the outer ones first. */
function forBoth(pair: Pair, visit: (consul: Json, rollcall: Json, path: string) => void): void {
  const walk = (consul: Json, rollcall: Json, path: string): void => {
    if (!isObject(consul) || !isObject(rollcall)) return;
    visit(consul, rollcall, path);
    for (const key of Object.keys(consul)) walk(consul[key], rollcall[key], `${path}/${key}`);
  };
  walk(pair.consul, pair.rollcall, "");
}

function deleteWhere(map: Json, matches: (key: string, value: Json) => unknown): void {
  for (const [key, value] of entriesOf(map)) if (matches(key, value)) delete map[key];
}

/** Deletes entries that the other map lacks. */
const deleteExtra = (map: Json, other: Json, matches: Parameters<typeof deleteWhere>[1]): void =>
  deleteWhere(map, (key, value) => other?.[key] === undefined && matches(key, value));

function deleteFilters(filters: Json, matches: Parameters<typeof deleteWhere>[1]): void {
  if (filters === undefined) return;
  deleteWhere(filters, (key, filter) => key !== "order" && matches(key, filter));
  const rest = entriesOf(filters).filter(([key]) => key !== "order");
  for (const [key] of entriesOf(filters)) delete filters[key];
  for (const [type, filter] of rest) {
    let key = type.replace(/\++$/, "");
    while (key in filters) key += "+";
    filters[key] = filter;
  }
  filters.order = Object.keys(filters).join();
}

const findEntry = ({ mesh }: Pair, kind: string, name: string): Json =>
  mesh.entries.find(({ entry }) => entry.Kind === kind && entry.Name === name)?.entry;
const proxyOf = ({ mesh, id }: Pair): Json => mesh.services.find(({ ID }) => ID === id)?.["Proxy"];
const endpointsOf = (cluster: Json): Json => cluster?.load_assignment?.endpoints ?? {};
const isEmpty = (map: Json): boolean => entriesOf(map).length === 0;
const filterOf = ({ filters }: Json): Json => filters.http_connection_manager ?? filters.tcp_proxy;
const outboundOf = ({ listeners }: Json): Json =>
  entriesOf(listeners).find(([name]) => name.startsWith("outbound_listener"))?.[1];

/** Returns the names of the clusters that a part refers to. */
function clustersIn(part: Json): Set<string> {
  const names = new Set<string>();
  forEachObject(part, (one) => {
    for (const each of [one.cluster, one.cluster_name, ...(one.clusters ?? [])]) {
      if (each) names.add(each.name ?? each);
    }
  });
  return names;
}

/** Returns the clusters that the listeners of a proxy reach. */
function reachedBy(listeners: Json, clusters: Json): Set<string> {
  const names = clustersIn(listeners);
  for (const name of names) {
    for (const member of clustersIn(clusters[name]?.cluster_type)) names.add(member);
  }
  return names;
}

/** Runs a change of the listeners. Deletes the clusters that only one side has, and that only the deleted parts have reached. */
function withClusters({ consul, rollcall }: Pair, change: () => void): void {
  const reached = () =>
    [consul, rollcall].map(({ listeners, clusters }) => reachedBy(listeners, clusters));
  const before = reached();
  change();
  const after = reached();
  for (const [at, [own, other]] of [
    [consul, rollcall],
    [rollcall, consul],
  ].entries()) {
    deleteExtra(
      own.clusters,
      other.clusters,
      (name) => before[at]?.has(name) && !after[at]?.has(name),
    );
  }
}

const clustersOfBoth = ({
  consul,
  rollcall,
}: Pair): [name: string, consul: Json, rollcall: Json][] =>
  entriesOf(consul.clusters)
    .filter(([name]) => name in rollcall.clusters)
    .map(([name, cluster]) => [name, cluster, rollcall.clusters[name]]);
const statisticsOf = (chain: Json): string => filterOf(chain)?.stat_prefix ?? "";
/** Returns the service in the name of a cluster. */
const serviceOf = (name: string): string => /(\w)\.default\./.exec(name)?.[1] ?? "";
const hasProxies = ({ mesh }: Pair, name: string): boolean =>
  mesh.services.some(({ ID }) => ID === name) ||
  mesh.nodes.some(
    ({ Service }: Json) =>
      Service.Proxy?.DestinationServiceName === name ||
      (Service.Connect && Service.Service === name),
  );
/** The fields of a cluster that follow from the settings of an upstream. */
const OF_UPSTREAMS = ["circuit_breakers", "outlier_detection", "typed_extension_protocol_options"];

const FAILURES =
  /RDS is not compatible|cluster name is required|failed to get HTTP connection manager|grpc: panic|provider specified in intention|unexpected splitter destination/;

export function failures(pair: Pair): void {
  if (!FAILURES.test(pair.consul.error ?? "") || pair.rollcall.error) return;
  [pair.consul, pair.rollcall] = [0, 1].map(() => ({ listeners: {}, clusters: {} }));
}

export function callerIdentity({ consul, rollcall }: Pair): void {
  forEachObject([consul.listeners, rollcall.listeners], ({ http_filters }) =>
    deleteFilters(
      http_filters,
      (type, { name }) => type === "header_to_metadata" || name === "caller-identity",
    ),
  );
}

export function hiddenCertificates(pair: Pair): void {
  forBoth(pair, (consul, rollcall) => {
    if (!rollcall.http_filters?.header_mutation || consul.forward_client_cert_details) return;
    delete rollcall.forward_client_cert_details;
    deleteFilters(rollcall.http_filters, (type) => type === "header_mutation");
    for (const { http_filters } of [consul, rollcall]) {
      deleteWhere(http_filters.rbac?.decisions, (client) => client.endsWith("through a gateway"));
    }
  });
}

/** Consul lets an intention from a source to `*` override one from `*` to the service. */
export function precedenceOfWildcards(pair: Pair): void {
  const sourcesOf = (service: string): readonly string[] =>
    (findEntry(pair, "service-intentions", service)?.Sources ?? []).map(
      ({ Name, Peer }: Json) => `${Name}${Peer ? " of the peer" : ""}`,
    );
  forBoth(pair, (consul, rollcall, path) => {
    if (!consul.decisions || !rollcall.decisions) return;
    const own = sourcesOf(serviceOf(path) || pair.id.charAt(0));
    const isOverridden = (client: string): boolean => {
      const source = client.replace(/ (in dc2|through a gateway)$|, which.*/, "").toLowerCase();
      return (
        sourcesOf("*").includes(source) &&
        !own.includes(source) &&
        own.includes(source.replace(/^\w+/, "*"))
      );
    };
    for (const { decisions } of [consul, rollcall]) deleteWhere(decisions, isOverridden);
  });
}

export function caseOfSources(pair: Pair): void {
  forBoth(pair, ({ decisions }, rollcall) => {
    if (decisions?.A && rollcall.decisions) decisions.A = structuredClone(decisions.a);
  });
}

/** Rollcall may only deny more, and not a request with all tokens. */
export function requiredTokens(pair: Pair): void {
  forBoth(pair, (consul, rollcall, path) => {
    if (!consul.decisions || !rollcall.decisions) return;
    const service = /([a-z])\.default\.dc1/.exec(path)?.[1] ?? pair.id.charAt(0);
    const entry = findEntry(pair, "service-intentions", service);
    if (!JSON.stringify(entry ?? {}).includes('"Providers"')) return;
    for (const [client, byToken] of entriesOf(consul.decisions)) {
      for (const [token, signs] of entriesOf(byToken)) {
        if (token === "all tokens" && path.includes("http_filters")) continue;
        const own: string = rollcall.decisions[client][token];
        byToken[token] = signs.replace(/\+/g, (_: string, at: number) => own[at]);
      }
    }
  });
}

/** The fields that the patches of random-settings.ts change. */
const PATCHED =
  `respect_dns_ttl upstream_connection_options circuit_breakers policy per_connection_buffer_limit_bytes
  most_specific_header_mutations_wins`.split(/\s+/);

export function extensions(pair: Pair): void {
  const { consul, rollcall, mesh, id } = pair;
  const deletePatches = (part: Json): void =>
    forEachObject(part, (one) => deleteWhere(one, (field) => PATCHED.includes(field)));
  if (proxyOf(pair).EnvoyExtensions) {
    for (const proxy of [consul, rollcall]) {
      deletePatches(proxy);
      deleteWhere(proxy.clusters, (name) => name.startsWith("local_ext_authz"));
      forEachObject(proxy.listeners, ({ filters, http_filters }) =>
        deleteFilters(filters ?? http_filters, (type) => /^(lua|ext_authz)/.test(type)),
      );
    }
  }
  const ofEntries = mesh.entries
    .filter(({ entry }) => ["global", id.charAt(0)].includes(entry.Name))
    .map(({ entry }) => entry["EnvoyExtensions"]);
  if (!JSON.stringify(ofEntries).includes('"Services"')) return;
  for (const { listeners, clusters } of [consul, rollcall]) {
    for (const [name, one] of entriesOf({ ...listeners, ...clusters })) {
      if (/[\da-f]{8}~|\.external\.|\?peer=|^custom-|^central-/.test(name)) deletePatches(one);
    }
  }
}

export function exposedPaths(pair: Pair): void {
  const { consul, rollcall } = pair;
  for (const [name, listener] of entriesOf(consul.listeners)) {
    const own = rollcall.listeners[name];
    if (!name.startsWith("exposed_path") || own === undefined) continue;
    deleteExtra(own.filter_chains, listener.filter_chains, (key) => /=(127\.0\.9\.|::1)/.test(key));
    if (JSON.stringify(pair.mesh).includes("envoy_local_cluster_json")) {
      deleteExtra(rollcall.clusters, consul.clusters, (cluster) => clustersIn(own).has(cluster));
    }
    deleteExtra(listener, own, (field) => PATCHED.includes(field));
    forEachObject(listener, (one) => deleteFilters(one.http_filters, (type) => /^lua/.test(type)));
    forEachObject(own, (one) => {
      if (
        one.cluster?.startsWith("exposed_cluster_8080") &&
        clustersIn(listener).has("local_app")
      ) {
        delete rollcall.clusters[one.cluster];
        one.cluster = "local_app";
      }
    });
  }
}

export function healthOfGateways(pair: Pair): void {
  for (const [name, cluster, own] of clustersOfBoth(pair)) {
    if (name.includes(".query.")) delete own.common_lb_config;
    const [theirs, ours] = [endpointsOf(cluster), endpointsOf(own)];
    const sni: string = cluster.transport_socket?.typed_config.sni ?? "";
    const isGateway = (address: string): boolean => /:(8443|444)$/.test(address);
    if (/\.external\./.test(name + sni) && isEmpty(ours)) deleteWhere(theirs, isGateway);
    if (!sni.includes(".dc2.")) continue;
    if (isEmpty(ours)) deleteWhere(theirs, (_, { health_status }) => health_status);
    for (const [address, endpoint] of entriesOf(ours)) {
      if (isGateway(address)) delete endpoint.health_status;
    }
  }
}

/** The host that Consul uses must be among those of Rollcall, if it is healthy. */
export function hostNames(pair: Pair): void {
  if (pair.id === "terminating-gateway") return;
  for (const [, cluster, own] of clustersOfBoth(pair)) {
    const [[host = "", { health_status = "" } = {}] = []] = entriesOf(endpointsOf(cluster));
    if (own.type !== "STRICT_DNS" || !/^(host-|$)/.test(host)) continue;
    if (host !== "" && health_status === "" && !endpointsOf(own)[host]) continue;
    for (const one of [cluster, own]) {
      deleteWhere(one, (field) => /^(type|dns_|eds_cluster_config|load_assignment)/.test(field));
    }
  }
}

export function dialedAddresses(pair: Pair): void {
  const { consul, rollcall } = pair;
  const [theirs, ours] = [outboundOf(consul), outboundOf(rollcall)];
  if (ours === undefined) return;
  const withListener = Object.keys(rollcall.listeners).flatMap((name) => {
    const [, service, peer] = /^(?:custom-|central-)?(\w)(\?peer=\w+)?:/.exec(name) ?? [];
    const [local, ofPeer] = [`upstream.${service}.`, `upstream_peered.${service}.`];
    // The name of a custom listener does not tell its peer.
    return /^\w+-\w:/.test(name) ? [local, ofPeer] : peer ? ofPeer : local;
  });
  const omitted = [pair.id.charAt(0), ...DESTINATIONS]
    .map((name) => `upstream.${name}.`)
    .concat(withListener);
  for (const [name, cluster, own] of clustersOfBoth(pair)) {
    if (!name.startsWith("passthrough~")) continue;
    // With a listener, the upstream can have a timeout of its own.
    if (
      Object.keys(rollcall.listeners).some(
        (one) => one.startsWith(serviceOf(name)) && /^\w\W/.test(one),
      )
    )
      for (const one of [cluster, own]) delete one.connect_timeout;
  }
  const isDirect = (chain: Json): boolean => filterOf(chain)?.cluster?.startsWith("passthrough~");
  const hasChain = (chain: Json): boolean =>
    pair.mesh.entries.some(
      ({ entry }) =>
        /resolver|splitter|router/.test(entry.Kind) &&
        new RegExp(`"(Name|Service)":"${statisticsOf(chain).split(".")[1]}"`).test(
          JSON.stringify(entry),
        ),
    );
  withClusters(pair, () => {
    for (const chains of [theirs?.filter_chains, ours.filter_chains]) {
      deleteWhere(chains, (_, chain) => isDirect(chain) && hasChain(chain));
    }
    deleteExtra(
      ours.filter_chains,
      theirs?.filter_chains,
      (key, chain) =>
        key.endsWith("=127.0.0.1") || omitted.some((one) => statisticsOf(chain).startsWith(one)),
    );
    if (theirs === undefined && isEmpty(ours.filter_chains)) delete rollcall.listeners[ours.name];
    // The addresses of peers, of terminating gateways and of the other datacenter.
    deleteExtra(theirs?.filter_chains, ours.filter_chains, (key, chain) =>
      isDirect(chain)
        ? /=(127\.0\.8\.\d|10\.\d\.0\.[5-9]\d)\+*$/.test(key)
        : /=10\.4\.0\.([5-9]\d|1\d\d)\+*$/.test(key) ||
          statisticsOf(chain).startsWith("upstream.*."),
    );
  });
}

export function destinationPorts(pair: Pair): void {
  const { consul, rollcall } = pair;
  const [theirs, ours] = [outboundOf(consul), outboundOf(rollcall)];
  if (theirs === undefined || ours === undefined) return;
  const chains = ours.filter_chains;
  const inheritsProtocol = (name: string): boolean => {
    const entry = findEntry(pair, "service-defaults", name);
    return entry && !entry.Protocol && findEntry(pair, "proxy-defaults", "global").Config.protocol;
  };
  if (DESTINATIONS.some(inheritsProtocol)) {
    for (const one of [theirs, ours]) {
      deleteWhere(one.filter_chains, (key) => /^port=\d/.test(key));
      deleteFilters(one.listener_filters, (type) => type === "tls_inspector");
    }
  }
  deleteWhere(
    chains,
    (key, chain) => /^port=\d/.test(key) && !filterOf(chain)?.stat_prefix.includes(".destination."),
  );
  for (const [key, chain] of entriesOf(chains)) {
    const [, port, address] = /^(port=\d+)(?: prefix_ranges=(.+))?$/.exec(key) ?? [];
    const hosts = chain.filters.http_connection_manager?.route_config.virtual_hosts;
    if (port === undefined || hosts === undefined) continue;
    const { "*": any } = hosts;
    deleteWhere(hosts, (host) => /\*|example:\d+$/.test(host));
    if (address === undefined) continue;
    delete chains[key];
    filterOf((chains[port] ??= chain)).route_config.virtual_hosts[address] = any;
  }
  deleteFilters(theirs.listener_filters, (type) => type === "http_inspector");
  delete ours.listener_filters.tls_inspector?.filter_disabled;
  delete ours.continue_on_listener_filters_timeout;
}

export function terminatingNames(pair: Pair): void {
  for (const [name, cluster, own] of clustersOfBoth(pair)) {
    const isGateway = (address: string): boolean => /^127\.0\.8\.\d:8443/.test(address);
    const resolver = findEntry(pair, "service-resolver", /(\w)\.default\./.exec(name)?.[1] ?? "");
    if (resolver?.Subsets) deleteExtra(endpointsOf(own), endpointsOf(cluster), isGateway);
  }
  if (pair.id !== "terminating-gateway") return;
  forBoth(pair, (consul, rollcall) => {
    if (consul.trusted_ca && rollcall.custom_validator_config) {
      delete consul.trusted_ca;
      delete rollcall.custom_validator_config;
    }
    if (consul.decisions && findEntry(pair, "exported-services", "default")) {
      for (const one of [consul, rollcall])
        deleteWhere(one.decisions, (name) => /^. of the peer$/.test(name));
    }
    const [theirs, ours] = [consul.filter_chains, rollcall.filter_chains];
    if (theirs === undefined) return;
    for (const chains of [theirs, ours]) delete chains["port=any"];
    deleteWhere(ours, (key) => key.includes(".external."));
    const external = "port=any server_names=outside.example";
    if (ours[external])
      ours[`port=any server_names=${[...clustersIn(ours[external])][0]}`] = ours[external];
    delete ours[external];
  });
}

export function ignoredSettings(pair: Pair): void {
  const ofUpstreams = JSON.stringify(proxyOf(pair).Upstreams ?? proxyOf(pair).upstreams ?? []);
  for (const [, cluster, own] of clustersOfBoth(pair)) {
    if (!findEntry(pair, "service-defaults", pair.id.replace("-sidecar-proxy", ""))?.UpstreamConfig)
      break;
    if (ofUpstreams.includes('"passive_health_check"')) {
      deleteExtra(own.outlier_detection, cluster.outlier_detection, () => true);
    }
    if (ofUpstreams.includes('"limits"')) {
      if (cluster.circuit_breakers === undefined) delete own.circuit_breakers;
      deleteExtra(
        own.circuit_breakers?.thresholds[0],
        cluster.circuit_breakers?.thresholds[0],
        () => true,
      );
    }
  }
  if (pair.id !== "ingress-gateway") return;
  for (const [, { filter_chains: chains }] of entriesOf(pair.consul.listeners)) {
    for (const [key, chain] of entriesOf(chains).filter(([name]) => name.endsWith(":8080"))) {
      delete chains[key];
      chains[key.replace(":8080", "")] = chain;
    }
  }
}

/** Returns a route for each weighted cluster. `share` is the percentage of the requests for it and for those before it. */
function withoutWeights({ route, ...rest }: Json): readonly Json[] {
  const { weighted_clusters, prefix_rewrite: _, ...action } = route;
  if (weighted_clusters === undefined) return [{ route, ...rest, share: 100 }];
  let reached = 0;
  return weighted_clusters.clusters
    .filter(({ weight }: Json) => weight > 0)
    .map(({ name, weight, ...headers }: Json) => {
      const merged = entriesOf(headers).map(([field, value]) => [
        field,
        Array.isArray(value) ? [...(rest[field] ?? []), ...value] : { ...rest[field], ...value },
      ]);
      const share = Math.round((reached += weight) / 100);
      return {
        ...rest,
        ...Object.fromEntries(merged),
        route: { ...action, cluster: name },
        share,
        isSplit: true,
      };
    });
}

export function apiRules(pair: Pair): void {
  if (pair.id !== "api-gateway") return;
  forBoth(pair, (consul, rollcall, path) => {
    if (
      path.endsWith("/port=any/transport_socket/typed_config/common_tls_context") &&
      consul.validation_context
    ) {
      if (rollcall.tls_certificates?.length !== 2) return;
      delete consul.validation_context;
      rollcall.tls_certificates.pop();
    }
    if (!consul.routes || !rollcall.routes) return;
    consul.routes = consul.routes.flatMap(withoutWeights);
    for (const [at, own] of rollcall.routes.entries()) {
      own.share = Math.round((own.match.runtime_fraction?.default_value.numerator ?? 1e6) / 1e4);
      delete own.match.runtime_fraction;
      const theirs = consul.routes[at] ?? {};
      if (theirs.isSplit) {
        delete theirs.isSplit;
        delete own.route.prefix_rewrite;
        for (const { route } of [theirs, own]) delete route.hash_policy;
        own.request_headers_to_remove?.sort();
        theirs.request_headers_to_remove?.sort();
      }
      const service = /(\w)\.default\./.exec(theirs.route?.cluster ?? "")?.[1] ?? "";
      if (findEntry(pair, "service-resolver", service) && own.route)
        theirs.route = {
          ...theirs.route,
          cluster: own.route.cluster,
          hash_policy: own.route.hash_policy,
        };
    }
  });
}

export function sharedClusters(pair: Pair): void {
  const { consul, rollcall } = pair;
  const users = new Map<string, Set<string>>();
  for (const [listener, { filter_chains }] of entriesOf(rollcall.listeners)) {
    for (const [, chain] of entriesOf(filter_chains)) {
      for (const name of reachedBy(chain, rollcall.clusters)) {
        const user = pair.id.endsWith("-proxy") ? `${listener} ${statisticsOf(chain)}` : "";
        users.set(name, (users.get(name) ?? new Set()).add(user));
      }
    }
  }
  // Several services of an ingress gateway can lead to one cluster.
  const isShared = (name: string): boolean =>
    (users.get(name)?.size ?? 0) > 1 ||
    pair.mesh.entries.some(
      ({ entry }) =>
        /resolver|splitter|router/.test(entry.Kind) &&
        entry.Name !== serviceOf(name) &&
        JSON.stringify(entry).includes(`"Service":"${serviceOf(name)}"`),
    );
  for (const [name, cluster, own] of clustersOfBoth(pair)) {
    if (/^(custom|central)-/.test(name) && isEmpty(endpointsOf(cluster)))
      own.load_assignment = cluster.load_assignment;
    if (!isShared(name)) continue;
    for (const one of [cluster, own]) deleteWhere(one, (field) => OF_UPSTREAMS.includes(field));
  }
  const peersOf = ({ clusters }: Json): string =>
    entriesOf(clusters)
      .filter(([, one]) => one.transport_socket?.typed_config.sni?.includes(".external."))
      .map(([name]) => name)
      .toSorted()
      .join();
  const hasPeerTarget = pair.mesh.entries.some(
    ({ entry }) => entry.Kind === "service-resolver" && JSON.stringify(entry).includes('"Peer"'),
  );
  const lacksPeer = entriesOf(rollcall.clusters).some(([, one]) =>
    JSON.stringify(one).includes("/dc//"),
  );
  if (!hasPeerTarget || (peersOf(consul) === peersOf(rollcall) && !lacksPeer)) return;
  for (const { clusters, listeners } of [consul, rollcall]) {
    deleteWhere(
      clusters,
      (name, one) => /^failover-target|\.external\./.test(name) || one.cluster_type,
    );
    deleteWhere(listeners, (name) => name.includes("?peer="));
    deleteWhere(outboundOf({ listeners })?.filter_chains, (key) => key.endsWith("-in-far"));
  }
}

export function emptyParts(pair: Pair): void {
  const { consul, rollcall, id, mesh } = pair;
  const registered = [
    ...mesh.nodes.map((node: Json) => node.Service.Service),
    ...mesh.services.map(({ Name }) => Name),
  ];
  const isMissing = (name: string): boolean => !registered.includes(serviceOf(name));
  const leadsNowhere = (part: Json, { clusters }: Json): boolean =>
    [...reachedBy(part, clusters)]
      .filter((name) => !name.startsWith("jwks_"))
      .every((name) => isEmpty(endpointsOf(clusters[name])));
  withClusters(pair, () => {
    if (id.endsWith("-gateway")) {
      deleteExtra(rollcall.listeners, consul.listeners, (_, one) => clustersIn(one).size === 0);
    }
    forBoth(pair, (one, own) =>
      deleteExtra(one.virtual_hosts, own.virtual_hosts, (host) => /^[yz]\.ingress/.test(host)),
    );
    forBoth(pair, ({ filter_chains: theirs }, { filter_chains: ours }) => {
      if (theirs === undefined) return;
      if (id === "mesh-gateway")
        deleteExtra(
          ours,
          theirs,
          (key) => key.includes(".external.") && !hasProxies(pair, serviceOf(key)),
        );
      if (id === "terminating-gateway")
        deleteExtra(ours, theirs, (_, one) => leadsNowhere(one, rollcall));
      deleteExtra(
        theirs,
        ours,
        (key) => /=ip-of-\w$/.test(key) && !hasProxies(pair, key.slice(-1)),
      );
    });
  });
  if (id !== "mesh-gateway") return;
  deleteExtra(
    consul.clusters,
    rollcall.clusters,
    (name, one) =>
      isMissing(name) &&
      Object.keys(endpointsOf(one)).every((address) => address.startsWith("127.0.8.")),
  );
  deleteExtra(rollcall.clusters, consul.clusters, (name) =>
    /^server\.dc1\.consul$|\.external\./.test(name),
  );
}
