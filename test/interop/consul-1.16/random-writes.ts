/**
 * Random writes of all kinds for the HTTP API. They use few names, each in two spellings, so that
 * they conflict and many of them fail.
 */
import { generateKeyPairSync } from "node:crypto";
import type { SimRandom } from "../../../src/platform/sim/index.ts";
import { RandomConfigEntries, SERVICES, type RandomEntry } from "../mesh/random-config-entries.ts";
import { http } from "../harness/index.ts";

type Kind = "session" | "query" | "intention" | "policy" | "role" | "token";

const KEYS = ["a", "a/", "a/b", "a/c", "ab", "b/é", "b/😀"];
const NODES = ["n1", "n2", "n3"];
const MESH_SERVICES = [...SERVICES, "e", "f", "A"];
const NODE_IDS = ["", "", ...[1, 2, 3].map((at) => `abcdef00-0000-4000-8000-00000000000${at}`)];
const CHECKS = ["c1", "c2", "serfHealth"];
const KV_VERBS = "set set cas lock unlock delete delete-tree delete-cas get check-not-exists";
const PUBLIC_KEY = generateKeyPairSync("ec", { namedCurve: "P-256" }).publicKey.export({
  type: "spki",
  format: "pem",
});
const MISSING_ID = "00000000-0000-4000-8000-0000000000ff";

export class RandomWrites {
  /** Requests by their first two path segments, with the numbers that succeeded and failed. */
  readonly counts = new Map<string, { succeeded: number; failed: number }>();
  readonly #random: SimRandom;
  readonly #address: string;
  readonly #token: string;
  readonly #entries: RandomConfigEntries;
  readonly #requests: string[] = [];
  readonly #ids = new Map<Kind, string[]>();

  constructor(random: SimRandom, address: string, token: string) {
    this.#random = random;
    this.#address = address;
    this.#token = token;
    this.#entries = new RandomConfigEntries(random);
  }

