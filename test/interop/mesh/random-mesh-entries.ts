/**
 * Random config entries with the kinds and fields that random-config-entries.ts leaves out. They
 * refer to each other, and some are invalid.
 */
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import type { RandomEntry } from "./random-config-entries.ts";
import { selfSigned } from "./random-gateway-entries.ts";

type Entry = RandomEntry & Readonly<Record<string, unknown>>;

const AUTHORITY = selfSigned("keys").Certificate;
const KEY_SET = btoa(JSON.stringify({ keys: [{ kty: "oct", alg: "HS256", k: "c2VjcmV0" }] }));

/**
 * The services `a`, `b` and `c` speak HTTP, and `d` speaks TCP. Host names end with `localhost`, so
 * that Envoy sends no DNS queries.
 */
export class RandomMeshEntries {
  readonly #random: SimRandom;
  /** Chooses among the forms of the same arguments. */
  readonly #shapes: SimRandom;
  readonly #hasNewest: boolean;

  /** @param hasNewest adds fields that Consul 1.16 does not have */
  constructor(random: SimRandom, hasNewest = false) {
    this.#random = random;
    this.#shapes = random.fork("shapes");
    this.#hasNewest = hasNewest;
  }

  /** Returns the entries that give the services their protocols. */
  protocols(): readonly Entry[] {
    const Config = {
      protocol: "http",
      local_idle_timeout_ms: this.#maybe(0.3, 500),
      envoy_dns_discovery_type: this.#maybe(0.3, "STRICT_DNS"),
      envoy_gateway_remote_tcp_enable_keepalive: this.#maybe(0.3, true),
    };
    const global = { Kind: "proxy-defaults", Name: "global", Config };
    return [
      global,
      { Kind: "service-defaults", Name: "d", Protocol: "tcp" },
      this.#mesh(),
      { ...global, ...this.#proxySettings() },
    ];
  }

  /** Returns entries in the order of their writes. */
  entries(): readonly Entry[] {
    const providers = ["one", "two"].filter(() => this.#chance(0.7));
    const others = this.#several(4, 10, () =>
      this.#oneOf<() => Entry>(
        () => this.#serviceDefaults(),
        () => this.#serviceDefaults(),
        () => this.#serviceDefaults(),
        () => this.#intentions(),
        () => this.#intentions(),
        () => this.#resolver(),
        () => this.#ingress(),
        () => this.#terminating(),
        () => this.#oneOf(this.#mesh(), this.#exports(), this.#exports()),
      )(),
    );
    return [...providers.map((name) => this.#provider(name)), ...others];
  }

  #mesh(): Entry {
    const RequestNormalization = {
      InsecureDisablePathNormalization: this.#chance(0.5),
      MergeSlashes: this.#chance(0.5),
      PathWithEscapedSlashesAction: this.#oneOf("", "REJECT_REQUEST", "UNESCAPE_AND_REDIRECT"),
      HeadersWithUnderscoresAction: this.#oneOf("", "ALLOW", "DROP_HEADER"),
    };
    return {
      Kind: "mesh",
      Name: "mesh",
      AllowEnablingPermissiveMutualTLS: this.#chance(0.7),
      TransparentProxy: { MeshDestinationsOnly: this.#chance(0.3) },
      Peering: this.#maybe(0.3, { PeerThroughMeshGateways: this.#chance(0.5) }),
      ValidateClusters: this.#newest(true),
      HTTP: this.#newest({ Incoming: { RequestNormalization } }),
    };
  }

  #proxySettings(): object {
    return {
      MutualTLSMode: this.#maybe(0.3, this.#mostly(this.#oneOf("strict", "permissive"), "none")),
      EnvoyExtensions: this.#maybe(
        0.5,
        this.#several(1, 2, () => this.#extension()),
      ),
    };
  }

