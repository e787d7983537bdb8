/**
 * The upstreams of a proxy's last snapshot, which replace those that are not known. The owner of an upstream can make it unreadable,
 * which must not delay changes of intentions and certificates.
 */
import type { DialedService, ProxySnapshot, UpstreamSnapshot } from "../../connect/xds/index.ts";
import { memoryUpTo } from "../../limits/index.ts";
import { oncePer } from "../../model/index.ts";
import { hashableKeyOf } from "../../platform/index.ts";

type Upstream = UpstreamSnapshot["upstream"];

/** For the replacements in one snapshot. `SharedSources` no longer counts their memory. */
const REUSED_MAX_BYTES = 64 * 1024 * 1024;

/** Identifies an upstream by its destination and its listener. */
const keyOf = (one: Upstream): string =>
  hashableKeyOf(
    JSON.stringify([
      one.DestinationType,
      one.DestinationName,
      one.Datacenter,
      one.LocalBindAddress,
      one.LocalBindPort,
      one.LocalBindSocketPath,
    ]),
  );

const measure = oncePer((value: object) => memoryUpTo(value, REUSED_MAX_BYTES));

export class PreviousUpstreams implements Disposable {
  #upstreams: readonly UpstreamSnapshot[];
  readonly #dialed: Map<string, DialedService>;
  #byKey: ReadonlyMap<string, UpstreamSnapshot> | undefined;
  #leftBytes = REUSED_MAX_BYTES;

  constructor({ upstreams, dialed = [] }: Pick<ProxySnapshot, "upstreams" | "dialed">) {
    this.#upstreams = [...upstreams, ...dialed.map(({ upstream }) => upstream)];
    this.#dialed = new Map(dialed.map((one) => [one.upstream.upstream.DestinationName, one]));
  }

  /** Returns the last chain and instances of an upstream; undefined if it had none, or if they do not fit. */
  reuse(upstream: Upstream): UpstreamSnapshot | undefined {
    this.#byKey ??= new Map(this.#upstreams.map((one) => [keyOf(one.upstream), one]));
    const found = this.#byKey.get(keyOf(upstream));
    return found && this.#take(measureUpstream(found)) ? { ...found, upstream } : undefined;
  }

  /** Returns the last instances that a transparent proxy could dial; none if they do not fit. */
  reuseDialed(service: string): DialedService["instances"] {
    const instances = this.#dialed.get(service)?.instances;
    return instances && this.#take(measure(instances)) ? instances : [];
  }

  /** Releases the snapshot. Queries keep the context in which they started, and with it this object. */
  [Symbol.dispose](): void {
    this.#upstreams = [];
    this.#dialed.clear();
    this.#byKey = undefined;
  }

  #take(sizeBytes: number): boolean {
    if (sizeBytes > this.#leftBytes) return false;
    this.#leftBytes -= sizeBytes;
    return true;
  }
}

const measureUpstream = oncePer(({ chain, instances }: UpstreamSnapshot) =>
  [...new Set(instances.values())].reduce(
    (sum, list) => (sum > REUSED_MAX_BYTES ? sum : sum + measure(list)),
    measure(chain),
  ),
);
