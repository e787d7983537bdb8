/**
 * Limits the resources of a proxy by measuring them. They repeat settings for each route, subset and listener, so they can be far larger
 * than the estimates of `omitLargeServices`. They refer to such settings without copying them: only their encoding is expensive.
 */
import { refused } from "../../errors/index.ts";
import { memoryUpTo } from "../../limits/index.ts";
import { HASHED_CHARS_MAX } from "../../model/index.ts";
import { measureName, PROXY_NAMES_MAX } from "./delta-stream.ts";
import type { Steps } from "./encode-in-steps.ts";
import type { TypedMessage } from "./messages.ts";
import { selectLargest, withoutServices, type ReachedService } from "./omit-large-services.ts";
import { resourceName, withoutCustomMessages, type ResourceMessages } from "./proxy-resources.ts";
import type {
  DialedService,
  IngressListener,
  LinkedService,
  ProxySnapshot,
  UpstreamSnapshot,
} from "./proxy-snapshot.ts";

/** For all services of a proxy together, in the unit of `memoryUpTo`. */
const SERVICES_MAX_BYTES = 128 * 1024 * 1024;
/** With the intentions and the custom messages of the proxy. */
const PROXY_MAX_BYTES = 2 * SERVICES_MAX_BYTES;
/** Limits the time of all measurements. Beyond it, each further service must fit into an equal share of the limit. */
const MEASURED_MAX_BYTES = 8 * SERVICES_MAX_BYTES;

export type Translate = (proxy: ProxySnapshot) => ResourceMessages;

interface Size {
  readonly bytes: number;
  /** The largest sum of `measureName` among the resource types. */
  readonly names: number;
}

/** Everything in a snapshot that belongs to one service. */
interface Part {
  readonly services: Set<ReachedService>;
  readonly lists: {
    upstreams?: UpstreamSnapshot[];
    dialed?: DialedService[];
    linked?: LinkedService[];
    ingress?: IngressListener[];
  };
}

interface Translation {
  readonly messages: ResourceMessages;
  /** Names of services; the last is the largest. */
  readonly omitted: readonly string[];
}

/**
 * Returns the resources of a proxy, without its largest services if they do not fit.
 * @throws {RollcallError} `request/refused` if the proxy's own settings are too large or invalid
 */
export function* translateWithinLimit(
  proxy: ProxySnapshot,
  resourcesOf: Translate,
): Steps<Translation> {
  const translate: Translate = (snapshot) => withoutRepeatedNames(resourcesOf(snapshot));
  let messages = translate(proxy);
  yield;
  const total = measure(messages, SERVICES_MAX_BYTES);
  if (total.bytes < Infinity && total.names <= PROXY_NAMES_MAX) return { messages, omitted: [] };
  const sizes = yield* measureServices(proxy, translate);
  const large = selectLargest(sizes, { bytes: SERVICES_MAX_BYTES, names: PROXY_NAMES_MAX });
  const limited = withoutServices(proxy, new Set([...large].flatMap((part) => [...part.services])));
  messages = translate(limited.proxy);
  yield;
  const { bytes, names } = measure(messages, PROXY_MAX_BYTES);
  if (bytes + names < Infinity) return { messages, omitted: limited.omitted };
  throw refused("the resources of the proxy are too large, or have too long names");
}

/** Several upstreams and listeners can lead to the same cluster. The last resource with a name applies. */
function withoutRepeatedNames(messages: ResourceMessages): ResourceMessages {
  const keyOf = (message: TypedMessage): unknown =>
    resourceName(message).length > HASHED_CHARS_MAX ? message : resourceName(message);
  const entries = Object.entries(messages).map(([type, ofType]) => [
    type,
    [...new Map(ofType.map((message) => [keyOf(message), message])).values()],
  ]);
  return Object.fromEntries(entries) as ResourceMessages;
}

/** Returns Infinity above `maxBytes`. @param ignored resources whose names do not count */
function measure(messages: ResourceMessages, maxBytes: number, ignored?: ResourceMessages): Size {
  const bytes = memoryUpTo(messages, maxBytes);
  if (bytes > maxBytes) return { bytes: Infinity, names: Infinity };
  const types = Object.keys(messages) as ReadonlyArray<keyof ResourceMessages>;
  const names = types.map((type) => measureNames(messages[type]) - measureNames(ignored?.[type]));
  return { bytes, names: Math.max(...names) };
}

const measureNames = (messages: readonly TypedMessage[] = []): number =>
  messages.reduce((sum, message) => sum + measureName(resourceName(message)), 0);

/** Returns the size that each service adds to a proxy without services. */
function* measureServices(
  proxy: ProxySnapshot,
  translate: Translate,
): Steps<ReadonlyMap<Part, Size>> {
  const empty = emptyProxy(proxy);
  const own = translate(empty);
  const parts = splitByService(proxy);
  const sizes = new Map<Part, Size>();
  const ownBytes = memoryUpTo(own, SERVICES_MAX_BYTES);
  let leftBytes = MEASURED_MAX_BYTES;
  for (const part of parts) {
    yield;
    const maxBytes = leftBytes > 0 ? SERVICES_MAX_BYTES : SERVICES_MAX_BYTES / parts.length;
    const messages = translate({ ...empty, ...part.lists });
    const { bytes, names } = measure(messages, ownBytes + maxBytes, own);
    leftBytes -= Math.min(bytes - ownBytes, maxBytes);
    sizes.set(part, { bytes: bytes - ownBytes, names });
  }
  return sizes;
}

/** Also removes the proxy's own expensive resources, which each measurement would create again. */
function emptyProxy(proxy: ProxySnapshot): ProxySnapshot {
  const { service, dialed } = proxy;
  const Expose = { ...service.Proxy.Expose, Paths: null };
  return withoutCustomMessages({
    ...proxy,
    service: { ...service, Proxy: { ...service.Proxy, Expose } },
    checks: { paths: [], agentAddress: "" },
    intentions: [],
    upstreams: [],
    ingress: [],
    linked: [],
    ...(dialed && { dialed: [] }),
  });
}

/** Upstreams with the same chain share their clusters, so they are measured together. */
function splitByService(proxy: ProxySnapshot): readonly Part[] {
  const parts = new Map<ReachedService["chain"], Part>();
  const listsOf = (service: ReachedService): Part["lists"] => {
    const part = parts.get(service.chain) ?? { services: new Set(), lists: {} };
    parts.set(service.chain, part);
    part.services.add(service);
    return part.lists;
  };
  for (const one of proxy.upstreams) (listsOf(one).upstreams ??= []).push(one);
  for (const one of proxy.dialed ?? []) (listsOf(one.upstream).dialed ??= []).push(one);
  for (const one of proxy.linked ?? []) (listsOf(one).linked ??= []).push(one);
  for (const listener of proxy.ingress ?? []) {
    for (const one of listener.services) {
      (listsOf(one.upstream).ingress ??= []).push({ ...listener, services: [one] });
    }
  }
  return [...parts.values()];
}
