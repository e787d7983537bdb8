/**
 * For the rows of differences.ts about upstreams and routes: each function makes both sides equal
 * in the respect of its row.
 */
import { DESTINATIONS } from "./random-entries.ts";
import {
  clustersIn,
  clustersOfBoth,
  deleteExtra,
  deleteFilters,
  deleteWhere,
  endpointsOf,
  entriesOf,
  filterOf,
  findEntry,
  forBoth,
  hasProxies,
  isEmpty,
  outboundOf,
  proxyOf,
  reachedBy,
  serviceOf,
  statisticsOf,
  withClusters,
  type Pair,
} from "./resource-pair.ts";
import { forEachObject, type Json } from "./xds-client.ts";

/** The fields of a cluster that follow from the settings of an upstream. */
const OF_UPSTREAMS = ["circuit_breakers", "outlier_detection", "typed_extension_protocol_options"];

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
  if (pair.id === "terminating-gateway") return hostsOfDefaultSubsets(pair);
  for (const [, cluster, own] of clustersOfBoth(pair)) {
    const [host, { health_status = "" }] = entriesOf(endpointsOf(cluster))[0] ?? ["", {}];
    if (own.type !== "STRICT_DNS" || !/^(host-|$)/.test(host)) continue;
    if (host !== "" && health_status === "" && !endpointsOf(own)[host]) continue;
    for (const one of [cluster, own]) deleteDiscovery(one);
  }
}

const deleteDiscovery = (cluster: Json): void =>
  deleteWhere(cluster, (field) => /^(type$|dns_|eds_cluster_config|load_assignment)/.test(field));

function hostsOfDefaultSubsets(pair: Pair): void {
  for (const [name, cluster, own] of clustersOfBoth(pair)) {
    const resolver = findEntry(pair, "service-resolver", name.split(".")[0] ?? "");
    if (!resolver?.DefaultSubset || !cluster.type?.endsWith("_DNS")) continue;
    for (const one of [cluster, own]) deleteDiscovery(one);
  }
}

/**
 * With a redirect, Consul dials the instances of the target directly, with the timeout of the
 * redirecting upstream.
 */
const isInRedirect = ({ mesh }: Pair, service: string): boolean =>
  mesh.entries.some(
    ({ entry }: Json) => entry.Redirect && [entry.Name, entry.Redirect.Service].includes(service),
  );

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
    // With subsets or a listener, the upstream can have a timeout of its own. Consul reaches the
    // own service only through others.
    if (
      serviceOf(name) === pair.id.charAt(0) ||
      isInRedirect(pair, serviceOf(name)) ||
      findEntry(pair, "service-resolver", serviceOf(name))?.Subsets ||
      Object.keys(rollcall.listeners).some(
        (one) => one.startsWith(serviceOf(name)) && /^\w\W/.test(one),
      )
    ) {
      for (const one of [cluster, own]) delete one.connect_timeout;
    }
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

/** For a target in a peer, Consul follows only the gateway mode of the upstream. */
function localGatewaysOfTargets(pair: Pair): void {
  const gateways = pair.mesh.nodes
    .filter(({ Service }: Json) => Service.Kind === "mesh-gateway")
    .map(({ Service, Address }: Json) => Service.Address || Address)
    .concat("127.0.8.1");
  for (const [, cluster, own] of clustersOfBoth(pair)) {
    const [, service = ""] =
      /^(\w)\..*\.external\./.exec(own.transport_socket?.typed_config.sni) ?? [];
    if (findEntry(pair, "service-defaults", service)?.MeshGateway?.Mode !== "local") continue;
    const isLocal = (one: Json): boolean =>
      Object.keys(endpointsOf(one)).every((address) => gateways.includes(address.split(":")[0]));
    if (isLocal(own) && (isEmpty(endpointsOf(cluster)) || !isLocal(cluster))) {
      own.load_assignment = cluster.load_assignment;
    }
  }
}

