/** `fetch` with the names of services as hosts: `http://prices/item/1`. */
import { NoInstanceError } from "./errors.ts";
import { isQueryName } from "./query-lookup.ts";
import type { Instance } from "./resolve.ts";
import type { Resolver, ResolverOptions } from "./resolver.ts";
import { inSpan, injectTrace } from "./tracing.ts";
import { wasNotSent, type Transport } from "./transport.ts";

/**
 * A function like the global `fetch`, which also accepts the name of a service as the host. It
 * watches each service that it has called lately.
 */
export interface ServiceFetch extends AsyncDisposable {
  (input: string | URL | Request, init?: RequestInit): Promise<Response>;
  /** Ends the watches, which keep a program running. */
  close(): void;
}

/** RFC 9110 §9.2.2 */
const IDEMPOTENT = new Set(["GET", "HEAD", "OPTIONS", "PUT", "DELETE"]);

/** Each resolver holds a connection to the agent. */
const UNUSED_MS = 600_000;

/** The instances that a host name stands for. */
interface Target {
  readonly service: string;
  readonly tag: string | undefined;
  readonly dc: string | undefined;
}

/** `[TAG.]NAME.service[.DATACENTER[.dc]].consul`, as in DNS. A tag can contain dots. */
const DNS_NAME = /^(?:(.+)\.)?([\w-]+)\.service(?:\.([\w-]+)(?:\.dc)?)?\.consul\.?$/;

/** Accepts a name without a dot, or a name of the DNS interface. */
function targetOf({ hostname, port }: URL): Target | undefined {
  if (port !== "" || hostname === "localhost") return undefined;
  const name = /^[\w-]+$/.test(hostname) ? `${hostname}.service.consul` : hostname;
  const [, tag, service, dc] = DNS_NAME.exec(name) ?? [];
  if (service !== undefined) return { service, tag, dc };
  return isQueryName(name) ? { service: name, tag: undefined, dc: undefined } : undefined;
}

/**
 * The datacenter of a name replaces that of the options, and its tag is required in addition to
 * theirs.
 */
const optionsFor = ({ tag, dc }: Target, options: ResolverOptions): ResolverOptions => ({
  ...options,
  ...(dc !== undefined && { dc }),
  ...(tag !== undefined && { tag: [options.tag ?? [], tag].flat() }),
});

export function createServiceFetch(
  transport: Transport,
  options: ResolverOptions,
  createResolver: (service: string, options: ResolverOptions) => Resolver,
): ServiceFetch {
  /** The least recently used one is first. */
  const resolvers = new Map<string, { readonly resolver: Resolver; readonly usedAtMs: number }>();
  const resolverOf = (target: Target): Resolver => {
    const nowMs = transport.runtime.nowMs();
    const key = JSON.stringify(target);
    const resolver =
      resolvers.get(key)?.resolver ?? createResolver(target.service, optionsFor(target, options));
    resolvers.delete(key);
    resolvers.set(key, { resolver, usedAtMs: nowMs });

    // Closes the resolvers that have not been used for a while.
    for (const [name, other] of resolvers) {
      if (other.usedAtMs + UNUSED_MS > nowMs) break;
      other.resolver.close();
      resolvers.delete(name);
    }
    return resolver;
  };

  const serviceFetch = async (input: string | URL | Request, init: RequestInit = {}) => {
    const request = new Request(input, init);
    const target = targetOf(new URL(request.url));
    if (target === undefined) {
      return transport.serviceFetch(request.url, await initOf(request, init));
    }

    const { service } = target;
    const resolver = resolverOf(target);
    const attributes = { "http.request.method": request.method, "peer.service": service };
    return inSpan(`${request.method} ${service}`, attributes, async () =>
      send(transport, { service, resolver }, request.url, await initOf(request, init)),
    );
  };

  const close = (): void => {
    for (const { resolver } of resolvers.values()) resolver.close();
    resolvers.clear();
  };
  return Object.assign(serviceFetch, { close, [Symbol.asyncDispose]: async () => close() });
}

/**
 * Returns options that can be sent repeatedly, unless the caller has given a stream as the body.
 */
async function initOf(request: Request, given: RequestInit): Promise<RequestInit> {
  const { method, redirect, signal } = request;
  const headers = new Headers(request.headers);
  const isStream =
    given.body !== null && typeof given.body === "object" && Symbol.asyncIterator in given.body;
  const body = isStream || request.body === null ? request.body : await request.arrayBuffer();
  // The request of Node follows the caller's signal only for as long as it is referenced.
  return { ...given, method, headers, redirect, body, signal: given.signal ?? signal };
}

async function send(
  transport: Transport,
  { service, resolver }: { readonly service: string; readonly resolver: Resolver },
  url: string,
  init: RequestInit,
): Promise<Response> {
  const signal = init.signal ?? undefined;
  injectTrace(init.headers as Headers);
  let sentCount = 0;
  for (let attempt = 1; ; attempt += 1) {
    const instance = await resolver.pick(signal);
    if (instance === undefined) throw new NoInstanceError(service);
    try {
      return await resolver.track(instance, transport.serviceFetch(urlAt(instance, url), init));
    } catch (error) {
      if (!signal?.aborted || (error as Error).name === "TimeoutError") {
        resolver.markFailed(instance);
      }
      if (signal?.aborted || init.body instanceof ReadableStream) throw error;
      if (!wasNotSent(error)) {
        // A request that ends the instance that gets it must not end all of them.
        sentCount += 1;
        if (!IDEMPOTENT.has(init.method ?? "") || sentCount >= transport.attempts) throw error;
      }
      const { length } = await resolver.instances(signal);
      if (attempt >= Math.max(length, transport.attempts)) throw error;
    }
  }
}

function urlAt({ host, port }: Instance, url: string): string {
  const { protocol, pathname, search } = new URL(url);
  return `${protocol}//${host.includes(":") ? `[${host}]` : host}:${port}${pathname}${search}`;
}
