/**
 * Assigns and frees the virtual IPs of services while other commands are applied, and log command
 * 43 UpdateVirtualIP (Consul: agent/consul/state/catalog.go). Every server must assign the same
 * addresses, so the rules are exactly Consul's:
 *
 * - Only the address that was freed last is used again.
 * - An address is freed with the last instance that has the service's name, even if proxies of the
 *   service remain.
 */
import { refused } from "../../../errors/index.ts";
import {
  addressOfVirtualIp,
  CONSUL_SERVICE,
  gatewayVirtualIpTag,
  ipOfOffset,
  offsetOf,
  SYSTEM_METADATA,
  VIRTUAL_IP_TAG,
  type ManualVirtualIpsResult,
  type NodeService,
  type OpaqueRecord,
  type ServiceAddress,
  type ServiceVirtualIp,
} from "../../../model/index.ts";
import { foldCase, joinKey } from "../keys.ts";
import { linkedNamesOf, referencePrefixOf } from "../entry-references.ts";
import { getRecords, getText } from "../opaque-record.ts";
import { indexRow, virtualIpKeyOf } from "../tables.ts";
import type { WriteTx } from "../write-tx.ts";

/** The offset at which the virtual IPs are used up: that of the address 255.255.255.254. */
const END_OFFSET = 0x0fff_fffe;
const GATEWAY = "terminating-gateway";
/**
 * The kinds of config entries that give a service a virtual IP, for as long as it has one of them.
 */
const ENTRY_KINDS = [
  "service-defaults",
  "service-intentions",
  "service-resolver",
  "service-router",
  "service-splitter",
];

const isEnabled = ({ local }: WriteTx, key: string): boolean =>
  Boolean(local.tables.systemMetadata.get(key)?.Value);

const entryOf = ({ local }: WriteTx, kind: string, name: string): OpaqueRecord | undefined =>
  local.tables.configEntries.get(joinKey(kind, foldCase(name)));

/** Returns the address of a service in the catalog of `tx`, and assigns one if it has none. */
function assignVirtualIp({ local, peer: Peer }: WriteTx, Name: string): string {
  const { virtualIps, freeVirtualIps } = local.tables;
  const known = virtualIps.get(virtualIpKeyOf(Peer, Name));
  if (known !== undefined) return addressOfVirtualIp(known);
  let IP = local.remove(freeVirtualIps, "freed")?.IP;
  if (IP === undefined) {
    const offset = offsetOf(freeVirtualIps.get("counter")?.IP ?? null) + 1;
    if (offset === END_OFFSET) throw refused("cannot allocate any more unique service virtual IPs");
    IP = ipOfOffset(offset);
    local.put(freeVirtualIps, { IP, IsCounter: true });
  }
  const Service = { Peer, ServiceName: { Name } };
  const indexes = { CreateIndex: local.index, ModifyIndex: local.index };
  const assigned = { Service, IP, ManualIPs: null, ...indexes };
  local.put(virtualIps, assigned);
  local.bump(indexRow.virtualIps);
  return addressOfVirtualIp(assigned);
}

/** Returns an instance with the tagged addresses of the services that it serves in the mesh. */
export function withVirtualIps(tx: WriteTx, instance: NodeService): NodeService {
  const { Kind, Service, Proxy, Connect, Port } = instance;
  const name = Kind === "connect-proxy" ? Proxy.DestinationServiceName : Connect.Native && Service;
  let added: Record<string, ServiceAddress> | undefined;
  if (name && isEnabled(tx, SYSTEM_METADATA.virtualIps)) {
    added = { [VIRTUAL_IP_TAG]: { Address: assignVirtualIp(tx, name), Port } };
  }
  const gateway = Kind === GATEWAY && tx.peer === "" ? entryOf(tx, GATEWAY, Service) : undefined;
  if (gateway !== undefined && isEnabled(tx, SYSTEM_METADATA.gatewayVirtualIps)) {
    added = { ...added, ...linkedAddresses(tx, gateway) };
  }
  if (added === undefined) return instance;
  return { ...instance, TaggedAddresses: { ...instance.TaggedAddresses, ...added } };
}

const linkedAddresses = (tx: WriteTx, gateway: OpaqueRecord): Record<string, ServiceAddress> =>
  Object.fromEntries(
    linkedNamesOf(gateway).map((name) => [
      gatewayVirtualIpTag(name),
      { Address: assignVirtualIp(tx, name), Port: 0 },
    ]),
  );

interface Release {
  /** The instance that the command has just deleted. */
  readonly deleted?: NodeService;
  /** The stored entry of a gateway that the command replaces. */
  readonly replaced?: OpaqueRecord;
}

/**
 * Frees the address of a service in the catalog of `tx`, unless an instance, a config entry or a
 * terminating gateway needs it.
 */