export function ignoredSettings(pair: Pair): void {
  localGatewaysOfTargets(pair);
  const ofUpstreams = JSON.stringify(proxyOf(pair).Upstreams ?? proxyOf(pair).upstreams ?? []);
  for (const [, cluster, own] of clustersOfBoth(pair)) {
    if (
      !findEntry(pair, "service-defaults", pair.id.replace("-sidecar-proxy", ""))?.UpstreamConfig
    ) {
      break;
    }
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
  // Consul writes a fixed route into the listener if only the key `Protocol` of the upstream
  // selects HTTP.
  if (ofUpstreams.includes('"Protocol"')) {
    forBoth(pair, (consul, rollcall) => {
      if (consul.rds || !rollcall.rds) return;
      forEachObject(rollcall.route_config, (one) => delete one.hash_policy);
    });
  }
  if (pair.id !== "ingress-gateway") return;
  for (const [, { filter_chains: chains }] of entriesOf(pair.consul.listeners)) {
    for (const [key, chain] of entriesOf(chains).filter(([name]) => name.endsWith(":8080"))) {
      delete chains[key];
      chains[key.replace(":8080", "")] = chain;
    }
  }
}

/** Whether a route belongs to a rule with several services. Each rule has its own path. */
function hasSeveralServices({ mesh }: Pair, { match }: Json): boolean {
  const path = match.path ?? match.prefix ?? match.safe_regex.regex;
  return mesh.entries
    .flatMap(({ entry }: Json) => entry.Rules ?? [])
    .some(({ Matches, Services }) => Matches[0].Path.Value === path && Services.length > 1);
}

/** Returns the headers that remain if Envoy adds those of a cluster, and then applies its route. */
function addedInTurn(field: string, ofCluster: Json, route: Json): Json {
  const removed = route[field.replace(/add$/, "remove")] ?? [];
  const added: Json = Object.fromEntries(
    entriesOf(ofCluster).filter(([name]) => !removed.includes(name)),
  );
  for (const [name, option] of entriesOf(route[field])) {
    added[name in added && !option.append_action ? `${name}+` : name] = option;
  }
  return added;
}

/**
 * Returns a route for each weighted cluster. `share` is the percentage of the requests for it and
 * for those before it.
 */
function withoutWeights(pair: Pair, { route, ...rest }: Json): readonly Json[] {
  const { weighted_clusters, prefix_rewrite: _, ...action } = route;
  if (weighted_clusters === undefined) return [{ route, ...rest, share: 100 }];
  let reached = 0;
  return weighted_clusters.clusters
    .filter(({ weight }: Json) => weight > 0)
    .map(({ name, weight, ...headers }: Json) => {
      const merged = entriesOf(headers).map(([field, value]) => {
        if (Array.isArray(value)) return [field, [...(rest[field] ?? []), ...value]];
        if (hasSeveralServices(pair, rest)) return [field, { ...rest[field], ...value }];
        return [field, addedInTurn(field, value, rest)];
      });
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
    consul.routes = consul.routes.flatMap((route: Json) => withoutWeights(pair, route));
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
      if (findEntry(pair, "service-resolver", service) && own.route) {
        theirs.route = {
          ...theirs.route,
          cluster: own.route.cluster,
          hash_policy: own.route.hash_policy,
        };
      }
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
  // In a transparent proxy, a service that is redirected to another datacenter shares its cluster
  // with an upstream there.
  const isRedirectedTo = (name: string): boolean => {
    const { Datacenter } = findEntry(pair, "service-resolver", serviceOf(name))?.Redirect ?? {};
    // A registration can spell its field names in several ways.
    const upstream = new RegExp(`"${serviceOf(name)}","datacenter":"${Datacenter}"`, "i");
    const proxy = JSON.stringify(proxyOf(pair) ?? {});
    const isTransparent = `${proxy}${JSON.stringify(pair.mesh.entries)}`.includes(':"transparent"');
    return isTransparent && name.includes(`.${Datacenter}.`) && upstream.test(proxy);
  };
  // Several services of an ingress gateway can lead to one cluster.
  const isShared = (name: string): boolean =>
    (users.get(name)?.size ?? 0) > 1 ||
    isRedirectedTo(name) ||
    pair.mesh.entries.some(
      ({ entry }) =>
        /resolver|splitter|router/.test(entry.Kind) &&
        entry.Name !== serviceOf(name) &&
        JSON.stringify(entry).includes(`"Service":"${serviceOf(name)}"`),
    );
  for (const [name, cluster, own] of clustersOfBoth(pair)) {
    if (/^(custom|central)-/.test(name) && isEmpty(endpointsOf(cluster))) {
      own.load_assignment = cluster.load_assignment;
    }
    if (!isShared(name)) continue;
    // An upstream in a peer has no load balancer, and a resolver that redirects to it can have one.
    const isOfResolver = (field: string): boolean =>
      name.includes(".external.") && /^(lb_policy|ring_hash_|least_request_)/.test(field);
    for (const one of [cluster, own]) {
      deleteWhere(one, (field) => OF_UPSTREAMS.includes(field) || isOfResolver(field));
    }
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
      if (id === "mesh-gateway") {
        deleteExtra(
          ours,
          theirs,
          (key) =>
            key.includes(".external.") && (isMissing(key) || !hasProxies(pair, serviceOf(key))),
        );
      }
      if (id === "terminating-gateway") {
        deleteExtra(ours, theirs, (_, one) => leadsNowhere(one, rollcall));
      }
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
  const hasOnlyProxies = (name: string): boolean =>
    isMissing(name) && hasProxies(pair, serviceOf(name));
  deleteExtra(
    rollcall.clusters,
    consul.clusters,
    (name) => /^server\.dc1\.consul$|\.external\./.test(name) || hasOnlyProxies(name),
  );
}
