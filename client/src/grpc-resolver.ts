/**
 * A resolver for `@grpc/grpc-js` 1.14 or later, for targets such as `rollcall:///prices`. The
 * caller passes the library in.
 */
import { NoInstanceError } from "./errors.ts";
import { weightOf, type Instance } from "./resolve.ts";
import type { Resolver } from "./resolver.ts";

/** The part of `@grpc/grpc-js` that is used here. */
export interface GrpcLibrary {
  readonly Metadata: new () => unknown;
  readonly experimental: { registerResolver(scheme: string, resolver: never): void };
}

type StatusOr<T> = Readonly<{ ok: true; value: T } | { ok: false; error: object }>;
type Listener = (
  endpoints: StatusOr<readonly object[]>,
  attributes: object,
  serviceConfig: StatusOr<object>,
  note: string,
) => boolean;
type Target = Readonly<{ path: string }>;

const UNAVAILABLE = 14;
/**
 * Without it, gRPC sends all calls to the first instance. It also skips those to which it has no
 * connection.
 */
const ROUND_ROBIN = {
  ok: true,
  value: { loadBalancingConfig: [{ round_robin: {} }], methodConfig: [] },
} as const;

export function registerGrpcResolver(
  { experimental, Metadata }: GrpcLibrary,
  scheme: string,
  createResolver: (service: string) => Resolver,
): void {
  class GrpcResolver {
    readonly #service: string;
    readonly #listener: Listener;
    /** Undefined while the channel is idle. */
    #resolver: Resolver | undefined;

    constructor({ path }: Target, listener: Listener) {
      this.#service = path;
      this.#listener = listener;
    }

    static getDefaultAuthority = ({ path }: Target): string => path;

    /**
     * gRPC calls it after each failed connection. The watch reports changes by itself, and gRPC
     * would ask again at once.
     */
    updateResolution(): void {
      if (this.#resolver !== undefined) return;
      const resolver = (this.#resolver = createResolver(this.#service));
      const report = (result: readonly Instance[] | Error): void => {
        if (this.#resolver === resolver) this.#report(result);
      };
      resolver.subscribe(report);
      resolver.instances().catch(report);
    }

    destroy(): void {
      this.#resolver?.close();
      this.#resolver = undefined;
    }

    #report(result: readonly Instance[] | Error): void {
      const instances = result instanceof Error ? [] : result;
      const weighted = instances.filter((instance) => weightOf(instance) > 0);
      const value = (weighted.length > 0 ? weighted : instances).map(({ host, port }) => ({
        addresses: [{ host, port }],
      }));
      const details = (result instanceof Error ? result : new NoInstanceError(this.#service))
        .message;
      this.#listener({ ok: true, value }, {}, ROUND_ROBIN, value.length > 0 ? "" : details);
      if (value.length > 0) return;
      // An empty list alone would make later calls wait, and an error alone would keep the previous
      // instances.
      const error = { code: UNAVAILABLE, details, metadata: new Metadata() };
      this.#listener({ ok: false, error }, {}, ROUND_ROBIN, details);
    }
  }
  experimental.registerResolver(scheme, GrpcResolver as never);
}
