/**
 * Reads of the state store. A view records the dependencies of its reads, so a blocking query wakes
 * when one of them changes, and no endpoint lists dependencies by hand. A read gets each table from
 * `TrackingView`, in exchange for a dependency.
 */
import { ITEMS_PER_STEP, lowerBound, type Steps } from "../../collections/index.ts";
import { refused } from "../../errors/index.ts";
import { compareKeys } from "../../encoding/go/index.ts";
import {
  addressOfVirtualIp,
  clipIntervals,
  isBeforeEnd,
  scanIntervals,
  SYSTEM_METADATA,
  validateUuidPrefix,
  type AutopilotConfig,
  type DirEntry,
  type FederationState,
  type HealthCheck,
  type InstanceGroup,
  type KeyInterval,
  type KeyRange,
  type Node,
  type NodeCoordinate,
  type PeeredServiceName,
  type PreparedQuery,
  type Session,
  type SystemMetadataEntry,
} from "../../model/index.ts";
import { AclView } from "./acl/acl-view.ts";
import { CaView } from "./mesh/ca-view.ts";
import { ConfigEntryView } from "./mesh/config-entry-view.ts";
import { IntentionView } from "./mesh/intention-view.ts";
import { foldCase, joinKey, startsWith } from "./keys.ts";
import { decodeFederationState } from "./record-decoder.ts";
import { part } from "./record-parts.ts";
import { PeeringView } from "./mesh/peering-view.ts";
import { compileQuery, isTemplate } from "./query-template/query-template.ts";
import {
  AUTOPILOT_KEY,
  counted,
  indexRow,
  virtualIpKeyOf,
  type ServiceRecord,
  type TableName,
  type TableReader,
} from "./tables.ts";
import { TrackingView } from "./tracking-view.ts";
import { dependency } from "./watch-registry.ts";

const RANGE_WORK = 8;
/** The limit for the keys in the expired ranges of one command, which must fit into a log entry. */
const RANGES_MAX_CHARS = 256 * 1024;
const ID_PREFIX = /^[0-9a-f]{2}[0-9a-f-]*$/i;

const allKeysFrom = (first: string): readonly KeyInterval[] => [{ first, end: undefined }];

export class ReadView extends TrackingView {
  node(name: string): Node | undefined {
    return this.partOf("nodes", dependency.node(foldCase(name))).get(foldCase(name));
  }

  /** Finds a node by its complete ID. */
  nodeById(id: string): Node | undefined {
    return this.table("nodes", part.nodeId(id)).index("byId").get(foldCase(id));
  }

  /**
   * Finds a node by its name, its ID or a unique prefix of its ID (2 or more hex digits).
   *
   * @param isReadable the IDs of other nodes are ignored: otherwise a caller could find them out,
   *   digit by digit
   */
  nodeByNameOrId(nameOrId: string, isReadable = (_node: string) => true): Node | undefined {
    const named = this.node(nameOrId);
    if (named !== undefined || !ID_PREFIX.test(nameOrId)) return named;
    const found: Node[] = [];
    const prefix = foldCase(nameOrId);
    // Scan by the first two digits only, so that the duration of the lookup does not tell whether
    // further digits match a node that the caller may not read.
    const byId = this.table("nodes", part.nodeId(prefix)).index("byId");
    byId.forPrefix(prefix.slice(0, 2), (node, id) => {
      if (isReadable(node.Node) && id.startsWith(prefix)) found.push(node);
      return found.length < 2;
    });
    return found.length === 1 ? found[0] : undefined;
  }

  /** Returns all nodes, sorted by name. */
  nodes(): Node[] {
    return this.table("nodes").rows.values();
  }

  /** Returns whether a session holds a key with this prefix. */
  hasLockUnder(prefix: string): boolean {
    return this.#kvUnder(prefix).index("locked").hasPrefix(prefix);
  }

  /** Returns the number of keys in the KV store. */
  keyCount(): number {
    return this.table("kv").size;
  }