  /** Sends one write, or a few that belong together. */
  next(): Promise<unknown> {
    return this.#oneOf<() => Promise<unknown>>(
      ...this.#list(3, 3, () => () => this.#writeKey()),
      ...this.#list(4, 4, () => () => this.#register()),
      ...this.#list(
        3,
        3,
        () => () =>
          this.send(
            "PUT",
            "txn",
            this.#list(1, 3, () => this.#op()),
          ),
      ),
      () => this.#deregister(),
      () => this.#writeSession(),
      () => this.#writeSession(),
      () => this.#writeQuery(),
      () => this.#writeConfigEntry(),
      () => this.#writeConfigEntry(),
      () => this.#writeIntention(),
      () => this.#writeAcl(),
      () => this.#writeAcl(),
      () => this.#writeOther(),
      ...this.#list(0, 6, () => () => this.#writeMesh()),
    )();
  }

  /**
   * Returns the requests since the last call, with the status of each, for the message of a
   * failure.
   */
  takeRequests(): readonly string[] {
    return this.#requests.splice(0);
  }

  /** @returns the ID in the response, if any */
  async send(method: string, path: string, body: unknown = ""): Promise<string | undefined> {
    const text = typeof body === "string" ? body : JSON.stringify(body);
    const response = await http(this.#address, `/v1/${encodeURI(path)}`, {
      method,
      headers: { "X-Consul-Token": this.#token },
      body: text,
    });
    this.#requests.push(
      `${response.status} ${method} ${path} ${text.replace(/("(?:tag|traefik[^"]+)",)+/g, "").slice(0, 1000)}`,
    );
    const name = `${method} ${/^((acl|session|catalog|connect)\/[\w-]+|\w+)/.exec(path)?.[0]}`;
    const count = this.counts.get(name) ?? { succeeded: 0, failed: 0 };
    count[response.status === 200 ? "succeeded" : "failed"] += 1;
    this.counts.set(name, count);
    return /^\{"(?:CreateIndex":\d+,"ModifyIndex":\d+,")?(?:ID|AccessorID)":"([^"]+)"/.exec(
      response.body,
    )?.[1];
  }

  #writeKey(): Promise<unknown> {
    const [key, session] = [this.#oneOf(...KEYS), this.#id("session")];
    const cas = `cas=${this.#oneOf("0", "7", "18446744073709551615")}`;
    if (this.#random.chance(0.2)) {
      return this.send("DELETE", `kv/${key}?${this.#oneOf("", "recurse", cas)}`);
    }
    const flags = "flags=18446744073709551615";
    const query = this.#oneOf("", flags, cas, `acquire=${session}`, `release=${session}`);
    // The long value needs two log entries.
    const value = this.#random.chance(0.02) ? "v".repeat(600_000) : this.#oneOf("", "1", "2");
    return this.send("PUT", `kv/${key}?${query}`, value);
  }

  #node() {
    return {
      ID: this.#spell(this.#oneOf(...NODE_IDS)),
      Node: this.#oneOf(...NODES, "N1"),
      Locality: this.#locality(),
      Address: this.#oneOf("10.0.0.1", "10.0.0.2"),
      TaggedAddresses: this.#oneOf(null, {}, { wan: "10.1.0.1" }),
    };
  }

  #service() {
    const [Service, Port] = [this.#oneOf<string>(...MESH_SERVICES), this.#random.between(1, 2)];
    const manyTags = this.#list(200, 200, (at) => `traefik.http.routers.shop-${at}.tls=true`);
    return {
      ID: this.#oneOf("s1", "s2", "S1"),
      Service,
      Port,
      Tags: this.#oneOf(null, [], ["v1"], ["v1", "v2"], manyTags),
      Meta: this.#oneOf(null, {}, { a: "" }, { a: "1" }, { "consul-wan-federation": "1" }),
      Weights: this.#oneOf(undefined, undefined, { Passing: 3, Warning: 0 }, { Passing: 0 }),
      Locality: this.#locality(),
      SocketPath: this.#oneOf("", "", "/run/a.sock"),
      TaggedAddresses: this.#oneOf(null, { "consul-virtual": { Address: "240.0.0.1", Port } }),
      ...this.#oneOf<object>(
        {},
        {},
        { Connect: { Native: true } },
        { Kind: this.#oneOf("mesh-gateway", "terminating-gateway", "ingress-gateway") },
        { Kind: "connect-proxy", Proxy: { DestinationServiceName: "a", Config: { n: Port } } },
        { Kind: "connect-proxy", Proxy: this.#proxy() },
        { Kind: "terminating-gateway", Service: this.#oneOf("exit", "edge") },
      ),
    };
  }

  #proxy() {
    return {
      DestinationServiceName: this.#oneOf(...MESH_SERVICES),
      Mode: this.#oneOf("", "transparent"),
      TransparentProxy: this.#oneOf(undefined, {}, { OutboundListenerPort: 15_002 }),
      AccessLogs: this.#oneOf(undefined, {}, { Enabled: true }),
      Upstreams: this.#list(0, 1, () => ({ DestinationName: "b", LocalBindPort: 9000 })),
    };
  }

  #locality = () => this.#oneOf(undefined, undefined, { Region: "r" }, { Region: "r", Zone: "z" });
  /** Sometimes returns a name or an ID in upper case. */
  #spell = (name: string): string => (this.#random.chance(0.15) ? name.toUpperCase() : name);
  #checkId = (): string => this.#spell(this.#oneOf(...CHECKS));
  #nodeName = (): string => this.#spell(this.#oneOf(...NODES));

  /** Writes what assigns and frees virtual IPs, further config entries, and intentions by name. */
  #writeMesh(): Promise<unknown> {
    const Name = this.#oneOf(...MESH_SERVICES);
    const exact = `connect/intentions/exact?source=${this.#oneOf("*", "a", "b", "A")}&destination=${Name}`;
    const Permissions = [{ Action: "allow", HTTP: { PathPrefix: "/" } }];
    const rule = this.#oneOf<object>({ Action: "allow" }, { Action: "deny" }, { Permissions });
    const Sources = this.#list(1, 2, () => ({ Name: this.#oneOf("*", ...SERVICES), ...rule }));
    const Services = this.#list(0, 2, () => ({ Name: this.#oneOf(...MESH_SERVICES) }));
    const entry = this.#oneOf<{ Kind: string; Name: string; [field: string]: unknown }>(
      { Kind: "service-intentions", Name, Sources },
      { Kind: "service-defaults", Name, Protocol: "http", Mode: this.#oneOf("", "transparent") },
      { Kind: "terminating-gateway", Name: "exit", Services },
      // Its services differ from those of "exit". The same services are an expected failure in
      // equal-replicas-1.16.test.ts.
      { Kind: "terminating-gateway", Name: "Exit", Services: [...Services, { Name: "g" }] },
      { Kind: "mesh", Name: "mesh", TransparentProxy: { MeshDestinationsOnly: true } },
      {
        Kind: "exported-services",
        Name: "default",
        Services: [{ Name, Consumers: [{ Peer: "p" }] }],
      },
    );
    const ManualVIPs = this.#list(0, 2, () => this.#oneOf("10.2.0.1", "10.2.0.2"));
    const body = entry.Kind === "mesh" ? { ...entry, Name: undefined } : entry;
    return this.#oneOf<() => Promise<unknown>>(
      () => this.send("PUT", "config", body),
      () =>
        this.send("DELETE", `config/${entry.Kind}/${entry.Name}${this.#oneOf("", "", "?cas=7")}`),
      () => this.send("DELETE", `config/${entry.Kind}/${entry.Name}`),
      () => this.send("PUT", exact, rule),
      () => this.send("DELETE", exact),
      () => this.send("PUT", "internal/service-virtual-ip", { Service: Name, ManualVIPs }),
    )();
  }

  #check(Node: string) {
    return {
      Node,
      CheckID: this.#random.chance(0.03) ? "" : this.#checkId(),
      Status: this.#oneOf("passing", "passing", "passing", "warning", "critical", ""),
      ServiceID: this.#spell(this.#oneOf("", "", "s1", "s2")),
      Output: this.#oneOf("", "ok"),
      Type: this.#oneOf("", "ttl"),
      Interval: this.#oneOf("", "1s"),
    };
  }

  #register(): Promise<unknown> {
    const node = this.#node();
    return this.send("PUT", "catalog/register", {
      ...node,
      NodeMeta: this.#oneOf(null, {}, { rack: "1" }),
      SkipNodeUpdate: this.#random.chance(0.2),
      Service: this.#oneOf(undefined, this.#service(), this.#service()),
      Checks: this.#list(0, 2, () => this.#check(node.Node)),
    });
  }

  #deregister(): Promise<unknown> {
    const part = this.#oneOf({}, { ServiceID: this.#spell("s1") }, { CheckID: this.#checkId() });
    return this.send("PUT", "catalog/deregister", { Node: this.#nodeName(), ...part });
  }

  #op(): object {
    const Verb = this.#oneOf("set", "set", "set", "cas", "get", "delete", "delete-cas");
    const Node = this.#nodeName();
    const KV = {
      Verb: this.#oneOf(...KV_VERBS.split(" ")),
      Key: this.#oneOf(...KEYS),
      Value: this.#oneOf(null, "MQ=="),
      Session: this.#id("session"),
    };
    return this.#oneOf<object>(
      { KV },
      { KV },
      { Node: { Verb, Node: this.#node() } },
      { Service: { Verb, Node, Service: this.#service() } },
      { Check: { Verb, Check: this.#check(Node) } },
    );
  }

  #writeSession(): Promise<unknown> {
    if (this.#random.chance(0.2)) return this.send("PUT", `session/destroy/${this.#id("session")}`);
    return this.#create("session", "PUT", "session/create", {
      Node: this.#nodeName(),
      Checks: this.#list(0, 1, () => this.#checkId()),
      Behavior: this.#oneOf("release", "delete"),
      LockDelay: this.#oneOf("0s", "1ms"),
    });
  }

  #writeQuery(): Promise<unknown> {
    const Regexp = this.#oneOf("", "^(.*)$", "(", "(a)".repeat(101));
    const query = {
      Name: this.#oneOf("", "q1", "q2", "Q1"),
      Session: this.#oneOf("", "", this.#id("session")),
      Template: this.#oneOf(undefined, { Type: "name_prefix_match", Regexp }),
      Service: {
        Service: this.#oneOf("a", "${name.full}", "${match(1)}", "${nope}", "${"),
        Tags: this.#list(0, this.#oneOf(1, 2000), () => "tag"),
      },
    };
    return this.#writeRecord("query", "POST", "query", query);
  }

  async #writeConfigEntry(): Promise<void> {
    const json = JSON.stringify(this.#oneOf(...this.#entries.entries()));
    const respelled = json.replace(/(?<="(?:Name|Service)":")[a-d](?=")/g, this.#spell);
    const entry = JSON.parse(respelled) as RandomEntry;
    if (this.#random.chance(0.3)) await this.send("DELETE", `config/${entry.Kind}/${entry.Name}`);
    else await this.send("PUT", `config${this.#oneOf("", "", "", "?cas=0")}`, entry);
  }

  #writeIntention(): Promise<unknown> {
    return this.#writeRecord("intention", "POST", "connect/intentions", {
      SourceName: this.#oneOf("*", ...SERVICES),
      DestinationName: this.#spell(this.#oneOf("*", "a", "b")),
      Action: this.#oneOf("allow", "deny"),
      Meta: this.#oneOf(undefined, { a: "1" }),
    });
  }

  #writeAcl(): Promise<unknown> {
    const Name = this.#oneOf("x", "y", "z", "X");
    const links = (kind: Kind) => this.#list(0, 1, () => ({ ID: this.#id(kind) }));
    const ServiceIdentities = this.#list(0, 1, () => ({ ServiceName: "a" }));
    const [kind, record] = this.#oneOf<[Kind, object]>(
      ["policy", { Name, Rules: this.#oneOf("", 'key "a" { policy = "read" }') }],
      ["role", { Name, Policies: links("policy"), ServiceIdentities }],
      ["token", { Policies: links("policy"), Roles: links("role"), ServiceIdentities }],
    );
    return this.#writeRecord(kind, "PUT", `acl/${kind}`, record);
  }

  #writeOther(): Promise<unknown> {
    const Name = this.#spell(this.#oneOf("m", "n"));
    const method = { Name, Type: "jwt", Config: { JWTValidationPubKeys: [PUBLIC_KEY] } };
    const rule = { AuthMethod: Name, BindType: "service", BindName: "a" };
    const Vec = this.#list(8, 8, () => this.#random.float() / 10);
    const coordinate = { Node: this.#nodeName(), Coord: { Vec, Error: 1, Height: 0.001 } };
    const ca = { Provider: "consul", Config: { LeafCertTTL: this.#oneOf("72h", "48h") } };
    return this.#oneOf<() => Promise<unknown>>(
      () => this.send("PUT", "acl/auth-method", method),
      () => this.send("PUT", "acl/auth-method", method),
      () => this.send("DELETE", `acl/auth-method/${Name}`),
      () => this.send("PUT", "acl/binding-rule", rule),
      () => this.send("PUT", "acl/binding-rule", rule),
      () => this.send("PUT", "coordinate/update", coordinate),
      () => this.send("PUT", "connect/ca/configuration", ca),
    )();
  }

  /** Creates, updates or deletes a record that has an ID. */
  #writeRecord(kind: Kind, method: string, path: string, record: object): Promise<unknown> {
    return this.#oneOf(
      () => this.#create(kind, method, path, record),
      () => this.#create(kind, method, path, record),
      () => this.send("PUT", `${path}/${this.#id(kind)}`, record),
      () => this.send("DELETE", `${path}/${this.#id(kind)}`),
    )();
  }

  async #create(
    kind: Kind,
    method: string,
    path: string,
    body: object,
  ): Promise<string | undefined> {
    const id = await this.send(method, path, body);
    if (id !== undefined) this.#ids.set(kind, [...(this.#ids.get(kind) ?? []).slice(-3), id]);
    return id;
  }

  #id(kind: Kind): string {
    return this.#spell(this.#oneOf(...(this.#ids.get(kind) ?? [MISSING_ID])));
  }

  #oneOf<T>(...choices: readonly T[]): T {
    return choices[this.#random.between(0, choices.length - 1)] as T;
  }

  #list<T>(min: number, max: number, create: (at: number) => T): T[] {
    return Array.from({ length: this.#random.between(min, max) }, (_, at) => create(at));
  }
}