export function releaseVirtualIp(tx: WriteTx, name: string, release: Release = {}): void {
  const { local } = tx;
  const known = local.tables.virtualIps.get(virtualIpKeyOf(tx.peer, name));
  if (known === undefined || !isEnabled(tx, SYSTEM_METADATA.virtualIps)) return;
  if (tx.tables.services.index("byName").hasPrefix(joinKey(foldCase(name), ""))) return;
  if (ENTRY_KINDS.some((kind) => entryOf(tx, kind, name) !== undefined)) return;
  if (isEnabled(tx, SYSTEM_METADATA.gatewayVirtualIps) && isLinked(tx, name, release)) return;
  local.remove(local.tables.virtualIps, virtualIpKeyOf(tx.peer, name));
  local.put(local.tables.freeVirtualIps, { IP: known.IP, IsCounter: false });
  local.bump(indexRow.virtualIps);
}

/**
 * Returns whether a terminating gateway names the local service, or has included it through its
 * wildcard until this command.
 */
function isLinked(tx: WriteTx, name: string, { deleted, replaced }: Release): boolean {
  const { services, configEntries } = tx.local.tables;
  const instances =
    tx.peer === ""
      ? [deleted]
      : services
          .index("byName")
          .values(joinKey(foldCase(name), ""))
          .map(({ Service }) => Service);
  const matchesWildcard =
    name !== CONSUL_SERVICE && instances.some((one) => one?.Kind === "" && !one.Connect.Native);
  return [name, ...(matchesWildcard ? ["*"] : [])].some((linked) =>
    configEntries
      .index("byService")
      .values(referencePrefixOf(GATEWAY, linked))
      .some((gateway) => gateway !== replaced),
  );
}

/** Returns the service to which a config entry gives a virtual IP; undefined if there is none. */
export function serviceOfEntry(entry: OpaqueRecord): string | undefined {
  const [kind, name] = [getText(entry, "Kind"), getText(entry, "Name")];
  const isWildcard = kind === "service-intentions" && name.includes("*");
  return ENTRY_KINDS.includes(kind) && name !== "" && !isWildcard ? name : undefined;
}

const linksOf = (gateway: OpaqueRecord): string =>
  JSON.stringify(
    getRecords(gateway, "Services").map((service) =>
      ["Name", "CAFile", "CertFile", "KeyFile", "SNI"].map((field) => getText(service, field)),
    ),
  );

/**
 * Assigns and frees the addresses that follow from a config entry, before it is stored.
 *
 * @returns the tagged addresses that the instances of a terminating gateway get; undefined if they
 *   stay the same
 */
export function assignVirtualIpsOfEntry(
  tx: WriteTx,
  entry: OpaqueRecord,
): Readonly<Record<string, ServiceAddress>> | undefined {
  const service = serviceOfEntry(entry);
  if (service !== undefined && isEnabled(tx, SYSTEM_METADATA.virtualIps)) {
    assignVirtualIp(tx, service);
  }
  if (getText(entry, "Kind") !== GATEWAY || !isEnabled(tx, SYSTEM_METADATA.gatewayVirtualIps)) {
    return undefined;
  }
  const replaced = entryOf(tx, GATEWAY, getText(entry, "Name"));
  if (replaced === undefined) return linkedAddresses(tx, entry);
  if (linksOf(replaced) === linksOf(entry)) return undefined;
  const addresses = linkedAddresses(tx, entry);
  // While the gateway has instances, no address is freed, because Consul counts these as instances
  // of the services that the gateway had before.
  const gatewayKey = joinKey(foldCase(getText(entry, "Name")), "");
  if (tx.tables.services.index("byName").hasPrefix(gatewayKey)) return addresses;
  for (const name of linkedNamesOf(replaced)) {
    const isInMesh = tx.tables.services.index("byMesh").hasPrefix(joinKey(foldCase(name), ""));
    if (!Object.hasOwn(addresses, gatewayVirtualIpTag(name)) && !isInMesh) {
      // If the name of the entry changes in upper and lower case, Consul treats the replaced entry
      // as another gateway, which still needs the address.
      if (getText(replaced, "Name") === getText(entry, "Name")) {
        releaseVirtualIp(tx, name, { replaced });
      }
    }
  }
  return addresses;
}

/**
 * Replaces the manual addresses of a service that has a virtual IP, and takes them from other
 * services.
 */
export function setManualVirtualIps(
  tx: WriteTx,
  { Service, ManualIPs }: ServiceVirtualIp,
): ManualVirtualIpsResult {
  const table = tx.tables.virtualIps;
  const { Name } = Service.ServiceName;
  const known = table.get(virtualIpKeyOf(Service.Peer, Name));
  if (known === undefined) return { Found: false, UnassignedFrom: null };
  const taken = new Set(ManualIPs);
  const others = table.rows
    .values()
    .filter((one) => one.Service.ServiceName.Name !== Name)
    .filter((one) => one.ManualIPs?.some((ip) => taken.has(ip)));
  for (const other of others) {
    const kept = other.ManualIPs?.filter((ip) => !taken.has(ip)) ?? [];
    tx.put(table, { ...other, ManualIPs: kept.length === 0 ? null : kept, ModifyIndex: tx.index });
  }
  tx.put(table, { ...known, ManualIPs, ModifyIndex: tx.index });
  tx.bump(indexRow.virtualIps);
  return {
    Found: true,
    UnassignedFrom: others.length === 0 ? null : others.map((one) => one.Service),
  };
}
