/** All resources of a proxy, encoded. */
import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { LimitError, LIMITS } from "../../limits/index.ts";
import { oncePer } from "../../model/index.ts";
import { isHttpLike } from "../discovery-chain/index.ts";
import { authorizationConfig } from "./authorization.ts";
import { localCluster, upstreamClusters } from "./clusters.ts";
import type { Resource, Resources, ResourceSet, ResourceType } from "./delta-stream.ts";
import { encodeInSteps, hashInSteps, type Steps } from "./encode-in-steps.ts";
import { upstreamEndpoints } from "./endpoints.ts";
import { authorizersOf } from "./envoy-extensions.ts";
import { exposedPaths } from "./exposed-paths.ts";
import { publicListener, upstreamListener, upstreamName } from "./listeners.ts";
import type { ResourceMessages, TypedMessage } from "./messages.ts";
import { outboundResources } from "./outbound-listener.ts";
import { textIn } from "./proxy-settings.ts";
import { allUpstreams, type ProxySnapshot, type UpstreamSnapshot } from "./proxy-snapshot.ts";
import { routeConfiguration, virtualHost } from "./routes.ts";
import { secretsOf } from "./tls-sockets.ts";

export type Translate = (proxy: ProxySnapshot) => ResourceMessages;

/** The first cluster and the first listener are those of inbound traffic. */
export function sidecarResources(proxy: ProxySnapshot): ResourceMessages {
  const { dialed } = proxy;
  const upstreams = allUpstreams(proxy);
  // The upstreams of a transparent proxy need no address of their own.
  const hasListener = ({ upstream }: UpstreamSnapshot): boolean =>
    dialed === undefined || upstream.LocalBindPort > 0 || upstream.LocalBindSocketPath !== "";
  requireFewCustomValues(proxy, upstreams);
  const exposed = exposedPaths(proxy);
  const outbound = outboundResources(proxy);
  return {
    cluster: [
      localCluster(proxy),
      ...exposed.clusters,
      ...outbound.clusters,
      ...upstreams.flatMap((one) => upstreamClusters(proxy, one)),
    ],
    endpoints: [
      ...outbound.endpoints,
      ...upstreams.flatMap((one) => upstreamEndpoints(proxy, one)),
    ],
    secret: secretsOf(proxy),
    extension: authorizationConfigs(proxy),
    listener: [
      publicListener(proxy),
      ...exposed.listeners,
      ...outbound.listeners,
      ...upstreams.filter(hasListener).map((one) => upstreamListener(proxy, one)),
    ],
    routes: upstreams
      .filter(({ chain }) => isHttpLike(chain.Protocol))
      .map((one) => {
        const name = upstreamName(one.upstream);
        return routeConfiguration(name, [virtualHost(name, one)]);
      }),
  };
}

/** Listeners use one of them, depending on their protocol. */
const authorizationConfigs = (proxy: ProxySnapshot): readonly TypedMessage[] => [
  authorizationConfig("http", proxy),
  authorizationConfig("tcp", proxy),
];