  nodeCount(): number {
    return this.table("nodes").size;
  }

  /** Returns the names of all services, sorted. */
  serviceNames(kind?: string): string[] {
    const groups = this.partOf("services", dependency.serviceNames())
      .propertiesOf(counted.kind)
      .filter(({ property }) => kind === undefined || property[2] === kind);
    return [...new Set(groups.map(({ property: [, name] }) => name))];
  }
  /** Returns the tags of all services by their names, both sorted. */
  tagsByService(): Readonly<Record<string, readonly string[]>> {
    const tags = Object.create(null) as Record<string, string[]>;
    const services = this.partOf("services", dependency.serviceNames());
    for (const name of this.serviceNames()) tags[name] = [];
    for (const { property } of services.propertiesOf(counted.tag)) {
      tags[property[1]]?.push(property[2]);
    }
    const merged = new Map<string, Set<string>>();
    for (const { property } of services.propertiesOf(counted.tagList)) {
      const [, name, , list] = property;
      const distinct = merged.get(name) ?? new Set(tags[name]);
      merged.set(name, distinct);
      for (const tag of list ?? []) distinct.add(tag);
    }
    for (const [name, distinct] of merged) tags[name] = [...distinct].toSorted();
    return tags;
  }
  /** Returns the number of instances for each service name and kind, sorted by name and kind. */
  instanceGroups(): readonly InstanceGroup[] {
    const groups = this.table("services").propertiesOf(counted.kind);
    return groups.map(({ property: [, name, kind], count }) => ({ name, kind, count }));
  }

  /** Returns all instances of all services, sorted by node and ID. */
  services(): ServiceRecord[] {
    return this.table("services").rows.values();
  }

  /** Returns the instances of a service, sorted by node and ID. */
  instances(service: string): ServiceRecord[] {
    const services = this.partOf("services", dependency.row(indexRow.service(service)));
    return services.index("byName").values(joinKey(foldCase(service), ""));
  }
  /** Returns the name of a service as its first instance spells it; undefined if it has none. */
  serviceName(service: string): string | undefined {
    const services = this.partOf("services", dependency.row(indexRow.service(service)));
    let name: string | undefined;
    services.index("byName").forPrefix(joinKey(foldCase(service), ""), (instance) => {
      name = instance.Service.Service;
      return false;
    });
    return name;
  }
  /**
   * Returns the instances that serve a service in the mesh: its sidecar proxies and its
   * Connect-native instances.
   */
  meshInstances(service: string): ServiceRecord[] {
    return this.table("services", part.mesh(service))
      .index("byMesh")
      .values(joinKey(foldCase(service), ""));
  }
  /**
   * Returns the same as `instances`, for a result that contains neither their nodes nor their
   * checks, and therefore does not depend on them.
   */
  registrations(service: string): ServiceRecord[] {
    return this.table("services", part.service(service))
      .index("byName")
      .values(joinKey(foldCase(service), ""));
  }
  /**
   * Makes the result depend on the nodes and checks of all instances of a service. That takes one
   * dependency, instead of two for each node.
   */
  dependOnService(service: string): void {
    this.partOf("services", dependency.row(indexRow.service(service)));
  }
  /** Returns the instances that serve any service in the mesh. */
  allMeshInstances(): ServiceRecord[] {
    return this.table("services").index("byMesh").values();
  }
  /**
   * Returns the instances with this address or tagged address. The addresses of their nodes do not
   * count.
   */
  instancesAt(address: string): ServiceRecord[] {
    return this.table("services", part.address(address))
      .index("byAddress")
      .values(joinKey(address, ""));
  }
  /** Returns the node of an instance. */
  nodeOf({ Node, Service }: ServiceRecord): Node | undefined {
    return this.joined("nodes", Node, Service.Service).get(foldCase(Node));
  }
  /**
   * Returns the checks of a stored instance, sorted by ID.
   *
   * @param owner "node" for the checks of the instance's node itself
   */
  checksOf(
    { Node, Service }: ServiceRecord,
    owner: "instance" | "node" = "instance",
  ): HealthCheck[] {
    const id = owner === "node" ? "" : Service.ID;
    const checks = this.joined("checks", Node, Service.Service).index("byInstance");
    return checks.values(joinKey(foldCase(Node), foldCase(id), ""));
  }

