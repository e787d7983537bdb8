/** Delegates that add metrics, a token or a limit of staleness to another delegate's calls. */
import type { Labels, Meter } from "../../platform/index.ts";
import {
  servicesReturnedBy,
  failedServerOf,
  type Answer,
  type Delegate,
  type MethodName,
  type Methods,
  type QueryOptions,
  type ServiceQuery,
} from "../../rpc/index.ts";
import { useOfRpc, type UsageSink } from "../../rpc/top/index.ts";

/**
 * Returns the names of the metrics of a lookup. They are joined only once, because V8 would
 * otherwise copy and hash a new text for each lookup.
 */
const metricNamesOf = (prefix: string) => ({
  query: `${prefix}.query`,
  queryTags: `${prefix}.query-tags`,
  notFound: `${prefix}.not-found`,
});
type MetricNames = ReturnType<typeof metricNamesOf>;

interface Lookup<M extends MethodName> {
  readonly names: MetricNames;
  readonly count: (
    value: Extract<Methods[M]["reply"], { readonly value: unknown }>["value"],
  ) => number;
}
/** Service lookups, which are counted by the service's name. */
const LOOKUPS: { readonly [M in MethodName]?: Lookup<M> } = {
  "Catalog.ConnectNodes": {
    names: metricNamesOf("catalog.connect"),
    count: (value) => value.ServiceNodes.length,
  },
  "Catalog.ServiceNodes": {
    names: metricNamesOf("catalog.service"),
    count: (value) => value.ServiceNodes.length,
  },
  "Health.ConnectNodes": {
    names: metricNamesOf("health.connect"),
    count: (value) => value.Nodes.length,
  },
  "Health.ServiceNodes": {
    names: metricNamesOf("health.service"),
    count: (value) => value.Nodes.length,
  },
};

/** Counts the calls, under Consul's names. */
export function withMetrics(
  delegate: Delegate,
  meter: Meter,
  lookups = new LookupCounter(meter),
): Delegate {
  const countFailure = (error: unknown): void => {
    const server = failedServerOf(error);
    meter.count("client.rpc.failed", 1, server === undefined ? [] : [["server", server]]);
  };
  return {
    call(method, args, options) {
      meter.count("client.rpc");
      const reply = delegate.call(method, args, options);
      const lookup = LOOKUPS[method];
      if (lookup !== undefined) {
        const response = reply as Promise<Methods["Catalog.ServiceNodes"]["reply"]>;
        void response.then(({ value }) => {
          lookups.count(method, args as ServiceQuery, lookup.count(value));
        }, countFailure);
        return reply;
      }
      void reply.catch(countFailure);
      return reply;
    },
  };
}

/** Counts the lookups of services, whether a server or a feed has answered them. */
export class LookupCounter {
  readonly #meter: Meter;
  readonly #emptyLookups = new EmptyLookups();

  constructor(meter: Meter) {
    this.#meter = meter;
  }

  count(method: MethodName, query: ServiceQuery, instanceCount: number): void {
    const names = LOOKUPS[method]?.names;
    if (names === undefined) return;
    const isNamed = instanceCount > 0 || this.#emptyLookups.admit(query);
    countLookup(this.#meter, names, isNamed ? query : undefined, instanceCount);
  }
}

/**
 * Selects the lookups without a result that are counted by name. Anyone can look up names that do
 * not exist, and the number of labels is limited: these names must not use up those of services.
 */
class EmptyLookups {
  static readonly #max = 256;
  static readonly #charsMax = 1024;
  readonly #known = new Set<string>();

  admit({ ServiceName, ServiceTags }: ServiceQuery): boolean {
    const key = JSON.stringify([ServiceName, ServiceTags]);
    if (this.#known.has(key)) return true;
    if (this.#known.size === EmptyLookups.#max || key.length > EmptyLookups.#charsMax) return false;
    this.#known.add(key);
    return true;
  }
}

/**
 * Counts a lookup of a service in the metrics.
 *
 * @param query undefined: without labels
 */
function countLookup(
  meter: Meter,
  names: MetricNames,
  query: ServiceQuery | undefined,
  instanceCount: number,
): void {
  const service: Labels = query === undefined ? [] : [["service", query.ServiceName]];
  const ServiceTags = query?.ServiceTags ?? [];
  meter.count(names.query, 1, service);
  if (ServiceTags.length > 0) {
    const tags = ServiceTags.toSorted().map((tag) => ["tag", tag] as const);
    meter.count(names.queryTags, 1, [...service, ...tags]);
  }
  if (instanceCount === 0) meter.count(names.notFound, 1, service);
}

/**
 * Adds a token to calls without one, for servers with ACLs enabled (Consul: `acl.tokens`).
 *
 * @param ownToken returns the token, "" for none; called for each call, because a reload can change
 *   it
 */
export function withToken(delegate: Delegate, ownToken: () => string): Delegate {
  /**
   * The copy with the token for each frozen object of arguments. Such an object is used again and
   * again, and servers recognize it by its identity, so its copy must stay the same too.
   */
  const copies = new WeakMap<object, { readonly Token: string }>();
  const withOwnToken = <A extends object>(args: A, Token: string): A => {
    const known = copies.get(args);
    if (known?.Token === Token) return known as A & { readonly Token: string };
    const copy = { ...args, Token };
    if (Object.isFrozen(args)) copies.set(args, Object.freeze(copy));
    return copy;
  };
  return {
    call(method, args, options) {
      const Token = ownToken();
      const isNeeded = Token !== "" && !("Token" in args && args.Token !== "");
      return delegate.call(method, isNeeded ? withOwnToken(args, Token) : args, options);
    },
  };
}

/**
 * Repeats a stale query on the leader if its result is older than `MaxStaleMs`. As in Consul,
 * servers do not check this.
 */
export function withMaxStale(delegate: Delegate): Delegate {
  return {
    call(method, args, options) {
      const { Consistency, MaxStaleMs } = args as Partial<QueryOptions>;
      const reply = delegate.call(method, args, options);
      if (Consistency !== "stale" || MaxStaleMs === undefined) return reply;
      return reply.then((stale) => {
        const { meta } = stale as Partial<Answer<object>>;
        if (meta === undefined || meta.LastContactMs <= MaxStaleMs) return stale;
        // The stale query has waited already, so its repetition must not block again.
        const again = { ...args, Consistency: "default", MinQueryIndex: 0 };
        return delegate.call(method, again, options).then((current) => {
          const { value, meta: leaders } = current as Answer<object>;
          return { value, meta: { ...leaders, IsRepeatedOnLeader: true } } as typeof stale;
        });
      });
    },
  };
}

/**
 * Records the calls that the agent of a server makes for itself and for its proxies, because these
 * pass neither an API nor port 8300.
 */
export function withUsage(delegate: Delegate, usage: UsageSink | undefined): Delegate {
  if (usage === undefined) return delegate;
  return {
    call(method, args, options) {
      const use = useOfRpc(method, servicesReturnedBy(method), args, "");
      if (use === undefined) return delegate.call(method, args, options);
      usage.start(use);
      return delegate.call(method, args, options).finally(() => usage.end(use));
    },
  };
}
