/**
 * The settings that contain a message of Envoy as JSON (Consul docs: "Escape-Hatch Overrides"). An
 * invalid one affects only its own resource. That resource passes no traffic if the setting could
 * have restricted it.
 */
import { messageOf } from "../../errors/index.ts";
import { LIMITS } from "../../limits/index.ts";
import { oncePer } from "../../model/index.ts";
import { HTTP_CONNECTIONS, parseTyped, type TypedMessage } from "./messages.ts";
import { textIn } from "./proxy-settings.ts";
import { allUpstreams, type ProxySnapshot, type UpstreamSnapshot } from "./proxy-snapshot.ts";

type Config = ProxySnapshot["service"]["Proxy"]["Config"];

const LISTENER = "envoy.config.listener.v3.Listener";
const CLUSTER = "envoy.config.cluster.v3.Cluster";
const CLOSED = "the listener closes all connections";
/** The type of each setting, and the result of an invalid one. */
const SETTINGS = {
  envoy_public_listener_json: [LISTENER, CLOSED],
  envoy_local_cluster_json: [CLUSTER, "the proxy cannot reach its service"],
  envoy_listener_tracing_json: [`${HTTP_CONNECTIONS}.Tracing`, "the proxy ignores it"],
  envoy_listener_json: [LISTENER, CLOSED],
  // Falling back to the standard cluster is safe here, because it has the same TLS, and the same
  // intentions apply.
  envoy_cluster_json: [CLUSTER, "the upstream has its standard cluster"],
} as const;
type Key = keyof typeof SETTINGS;
const KEYS = Object.keys(SETTINGS) as readonly Key[];

/** The error text that replaces the JSON of a setting that exceeds `envoy_json_values`. */
const TOO_LARGE = `the custom messages have more than ${LIMITS.envoy_json_values.value} values in total`;

function parse(key: Key, json: string): TypedMessage | string {
  if (json === TOO_LARGE) return json;
  const [type] = SETTINGS[key];
  try {
    const message = parseTyped(type, json);
    return type === CLUSTER && message["name"] === undefined ? "the cluster has no name" : message;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * Returns the cache of a configuration's parsed settings, because thousands of filters can use the
 * same setting.
 */
const parsedIn = oncePer((_config: object) => new Map<Key, TypedMessage | string>());

/** Returns the message of a setting, or why it is invalid; undefined if it is not set. */
export function customMessage(config: Config, key: Key): TypedMessage | string | undefined {
  const json = textIn(config, key);
  if (!config || json === "") return undefined;
  const parsed = parsedIn(config);
  if (!parsed.has(key)) parsed.set(key, parse(key, json));
  return parsed.get(key);
}

/** Returns the reason and the result for each invalid setting. */
export const faultsOfCustomMessages = (config: Config): readonly string[] =>
  KEYS.flatMap((key) => {
    const message = customMessage(config, key);
    return typeof message === "string" ? `${key}: ${message}; ${SETTINGS[key][1]}` : [];
  });

const valueCountsIn = oncePer((config: NonNullable<Config>) =>
  KEYS.map((key) => [key, textIn(config, key).match(/[,[{]/g)?.length ?? 0] as const),
);

/**
 * Makes the settings invalid that exceed `envoy_json_values`; those of the proxy itself count
 * first. Returns `proxy` if all fit.
 */
export function withinValueLimit(proxy: ProxySnapshot): ProxySnapshot {
  let valuesLeft = LIMITS.envoy_json_values.value;
  const fit = (config: Config): Config => {
    let fitting = config;
    for (const [key, count] of config ? valueCountsIn(config) : []) {
      if (count > valuesLeft) fitting = { ...fitting, [key]: TOO_LARGE };
      else valuesLeft -= count;
    }
    return fitting;
  };
  const { service, upstreams, dialed } = proxy;
  const own = fit(service.Proxy.Config);
  // Both lists share their upstreams, which must stay identical.
  const changed = new Map<UpstreamSnapshot, UpstreamSnapshot>();
  for (const one of allUpstreams(proxy)) {
    const Config = fit(one.upstream.Config);
    if (Config !== one.upstream.Config) {
      changed.set(one, { ...one, upstream: { ...one.upstream, Config } });
    }
  }
  if (own === service.Proxy.Config && changed.size === 0) return proxy;
  const replace = (one: UpstreamSnapshot): UpstreamSnapshot => changed.get(one) ?? one;
  return {
    ...proxy,
    service: { ...service, Proxy: { ...service.Proxy, Config: own } },
    upstreams: upstreams.map(replace),
    ...(dialed && { dialed: dialed.map((one) => ({ ...one, upstream: replace(one.upstream) })) }),
  };
}