const countValues = (json: string): number => json.match(/[,[{]/g)?.length ?? 0;

function requireFewCustomValues(
  { service }: ProxySnapshot,
  upstreams: readonly UpstreamSnapshot[],
): void {
  const limit = LIMITS.envoy_json_values.value;
  let count = countValues(textIn(service.Proxy.Config, "envoy_listener_tracing_json"));
  for (const { Config } of [service.Proxy, ...upstreams.map(({ upstream }) => upstream)]) {
    for (const name of ["cluster", "listener", "local_cluster", "public_listener"]) {
      count += countValues(textIn(Config, `envoy_${name}_json`));
    }
    if (count <= limit) continue;
    const text = `the custom messages have more than ${limit} values together`;
    throw new LimitError("envoy_json_values", text);
  }
}

/** Removes the settings that contain messages of Envoy. */
export function withoutCustomMessages(proxy: ProxySnapshot): ProxySnapshot {
  const { service, upstreams, dialed, ingress } = proxy;
  const Proxy = { ...service.Proxy, Config: withoutJson(service.Proxy.Config) };
  // The lists share their upstreams, which must stay identical.
  const strip = oncePer((one: UpstreamSnapshot) => ({
    ...one,
    upstream: { ...one.upstream, Config: withoutJson(one.upstream.Config) },
  }));
  const stripIn = <T extends { readonly upstream: UpstreamSnapshot }>(one: T): T => ({
    ...one,
    upstream: strip(one.upstream),
  });
  return {
    ...proxy,
    service: { ...service, Proxy },
    upstreams: upstreams.map(strip),
    ...(dialed && { dialed: dialed.map(stripIn) }),
    ...(ingress && {
      ingress: ingress.map((one) => ({ ...one, services: one.services.map(stripIn) })),
    }),
  };
}

const withoutJson = (config: ProxySnapshot["service"]["Proxy"]["Config"]): typeof config =>
  Object.fromEntries(Object.entries(config ?? {}).filter(([key]) => !key.endsWith("_json")));

/** @throws {RollcallError} `request/refused` if a setting contains an invalid message */
export function* encodeResources(messages: ResourceMessages): Steps<ResourceSet> {
  const resources: Partial<Record<ResourceType, Resources>> = {};
  for (const type of Object.keys(messages) as readonly ResourceType[]) {
    resources[type] = yield* encodeAll(type, messages[type], []);
  }
  return resources as ResourceSet;
}

/**
 * Encodes the next resources of a proxy. The owners of its upstreams choose values in clusters and routes, and must not delay intentions
 * and certificates. So if one is invalid, all previous clusters and routes stay in use: they refer to each other.
 *
 * @param previous the last resources of the same proxy: those that have not changed are used again
 * @param onInvalid is called if a cluster or route is invalid
 * @throws {RollcallError} `request/refused` if another message is invalid
 */
export function* encodeNextResources(
  messages: ResourceMessages,
  previous: ResourceSet,
  onInvalid: (error: unknown) => void,
): Steps<ResourceSet> {
  const encode = (type: ResourceType): Steps<Resources> =>
    encodeAll(type, messages[type], [previous[type]]);
  const own = {
    secret: yield* encode("secret"),
    extension: yield* encode("extension"),
    listener: yield* encode("listener"),
  };
  const endpoints = yield* encode("endpoints");
  try {
    return {
      ...own,
      endpoints,
      cluster: yield* encode("cluster"),
      routes: yield* encode("routes"),
    };
  } catch (error) {
    onInvalid(error);
    const kept = [...previous.endpoints].map(
      ([name, old]) => [name, endpoints.get(name) ?? old] as const,
    );
    return { ...previous, ...own, endpoints: new Map(kept) };
  }
}

/**
 * Encodes the resources of a proxy whose services do not fit into memory. It gets new certificates and intentions, and keeps the
 * previous clusters and routes. Without previous ones, it reaches only its `authorizers`.
 */
export function* encodeOwnResources(
  snapshot: ProxySnapshot,
  resourcesOf: Translate,
  previous: ResourceSet | undefined,
): Steps<ResourceSet> {
  const { dialed: _dialed, ...proxy } = snapshot;
  const { identities, service, authorizers } = proxy;
  const messages = resourcesOf({
    ...proxy,
    upstreams: [],
    ingress: [],
    linked: [],
    destinations: [],
    exported: [],
  });
  const missing = authorizersOf(snapshot)
    .filter(
      (one) => authorizers?.get(one.service) === one.cluster && !previous?.cluster.has(one.cluster),
    )
    .map(({ upstream }) => upstream);
  const own = yield* encodeResources({
    ...messages,
    cluster: [...messages.cluster, ...missing.flatMap((one) => upstreamClusters(proxy, one))],
    endpoints: [...messages.endpoints, ...missing.flatMap((one) => upstreamEndpoints(proxy, one))],
    ...(identities && {
      secret: identities.flatMap(secretsOf),
      extension: identities.flatMap(authorizationConfigs),
    }),
  });
  if (previous === undefined) return own;
  const kept = { ...previous, secret: own.secret, extension: own.extension };
  // The listeners of a gateway contain its services.
  if (service.Kind !== "connect-proxy") return kept;
  // A new public listener closes the connections of denied sources. It can need new clusters.
  const add = (type: ResourceType): Resources => new Map([...previous[type], ...own[type]]);
  return {
    ...kept,
    listener: add("listener"),
    cluster: add("cluster"),
    endpoints: add("endpoints"),
  };
}

/** Returns whether two snapshots of a sidecar have the same resources, except for their endpoints. */
export function differsOnlyInInstances(one: ProxySnapshot, other: ProxySnapshot): boolean {
  const withoutInstances = (proxy: ProxySnapshot): object => ({
    ...proxy,
    upstreams: proxy.upstreams.map(({ upstream, chain, peered }) => [upstream, chain, peered]),
  });
  const isSidecar = one.service.Kind === "connect-proxy" && one.dialed === undefined;
  // An extension can change endpoints.
  if (one.extensions?.length) return false;
  return isSidecar && isDeepStrictEqual(withoutInstances(one), withoutInstances(other));
}

/** @param reusable endpoints of any proxies: those with the same content are not encoded again */
export const encodeEndpoints = (
  proxy: ProxySnapshot,
  reusable: readonly (Resources | undefined)[],
): Steps<Resources> =>
  encodeAll(
    "endpoints",
    proxy.upstreams.flatMap((one) => upstreamEndpoints(proxy, one)),
    reusable,
  );

const resourceName = (message: TypedMessage): string =>
  String(message["cluster_name"] ?? message["name"]);

function* encodeAll(
  type: ResourceType,
  messages: readonly TypedMessage[],
  reusable: readonly (Resources | undefined)[],
): Steps<Resources> {
  const resources = new Map<string, Resource>();
  for (const message of messages) {
    const name = resourceName(message);
    const hash = createHash("sha256");
    yield* hashInSteps(hash, message);
    const version = hash.digest("hex").slice(0, 16);
    const known = reusable.map((all) => all?.get(name)).find((one) => one?.version === version);
    // Envoy deletes the endpoints of a cluster when the cluster changes.
    const child = type === "cluster" ? { child: { type: "endpoints", name } as const } : {};
    resources.set(name, known ?? { version, bytes: yield* encodeInSteps(message), ...child });
  }
  return resources;
}
