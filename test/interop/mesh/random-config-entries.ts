/**
 * Random config entries with the basic fields of discovery chains and gateways. They refer to each
 * other, and some are invalid.
 */
import type { SimRandom } from "../../../src/platform/sim/index.ts";

export const SERVICES = ["a", "b", "c", "d"] as const;

export interface RandomEntry {
  readonly Kind: string;
  readonly Name: string;
}

export class RandomConfigEntries {
  readonly #random: SimRandom;

  constructor(random: SimRandom) {
    this.#random = random;
  }

  /**
   * Returns entries in the order of their writes. Most sets start with a protocol that permits
   * routers and splitters.
   */
  entries(): readonly RandomEntry[] {
    const protocol = this.#oneOf("http", "http", "http2", "grpc");
    const first = this.#maybe(0.85, () => this.#proxyDefaults(protocol));
    const others = this.#several(3, 12, () =>
      this.#oneOf<() => RandomEntry>(
        () => this.#resolver(),
        () => this.#resolver(),
        () => this.#resolver(),
        () => this.#splitter(),
        () => this.#splitter(),
        () => this.#router(),
        () => this.#router(),
        () => this.#serviceDefaults(protocol),
        () =>
          this.#oneOf<RandomEntry>(
            this.#proxyDefaults(this.#mostly(protocol, "tcp", "http", undefined)),
            this.#ingress(protocol),
            this.#terminating(),
          ),
      )(),
    );
    return first === undefined ? others : [first, ...others];
  }

  /** Returns the body of a request for a discovery chain. */
  overrides(): object {
    return {
      OverrideProtocol: this.#maybe(0.5, () => this.#oneOf("tcp", "http", "grpc")),
      OverrideConnectTimeout: this.#maybe(0.5, () => this.#oneOf("5s", "7s", "33s")),
      OverrideMeshGateway: this.#meshGateway(),
    };
  }

  #proxyDefaults(protocol: string | undefined) {
    const MeshGateway = this.#meshGateway();
    return { Kind: "proxy-defaults", Name: "global", Config: { protocol }, MeshGateway };
  }

  #serviceDefaults(protocol: string) {
    return {
      Kind: "service-defaults",
      Name: this.#service(),
      Protocol: this.#oneOf(protocol, protocol, protocol.toUpperCase(), "tcp", "http2", undefined),
      MeshGateway: this.#meshGateway(),
      ExternalSNI: this.#maybe(0.2, () => "outside.example.com"),
    };
  }

  #resolver() {
    const hasSubsets = this.#random.float() < 0.7;
    const subset = (): string | undefined =>
      this.#maybe(hasSubsets ? 0.4 : 0.03, () => this.#subset());
    const Redirect = this.#maybe(0.3, () => ({
      ...this.#destination(),
      Datacenter: this.#maybe(0.4, () => this.#datacenter()),
    }));
    const subsets = {
      v1: { Filter: "Service.Meta.version == 1" },
      [this.#mostly("v2", "V 2", "")]: { OnlyPassing: true },
    };
    return {
      Kind: "service-resolver",
      Name: this.#service(),
      ConnectTimeout: this.#maybe(0.3, () => this.#mostly(this.#oneOf("7s", "1m30s"), "-1s")),
      Subsets: hasSubsets ? subsets : undefined,
      DefaultSubset: subset(),
      Redirect,
      Failover: this.#maybe(Redirect === undefined ? 0.5 : 0.05, () => ({
        [subset() ?? "*"]: this.#failover(),
        // Consul reports the error of a random one of several invalid blocks.
        ...this.#maybe(0.3, () => ({ "*": { Datacenters: ["dc3"] } })),
      })),
    };
  }

  #failover(): object {
    const datacenter = (): string => this.#mostly(this.#datacenter(), "");
    return {
      ...this.#destination(),
      Datacenters: this.#maybe(0.6, () => this.#several(1, 3, datacenter)),
    };
  }

  #splitter() {
    const weights = this.#mostly<readonly number[]>(
      this.#oneOf(
        [100],
        [90, 10],
        [99.99, 0.01],
        [100, 0],
        [33.33, 33.33, 33.34],
        [12.344, 87.656],
      ),
      [12.345, 87.655],
      [],
      [50, 40],
      [33.333, 33.333, 33.333],
    );
    const Splits = weights.map((Weight) => ({ Weight, ...this.#destination() }));
    return { Kind: "service-splitter", Name: this.#service(), Splits };
  }

  #router() {
    const Routes = this.#several(0, 3, () => ({
      Match: this.#maybe(0.9, () => ({ HTTP: this.#maybe(0.9, () => this.#match()) })),
      Destination: this.#maybe(0.9, () => ({
        ...this.#destination(),
        PrefixRewrite: this.#maybe(0.1, () => "/"),
        RequestTimeout: this.#maybe(0.2, () => "1500ms"),
        NumRetries: this.#maybe(0.2, () => 3),
        RetryOnConnectFailure: this.#maybe(0.2, () => true),
        RetryOnStatusCodes: this.#maybe(0.2, () => [502, 503]),
      })),
    }));
    return { Kind: "service-router", Name: this.#service(), Routes };
  }

  #match(): object {
    const condition = (): object => ({
      Name: this.#mostly("x", ""),
      ...this.#mostly<object>(
        this.#oneOf<object>({ Present: true }, { Exact: "1" }, { Regex: "a+" }),
        {},
        { Present: true, Exact: "1" },
      ),
    });
    return {
      ...this.#mostly<object>(
        this.#oneOf<object>({ PathExact: "/a" }, { PathPrefix: "/b" }, { PathRegex: "/c+" }, {}),
        { PathExact: "a" },
        { PathPrefix: "b" },
        { PathExact: "/a", PathRegex: "/c" },
      ),
      Header: this.#maybe(0.3, () => this.#several(0, 2, condition)),
      QueryParam: this.#maybe(0.3, () => this.#several(0, 2, condition)),
      Methods: this.#maybe(0.3, () => this.#mostly(["get", "PUT"], ["GET", "get"], [])),
    };
  }

  #ingress(protocol: string) {
    const host = (): string =>
      this.#mostly(
        this.#oneOf("a.example", "b.example", "*.example"),
        "*",
        "a.*",
        "a..b",
        "a_b.example:80",
        "a b",
      );
    const Listeners = this.#several(0, 2, () => ({
      Port: this.#random.between(8000, 8009),
      Protocol: this.#mostly(this.#oneOf(protocol, protocol, "tcp", undefined), "udp"),
      Services: this.#several(this.#mostly(1, 0), this.#oneOf(1, 2), () => ({
        Name: this.#mostly(this.#service(), "*", ""),
        Hosts: this.#maybe(0.3, () => this.#several(1, 2, host)),
      })),
    }));
    const TLS = this.#maybe(0.3, () => ({ Enabled: true }));
    return { Kind: "ingress-gateway", Name: "edge", TLS, Listeners };
  }

  #terminating() {
    const Services = this.#several(0, 2, () => ({
      Name: this.#mostly(this.#service(), "*", ""),
      ...this.#oneOf<object>(
        {},
        { CAFile: "ca.pem", SNI: "a.example" },
        { CAFile: this.#mostly("ca.pem", ""), CertFile: "a.pem", KeyFile: "a.key" },
      ),
    }));
    return { Kind: "terminating-gateway", Name: this.#oneOf("exit", "edge"), Services };
  }

  #destination(): object {
    return {
      Service: this.#maybe(0.75, () => this.#service()),
      ServiceSubset: this.#maybe(0.25, () => this.#subset()),
    };
  }

  #meshGateway = (): object | undefined =>
    this.#maybe(0.4, () => ({ Mode: this.#oneOf("none", "local", "remote") }));
  #service = (): string => this.#oneOf(...SERVICES);
  #subset = (): string => this.#mostly(this.#oneOf("v1", "v2"), "v9");
  #datacenter = (): string => this.#oneOf("dc1", "dc2", "dc3");

  #oneOf<T>(...values: readonly T[]): T {
    return values[this.#random.between(0, values.length - 1)] as T;
  }
  #mostly<T>(usual: T, ...rare: readonly T[]): T {
    return this.#random.float() < 0.95 ? usual : this.#oneOf(...rare);
  }
  #maybe<T>(ratio: number, create: () => T): T | undefined {
    return this.#random.float() < ratio ? create() : undefined;
  }
  #several<T>(min: number, max: number, create: () => T): readonly T[] {
    return Array.from({ length: this.#random.between(min, max) }, create);
  }
}