  service(node: string, id: string): ServiceRecord | undefined {
    const key = joinKey(foldCase(node), foldCase(id));
    return this.table("services", key).get(key);
  }
  check(node: string, id: string): HealthCheck | undefined {
    return this.partOf("checks", dependency.nodeChecks(foldCase(node))).get(
      joinKey(foldCase(node), foldCase(id)),
    );
  }
  servicesOfNode(name: string): ServiceRecord[] {
    const services = this.partOf("services", dependency.nodeServices(foldCase(name)));
    return services.rows.values(joinKey(foldCase(name), ""));
  }
  checksOfNode(name: string): HealthCheck[] {
    const checks = this.partOf("checks", dependency.nodeChecks(foldCase(name)));
    return checks.rows.values(joinKey(foldCase(name), ""));
  }
  checksOfService(name: string): HealthCheck[] {
    const checks = this.partOf("checks", dependency.serviceChecks(foldCase(name)));
    return checks.index("byService").values(joinKey(foldCase(name), ""));
  }
  /**
   * Returns the checks that have a status.
   *
   * @param state "any" for all checks
   */
  checksInState(state: string): HealthCheck[] {
    if (state === "any") return this.table("checks").rows.values();
    const checks = this.partOf("checks", dependency.checkStatus(state));
    return checks.index("byStatus").values(joinKey(state, ""));
  }