  #serviceDefaults(): Entry {
    const Name = this.#oneOf("a", "a", "b", "c", "d", "d");
    const address = (): string =>
      this.#mostly(
        this.#oneOf(
          "10.1.1.1",
          "10.1.1.2",
          "2001:db8::1",
          "240.0.0.1",
          "a.localhost",
          "A.localhost",
          "b.localhost",
        ),
        "*.localhost",
        "a..localhost",
        "",
      );
    const Destination = this.#maybe(0.45, {
      Addresses: this.#several(this.#mostly(1, 0), 2, address),
      Port: this.#mostly(this.#oneOf(80, 443), 0, 65_536),
    });
    const override = {
      Name: this.#mostly("b", "", "*"),
      Peer: this.#maybe(0.5, "eu"),
      PassiveHealthCheck: this.#newest({ Consecutive5xx: 3, ConsecutiveGatewayFailure: 2 }),
    };
    return {
      Kind: "service-defaults",
      Name,
      Protocol: Name === "d" ? "tcp" : this.#oneOf("http", ""),
      Destination,
      UpstreamConfig: this.#maybe(Destination ? 0.05 : 0.3, { Overrides: [override] }),
      MaxRequestHeadersKB: this.#newest(96),
      ...this.#proxySettings(),
    };
  }

  #extension(): object {
    const [name, fields] = this.#oneOf<() => [string, object]>(
      () => [
        "lua",
        {
          Listener: this.#mostly(this.#direction(), "", "both"),
          Script: this.#mostly("function envoy_on_request(handle) end", ""),
        },
      ],
      () => ["ext-authz", this.#authorization()],
      () => [
        "property-override",
        { Patches: this.#several(this.#mostly(1, 0), 2, () => this.#patch()) },
      ],
    )();
    const constraint = (): string | undefined =>
      this.#maybe(
        0.15,
        this.#mostly(this.#oneOf(">= 1.16.0", "~> 1.2, != 1.3.0-dev"), "new", ">=1,"),
      );
    return {
      Name: this.#mostly(`builtin/${name}`, "", "other"),
      Required: this.#chance(0.5),
      Arguments: {
        ProxyType: this.#maybe(0.5, this.#mostly("connect-proxy", "mesh-gateway")),
        ...fields,
      },
      EnvoyVersion: constraint(),
      ConsulVersion: constraint(),
    };
  }

  /**
   * `Config` can be a block, as tools write it. Consul 1.16.4 then refuses inner lists with one
   * item.
   */
  #authorization(): object {
    const isBlock = this.#shapes.chance(0.3);
    const block = (fields: object): object => (isBlock ? [fields] : fields);
    const some = (items: readonly object[]) =>
      this.#maybe(0.3, this.#shapes.chance(0.5) ? items : items.slice(0, 1));
    const URI = this.#mostly(
      this.#oneOf("127.0.0.1:1", "localhost:2", ":3", "http://::1:4"),
      "a:1",
      "localhost",
    );
    const Service = { Name: this.#service() };
    const Target = {
      ...this.#mostly<object>(this.#oneOf<object>({ URI }, { Service }), {}, { URI, Service }),
      Timeout: this.#maybe(0.3, this.#mostly("250ms", "soon")),
    };
    const headers = some([
      { Key: "x-a", Value: "1" },
      { Key: "x-b", Value: "2" },
    ]);
    const matchers = () =>
      some([
        {
          [this.#oneOf("Exact", "Prefix", "Suffix", "Contains", "SafeRegex")]: "x",
          IgnoreCase: this.#chance(0.5),
        },
        this.#mostly<object>({ Exact: "y" }, {}, { Exact: "y", Prefix: "y" }),
      ]);
    const GrpcService = {
      Target: block(Target),
      Authority: this.#maybe(0.3, "authz"),
      InitialMetadata: headers,
    };
    const HttpService = {
      Target,
      PathPrefix: this.#maybe(0.3, "/check"),
      AuthorizationRequest: { AllowedHeaders: matchers(), HeadersToAdd: headers },
      AuthorizationResponse: {
        AllowedUpstreamHeaders: matchers(),
        DynamicMetadataFromHeaders: matchers(),
      },
    };
    return {
      ListenerType: this.#newest(this.#direction()),
      InsertOptions: this.#maybe(0.3, {
        Location: this.#oneOf("First", "Last", "AfterFirstMatch", "BeforeLastMatch"),
        FilterName: this.#oneOf("envoy.filters.http.rbac", "envoy.filters.http.router"),
      }),
      Config: block({
        ...this.#mostly<object>(
          this.#oneOf<object>({ GrpcService }, { HttpService }),
          {},
          { GrpcService, HttpService },
        ),
        StatusOnError: this.#maybe(0.3, this.#mostly(this.#oneOf(401, 429, 503), 418, 999)),
        IncludePeerCertificate: this.#maybe(0.3, true),
        WithRequestBody: this.#maybe(0.3, { MaxRequestBytes: 1024, AllowPartialMessage: true }),
      }),
    };
  }

  #patch(): object {
    type Case = readonly [type: string, path: string, value?: unknown];
    const [type, Path, Value] = this.#mostly<Case>(
      this.#oneOf<Case>(
        ["cluster", "/respect_dns_ttl", true],
        ["cluster", "/connect_timeout/seconds", 7],
        ["cluster", "/connect_timeout", { seconds: 2, nanos: 5 }],
        ["cluster", "/upstream_connection_options/tcp_keepalive", { keepalive_probes: 3 }],
        ["cluster", "/outlier_detection/max_ejection_percent", 50],
        ["cluster", "/outlier_detection"],
        ["cluster", "/dns_lookup_family", "V4_ONLY"],
        ["cluster-load-assignment", "/policy/overprovisioning_factor", 120],
        ["listener", "/per_connection_buffer_limit_bytes", 32_768],
        ["listener", "stat_prefix", "x"],
        ["route", "/most_specific_header_mutations_wins", true],
      ),
      ["cluster", "/"],
      ["cluster", "/other", 1],
      ["cluster", "/name/x", 1],
      ["cluster", "/name", 1],
      ["cluster", "/lb_policy", "OTHER"],
      ["cluster", "/lb_policy", 1],
      ["cluster", "/connect_timeout", "5s"],
      ["cluster", "/outlier_detection", { other: 1 }],
      ["listener", "/filter_chains/name", "x"],
      ["route", "/internal_only_headers", ["a", "b"]],
      ["secret", "/name", "x"],
    );
    const TrafficDirection = this.#mostly(this.#direction(), "");
    const Services = this.#maybe(TrafficDirection === "outbound" ? 0.4 : 0.03, [
      { Name: this.#mostly("b", "") },
    ]);
    const Op = this.#mostly(Value === undefined ? "remove" : "add", "add", "remove", "move");
    return { ResourceFilter: { ResourceType: type, TrafficDirection, Services }, Op, Path, Value };
  }

  #provider(Name: string): Entry {
    const TrustedCA = this.#mostly<object>(
      { InlineString: AUTHORITY },
      {},
      { Filename: "a", InlineString: "b" },
    );
    const Remote = {
      URI: this.#mostly(
        this.#oneOf("https://localhost/keys", "http://127.0.0.1:1", "http://[::1]:1/a?b"),
        "",
        "keys",
        "/keys",
      ),
      RequestTimeoutMs: this.#maybe(0.3, this.#mostly(250, -1)),
      CacheDuration: this.#maybe(0.3, this.#oneOf("5m", "1us")),
      FetchAsynchronously: this.#chance(0.5),
      UseSNI: this.#newest(true),
      RetryPolicy: this.#maybe(0.4, {
        NumRetries: this.#oneOf(0, 2),
        RetryPolicyBackOff: this.#maybe(0.7, {
          BaseInterval: this.#maybe(0.7, "2s"),
          MaxInterval: this.#maybe(0.7, this.#mostly("10s", "500ms")),
        }),
      }),
      JWKSCluster: this.#maybe(0.6, {
        DiscoveryType: this.#mostly(
          this.#oneOf("", "STRICT_DNS", "LOGICAL_DNS", "STATIC"),
          "EDS",
          "DNS",
        ),
        ConnectTimeout: this.#maybe(0.3, "300ms"),
        TLSCertificates: this.#maybe(
          0.5,
          this.#mostly<object>({ TrustedCA }, {}, { CaCertificateProviderInstance: {} }),
        ),
      }),
    };
    const Local = this.#mostly<object>({ JWKS: KEY_SET }, {}, { JWKS: "?" }, { JWKS: "e30=" });
    const location = (): object => {
      const named = { Name: this.#mostly("x-token", "", "a b") };
      const Header = {
        ...named,
        ValuePrefix: this.#oneOf("", "Bearer "),
        Forward: this.#chance(0.5),
      };
      const one = this.#oneOf<object>({ Header }, { QueryParam: named }, { Cookie: named });
      return this.#mostly<object>(one, {}, { Header, Cookie: named });
    };
    return {
      Kind: "jwt-provider",
      Name,
      Issuer: this.#maybe(0.8, Name),
      Audiences: this.#maybe(0.5, ["a", "b"]),
      JSONWebKeySet: this.#mostly<unknown>(
        this.#oneOf<object>({ Local }, { Remote }),
        undefined,
        {},
        { Local, Remote },
      ),
      Locations: this.#several(0, 2, location),
      Forwarding: this.#maybe(0.3, {
        HeaderName: this.#mostly("x-claims", ""),
        PadForwardPayloadHeader: true,
      }),
      ClockSkewSeconds: this.#maybe(0.3, this.#mostly(5, -5)),
      CacheConfig: this.#maybe(0.3, { Size: this.#mostly(10, -1) }),
    };
  }

  #intentions(): Entry {
    const claim = () => ({ Path: this.#mostly(["a", "b"], [], [""]), Value: this.#oneOf("x", "") });
    const jwt = (): object | undefined =>
      this.#maybe(0.4, {
        Providers: this.#several(0, 2, () => ({
          Name: this.#mostly(this.#oneOf("one", "two"), "", "ONE"),
          VerifyClaims: this.#several(0, 2, claim),
        })),
      });
    const Action = (): string => this.#oneOf("allow", "allow", "deny");
    const permission = () => ({ Action: Action(), HTTP: { PathPrefix: "/a" }, JWT: jwt() });
    const Sources = this.#several(1, 3, () => ({
      Name: this.#oneOf("a", "b", "edge", "*"),
      Peer: this.#maybe(0.3, this.#mostly("eu", "*")),
      ...(this.#chance(0.4)
        ? { Permissions: this.#several(1, 2, permission) }
        : { Action: Action() }),
    }));
    const Name = this.#mostly(this.#oneOf("a", "a", "b", "d"), "*");
    return { Kind: "service-intentions", Name, JWT: jwt(), Sources };
  }

  #resolver(): Entry {
    const target = (): object => ({
      Service: this.#maybe(0.7, this.#oneOf("a", "b", "c")),
      Peer: this.#maybe(0.6, this.#oneOf("eu", "us")),
      Datacenter: this.#maybe(0.1, "dc2"),
      ServiceSubset: this.#maybe(0.1, "v1"),
    });
    return {
      Kind: "service-resolver",
      Name: this.#oneOf("a", "b", "c"),
      Subsets: { v1: { OnlyPassing: true } },
      ...(this.#chance(0.4)
        ? { Redirect: target() }
        : { Failover: { "*": { Targets: this.#several(1, 2, target) } } }),
      PrioritizeByLocality: this.#maybe(0.03, { Mode: "failover" }),
    };
  }

  /**
   * No consumer is a partition: Consul 1.16.4 stores it without an effect, and Rollcall refuses it.
   */
  #exports(): Entry {
    const consumer = (): object =>
      this.#mostly<object>(
        { Peer: this.#oneOf("eu", "us") },
        { Peer: "*" },
        { Peer: "eu", SamenessGroup: "x" },
      );
    const Services = this.#several(0, 2, () => ({
      Name: this.#mostly(this.#service(), "*", ""),
      Consumers: this.#several(this.#mostly(1, 0), 2, consumer),
    }));
    return { Kind: "exported-services", Name: this.#mostly("default", "other"), Services };
  }

  #ingress(): Entry {
    const tls = (ratio: number): object | undefined =>
      this.#maybe(ratio, {
        SDS: {
          ClusterName: this.#maybe(0.8, "secrets"),
          CertResource: this.#maybe(0.9, this.#oneOf("x", "y")),
        },
      });
    const service = (Name: string): object => ({
      Name,
      Hosts: this.#maybe(0.85, [
        this.#oneOf(`${Name}.example`, `*.${Name}.example`, `x.example:${Name.charCodeAt(0)}`),
      ]),
      TLS: tls(0.3),
    });
    const Listeners = this.#several(1, 2, (at) => ({
      Port: 18_080 + at,
      TLS: tls(0.3),
      ...(this.#chance(0.3)
        ? { Protocol: "tcp", Services: [{ Name: "d", TLS: tls(0.05) }] }
        : { Protocol: "http", Services: this.#oneOf(["a"], ["a", "b"]).map(service) }),
    }));
    return { Kind: "ingress-gateway", Name: "entrance", TLS: tls(0.5), Listeners };
  }

  #terminating(): Entry {
    const Services = this.#oneOf(["*"], ["a", "d"], ["b", "*"]).map((Name) => ({ Name }));
    return { Kind: "terminating-gateway", Name: "exit", Services };
  }

  #service = (): string => this.#oneOf("a", "b", "c", "d");
  #direction = (): string => this.#oneOf("inbound", "outbound");
  #chance = (ratio: number): boolean => this.#random.float() < ratio;

  #oneOf<T>(...values: readonly T[]): T {
    return values[this.#random.between(0, values.length - 1)] as T;
  }
  #mostly<T>(usual: T, ...rare: readonly T[]): T {
    return this.#chance(0.96) ? usual : this.#oneOf(...rare);
  }
  #maybe<T>(ratio: number, value: T): T | undefined {
    return this.#chance(ratio) ? value : undefined;
  }
  #newest<T>(value: T): T | undefined {
    return this.#hasNewest ? this.#maybe(0.4, value) : undefined;
  }
  #several<T>(min: number, max: number, create: (at: number) => T): readonly T[] {
    return Array.from({ length: this.#random.between(min, max) }, (_, at) => create(at));
  }
}