  key(key: string): DirEntry | undefined {
    return this.partOf("kv", dependency.key(key)).get(key);
  }
  /** Returns up to `limit` entries that expire until an instant, in milliseconds since 1970. */
  expiredKeys(untilMs: number, limit: number): readonly DirEntry[] {
    const expired: DirEntry[] = [];
    for (const entry of this.table("kv").queue) {
      if ((entry.ExpiresAt ?? Infinity) > untilMs || expired.length >= limit) break;
      expired.push(entry);
    }
    return expired;
  }
  /**
   * Returns ranges of neighboring keys that have all expired, sorted. The work is limited: finding
   * and deleting the first key of a range takes `RANGE_WORK` times as long as another one.
   */
  expiredRanges(untilMs: number, workMax: number): readonly KeyRange[] {
    const kv = this.table("kv");
    const isExpired = ({ ExpiresAt = Infinity }: DirEntry): boolean => ExpiresAt <= untilMs;
    const ranges: KeyRange[] = [];
    const found = new Set<string>();
    let sizeChars = 0;
    for (const entry of kv.queue) {
      if (!isExpired(entry) || sizeChars >= RANGES_MAX_CHARS) break;
      const First = entry.Key;
      if (found.has(First)) continue;
      let Last = First;
      const foundMax = workMax - ranges.length * RANGE_WORK;
      if (found.size >= foundMax) break;
      for (const [key, next] of kv.rows.entriesFrom(First)) {
        const count = found.size;
        if (count >= foundMax || !isExpired(next) || key[0] !== First[0]) break;
        // Stop at a range that was found before.
        if (found.add(key).size === count) break;
        Last = key;
      }
      ranges.push({ First, Last });
      sizeChars += First.length + Last.length;
    }
    return ranges.toSorted((a, b) => compareKeys(a.First, b.First));
  }
  /**
   * Yields the entries with the prefix whose keys come after `after`, in order. The state must not
   * change meanwhile.
   *
   * @param intervals sorted parts of the prefix. Other keys are not visited, because the duration
   *   would tell their names.
   */
  *keysAfter(prefix: string, after: string, intervals = allKeysFrom(prefix)): Generator<DirEntry> {
    if (intervals.length === 0) return;
    const { rows } = this.#kvUnder(prefix);
    const rest = clipIntervals(intervals, { first: after, end: undefined });
    for (const entry of scanIntervals(rest, (first) => rows.entriesFrom(first))) {
      if (!startsWith(entry.Key, prefix)) return;
      if (entry.Key !== after || after === "") yield entry;
    }
  }
  /** Returns the entries with the prefix. See `keysAfter` for `intervals`. */
  *keysInSteps(prefix: string, intervals = allKeysFrom(prefix)): Steps<DirEntry[]> {
    const entries: DirEntry[] = [];
    if (intervals.length === 0) return entries;
    const { rows } = this.#kvUnder(prefix);
    for (let at = 0, interval; (interval = intervals[at]) !== undefined;) {
      const current = interval;
      const isInside = (key: string) => startsWith(key, prefix) && isBeforeEnd(key, current);
      const next = yield* rows.collectInSteps(current.first, isInside, entries);
      if (next === undefined || isBeforeEnd(next, current)) break;
      at = lowerBound(intervals, (one) => !isBeforeEnd(next, one), at + 1);
    }
    return entries;
  }
  keysUnder(prefix: string): DirEntry[] {
    return this.#kvUnder(prefix).rows.values(prefix);
  }
  #kvUnder(prefix: string) {
    return this.partOf("kv", dependency.keyPrefix(prefix));
  }
  /**
   * Returns the highest index of the tombstones for keys under a prefix; 0 without any. These are
   * tombstones whose key starts with the prefix, and those of deleted trees that contained it.
   * Consul ignores the second kind: its index of `a/` can decrease when the tree `a` is deleted.
   *
   * @param intervals the parts of the prefix that count
   */
  *tombstoneIndex(prefix: string, intervals = allKeysFrom(prefix)): Steps<number> {
    if (intervals.length === 0) return 0;
    // Reaping does not invalidate this dependency. It could only lower the index, which would end
    // blocking queries although no key has changed.
    const { rows } = this.partOf("tombstones", dependency.keyPrefix(prefix));
    let highest = 0;
    if (rows.size === 0) return highest;
    const tombstones = scanIntervals(intervals, (first) => {
      for (const [, { Index }] of rows.prefixesOf(first)) highest = Math.max(highest, Index);
      return rows.entriesFrom(first);
    });
    let count = 0;
    for (const { Key, Index } of tombstones) {
      if (++count % ITEMS_PER_STEP === 0) yield;
      if (!startsWith(Key, prefix)) break;
      highest = Math.max(highest, Index);
    }
    return highest;
  }
  /**
   * Returns the index of the tombstone that `count` older ones precede; undefined if there are
   * fewer.
   */
  tombstoneIndexAt(count: number): number | undefined {
    let olderCount = 0;
    for (const { Index } of this.table("tombstones").queue) {
      if (olderCount++ === count) return Index;
    }
    return undefined;
  }

  session(id: string): Session | undefined {
    return this.partOf("sessions", dependency.session(foldCase(id))).get(foldCase(id));
  }
  sessions(): Session[] {
    return this.table("sessions").rows.values();
  }
  sessionsOfNode(node: string): Session[] {
    const sessions = this.partOf("sessions", dependency.nodeSessions(foldCase(node)));
    return sessions.index("byNode").values(joinKey(foldCase(node), ""));
  }

  /** Reads of tokens, policies, roles, binding rules and auth methods. */
  get acl(): AclView {
    return new AclView(this.#reader());
  }

  /** Reads of the mesh's certificate authority. */
  get ca(): CaView {
    return new CaView(this.#reader());
  }

  get peerings(): PeeringView {
    return new PeeringView(this.#reader());
  }

  get configEntries(): ConfigEntryView {
    return new ConfigEntryView(this.#reader());
  }

  get intentions(): IntentionView {
    const format = (): string | undefined => this.systemMetadata(SYSTEM_METADATA.intentionFormat);
    return new IntentionView(format, this.#reader());
  }

  #reader(): TableReader<TableName> {
    return (name, key) => this.table(name, key);
  }

  federationState(datacenter: string): FederationState | undefined {
    const key = foldCase(datacenter);
    const record = this.table("federationStates", key).get(key);
    return record && decodeFederationState(record);
  }

  /** Returns all federation states, sorted by datacenter. */
  federationStates(): FederationState[] {
    return this.table("federationStates").rows.values().map(decodeFederationState);
  }

  /**
   * Returns a value of the system metadata, or undefined if it is not set.
   *
   * @param key one of `SYSTEM_METADATA`
   */
  systemMetadata(key: string): string | undefined {
    return (
      this.partOf("systemMetadata", dependency.systemMetadata(key)).get(key)?.Value || undefined
    );
  }
  /** @param prefix in lower case */
  systemMetadataWithPrefix(prefix: string): SystemMetadataEntry[] {
    return [...this.table("systemMetadata").rows.values(prefix)];
  }
  /**
   * Returns the virtual IP of a service, and those that an operator has assigned; undefined if it
   * has none.
   *
   * @param peer "" for a local service
   */
  virtualIp(
    service: string,
    peer = "",
  ): Readonly<{ address: string; manual: readonly string[] }> | undefined {
    const key = virtualIpKeyOf(peer, service);
    const record = this.table("virtualIps", key).get(key);
    return record && { address: addressOfVirtualIp(record), manual: record.ManualIPs ?? [] };
  }
  /** Returns the local or the imported services that have a virtual IP. */
  servicesWithVirtualIp(origin: "local" | "imported"): PeeredServiceName[] {
    const isImported = origin === "imported";
    return this.table("virtualIps", isImported ? part.imported : undefined)
      .rows.values()
      .map(({ Service }) => Service)
      .filter(({ Peer }) => (Peer !== "") === isImported);
  }

  autopilot(): AutopilotConfig | undefined {
    return this.table("autopilot").get(AUTOPILOT_KEY);
  }

  /** Returns the network coordinates of all nodes, sorted by node and segment. */
  coordinates(): NodeCoordinate[] {
    return this.table("coordinates").rows.values();
  }
  /** Returns one coordinate per network segment. */
  coordinatesOfNode(node: string): NodeCoordinate[] {
    return this.table("coordinates", part.node(node)).rows.values(joinKey(foldCase(node), ""));
  }

  preparedQuery(id: string): PreparedQuery | undefined {
    return this.partOf("preparedQueries", dependency.preparedQuery(foldCase(id))).get(foldCase(id));
  }
  /** Returns all prepared queries, sorted by ID. */
  preparedQueries(): PreparedQuery[] {
    return this.table("preparedQueries").rows.values();
  }
  /**
   * Finds a query by ID, else by exact name, else renders the template whose name is the longest
   * prefix of the given name.
   *
   * @throws {RollcallError} `request/refused` for a template's ID
   */
  resolveQuery(idOrName: string): PreparedQuery | undefined {
    const preparedQueries = this.table("preparedQueries");
    if (idOrName === "") return undefined;
    const isId = validateUuidPrefix(idOrName) === undefined;
    const byId = isId ? preparedQueries.get(foldCase(idOrName)) : undefined;
    if (byId !== undefined) {
      if (!isTemplate(byId)) return byId;
      const text = "prepared query templates can only be resolved up by name, not by ID";
      throw refused(text);
    }
    const name = foldCase(idOrName);
    const named = preparedQueries.index("byName").get(name);
    if (named !== undefined) return isTemplate(named) ? rendered(named, idOrName) : named;
    for (const [, template] of preparedQueries.index("byPrefix").prefixesOf(name)) {
      return rendered(template, idOrName);
    }
    return undefined;
  }
}

const rendered = (template: PreparedQuery, name: string): PreparedQuery =>
  compileQuery(template).render(name);
