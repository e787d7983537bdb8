/** Computes the log commands that make the state match a resource of a peer. Pure. */
import { X509Certificate } from "node:crypto";
import { refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  DEFAULT_SERVICE,
  dialsPeer,
  foldCase,
  PEERING_STATE,
  RegisterRequest,
  sameRecord,
  SIDECAR_SUFFIX,
  TrustBundle,
  virtualIpOf,
  ZERO_CHECK,
  ZERO_PROXY,
  zeroValue,
  type CheckServiceNode,
  type Command,
  type DeregisterRequest,
  type Peering,
} from "../../model/index.ts";
import type { ReadView } from "../state/index.ts";
import type { Update } from "./exporter.ts";
import type { Instance } from "./peer-stream-proto.ts";
import { instancesOf } from "./peering-server.ts";
import { parseAddress } from "./peering-token.ts";
import { INSTANCE_LIST, RESOURCE_TYPE, ROOTS, TEXT_LIST, toInstanceMessage } from "./resources.ts";

/**
 * Returns the commands that store one resource that a peer has sent.
 *
 * @throws {Error} if the resource is invalid
 */
export function importCommands(view: ReadView, peering: Peering, update: Update): Command[] {
  const { type, id, bytes } = update;
  switch (type) {
    case RESOURCE_TYPE.instances:
      return importInstances(view, peering.Name, id, INSTANCE_LIST.decode(bytes).Items);
    case RESOURCE_TYPE.names:
      return keepOnly(view, peering.Name, TEXT_LIST.decode(bytes).Items);
    case RESOURCE_TYPE.roots:
      return importRoots(view, peering, bytes);
    case RESOURCE_TYPE.addresses:
      return importAddresses(peering, TEXT_LIST.decode(bytes).Items);
    default:
      throw refused(`unknown type of resource: ${goQuote(type)}`);
  }
}

const deregister = (PeerName: string, of: Partial<DeregisterRequest>): Command => ({
  type: "Deregister",
  body: { Datacenter: "", Node: "", ServiceID: "", CheckID: "", ...of, PeerName },
});

/** Deletes the imported instances of all other services, and the nodes that have none left. */
export function keepOnly(view: ReadView, peer: string, names: readonly string[]): Command[] {
  const catalog = view.ofPeer(peer);
  const kept = new Set(names.flatMap((name) => [name, name + SIDECAR_SUFFIX]).map(foldCase));
  return catalog.nodes().flatMap(({ Node }) => {
    const all = catalog.servicesOfNode(Node);
    const others = all.filter(({ Service }) => !kept.has(foldCase(Service.Service)));
    if (others.length === all.length) return [deregister(peer, { Node })];
    return others.map(({ Service }) => deregister(peer, { Node, ServiceID: Service.ID }));
  });
}

const keyOf = ({ Node, Service }: CheckServiceNode): string =>
  JSON.stringify([foldCase(Node.Node), foldCase(Service.ID)]);

/**
 * Returns the commands that replace the imported instances of a peer's service with `messages`. New
 * instances are registered before old ones are removed, so that the service always has some.
 */
function importInstances(
  view: ReadView,
  peer: string,
  name: string,
  messages: readonly Instance[],
): Command[] {
  const catalog = view.ofPeer(peer);
  const stored = new Map(instancesOf(catalog, name).map((one) => [keyOf(one), one]));
  const instances = messages.map((message) => toInstance(message, peer, name));
  const commands = instances.flatMap((instance) => {
    const known = stored.get(keyOf(instance));
    stored.delete(keyOf(instance));
    const isSame = known && sameRecord(toInstanceMessage(known), toInstanceMessage(instance));
    if (isSame && hasCurrentVirtualIp(view, peer, known)) return [];
    const checkIds = new Set(instance.Checks?.map(({ CheckID }) => foldCase(CheckID)));
    // The instance's ID can have belonged to another service, whose checks must be removed.
    const replaced = catalog.service(instance.Node.Node, instance.Service.ID);
    const removed = (replaced === undefined ? [] : catalog.checksOf(replaced)).filter(
      ({ CheckID }) => !checkIds.has(foldCase(CheckID)),
    );
    return [
      register(peer, instance),
      ...removed.map(({ Node, CheckID }) => deregister(peer, { Node, CheckID })),
    ];
  });
  const nodes = new Set(instances.map(({ Node }) => foldCase(Node.Node)));
  const isUsed = (node: string): boolean =>
    nodes.has(foldCase(node)) ||
    catalog
      .servicesOfNode(node)
      .some(({ Service }) => foldCase(Service.Service) !== foldCase(name));
  for (const { Node, Service } of stored.values()) {
    const ServiceID = isUsed(Node.Node) ? Service.ID : "";
    commands.push(deregister(peer, { Node: Node.Node, ServiceID }));
  }
  return commands;
}

/**
 * Returns whether an imported proxy has the virtual IP that its service has now; true for an
 * ordinary instance. The state store frees the address with the last instance of a service,
 * although the proxies keep their copy.
 */
const hasCurrentVirtualIp = (
  view: ReadView,
  peer: string,
  { Service }: CheckServiceNode,
): boolean =>
  Service.Kind === "" ||
  virtualIpOf(Service) === view.virtualIp(Service.Proxy.DestinationServiceName, peer)?.address;

const ZERO_REGISTRATION = zeroValue(RegisterRequest);

function register(PeerName: string, { Node, Service, Checks }: CheckServiceNode): Command {
  const { ID, Address, Datacenter, TaggedAddresses, Meta: NodeMeta, Locality } = Node;
  const node = { ID, Node: Node.Node, Address, Datacenter, TaggedAddresses, NodeMeta, Locality };
  return { type: "Register", body: { ...ZERO_REGISTRATION, ...node, Service, Checks, PeerName } };
}

/**
 * Converts a map of a message into that of a record, which is null if it is empty, and has no
 * prototype.
 */
const mapOf = <T>(map: Readonly<Record<string, T>>): Record<string, T> | null =>
  Object.keys(map).length === 0 ? null : Object.assign(Object.create(null) as typeof map, map);

function toInstance(message: Instance, PeerName: string, name: string): CheckServiceNode {
  const { Node, Service, Checks } = message;
  if (!Node?.Node || !Service?.ID || foldCase(Service.Service) !== foldCase(name)) {
    throw refused(`an instance has no node or no ID, or does not belong to ${goQuote(name)}`);
  }
  // Consul's state machine refuses other IDs, so that its servers would diverge.
  if (!/^(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})?$/i.test(Node.ID)) {
    throw refused(`the ID of the node ${goQuote(Node.Node)} is not a UUID`);
  }
  // An exporter replaces all checks by one. Each further one would enlarge the same log command.
  if (Checks.length > 1) throw refused(`the instance ${goQuote(Service.ID)} has several checks`);
  const PeerMeta = Service.Connect?.PeerMeta;
  const isSidecar = Service.Kind === "connect-proxy" && name.endsWith(SIDECAR_SUFFIX);
  if (Service.Kind !== "" && !(isSidecar && Service.Proxy?.DestinationServiceName)) {
    throw refused(`an instance has the kind ${goQuote(Service.Kind)}`);
  }

  return {
    Node: {
      ...Node,
      TaggedAddresses: mapOf(Node.TaggedAddresses),
      Meta: mapOf(Node.Meta),
      CreateIndex: 0,
      ModifyIndex: 0,
    },
    Service: {
      ...DEFAULT_SERVICE,
      ...Service,
      Tags: Service.Tags.length === 0 ? null : Service.Tags,
      Meta: mapOf(Service.Meta),
      TaggedAddresses: mapOf(Service.TaggedAddresses),
      Weights: Service.Weights ?? DEFAULT_SERVICE.Weights,
      Proxy: { ...ZERO_PROXY, ...(isSidecar && Service.Proxy) },
      Connect: { Native: false, ...(isSidecar && PeerMeta && { PeerMeta }) },
      PeerName,
    },
    Checks: Checks.map(({ CheckID, Name, Status }) => ({
      ...ZERO_CHECK,
      Node: Node.Node,
      CheckID,
      Name,
      // Consul sends "maintenance", which DNS would count as healthy, so store it as critical.
      Status: Status === "passing" || Status === "warning" ? Status : "critical",
      ServiceID: Service.ID,
      ServiceName: Service.Service,
      PeerName,
    })),
  };
}

const sameCertificates = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((pem, at) => pem.trim() === b[at]?.trim());

/**
 * Returns the command that stores a peer's trust bundle, if it has changed. Its certificates are
 * checked, because proxies would reject their whole configuration for an invalid one.
 */
function importRoots(view: ReadView, peering: Peering, bytes: Uint8Array): Command[] {
  const roots = ROOTS.decode(bytes);
  const { TrustDomain, RootPEMs, ExportedPartition } = roots;
  const known = view.peerings.trustBundle(peering.Name);
  const isKnown =
    known?.TrustDomain === TrustDomain &&
    known.ExportedPartition === ExportedPartition &&
    [known.RootPEMs, peering.PeerCAPems].every((pems) => sameCertificates(pems, RootPEMs));
  if (isKnown) return [];

  const isValid = RootPEMs.length > 0 && RootPEMs.every((pem) => new X509Certificate(pem).ca);
  if (!isValid || !/^[\w.-]+$/.test(TrustDomain) || !/^[\w-]*$/.test(ExportedPartition)) {
    throw refused("the trust bundle has no certificate authority, or an invalid name");
  }

  // A peer may have this cluster's trust domain only if it also has this cluster's roots, as the
  // datacenters of a federation do. With other roots, the peer could issue certificates for local
  // services.
  const own = view.ca.publicRoots();
  const isOwn = (pem: string): boolean =>
    own.Roots?.some(({ RootCert }) => RootCert.trim() === pem.trim()) === true;
  if (foldCase(TrustDomain) === own.TrustDomain && !RootPEMs.every(isOwn)) {
    throw refused(
      "the peer has the same trust domain as this cluster, but different certificate authorities",
    );
  }

  // During a rotation, the datacenters of a federation still have the former root in common.
  const sent = new Set(RootPEMs.map((pem) => pem.trim()));
  const sharing = view.peerings
    .trustBundles()
    .filter((other) => other.PeerName !== known?.PeerName)
    .filter((other) => foldCase(other.TrustDomain) === foldCase(TrustDomain));
  if (sharing.some((other) => !other.RootPEMs.some((pem) => sent.has(pem.trim())))) {
    throw refused(
      "the peer has the same trust domain as another peer, but different certificate authorities",
    );
  }

  // The intentions for a peer apply to all services of its trust domain.
  const isChanged =
    known !== undefined &&
    (known.TrustDomain !== TrustDomain || known.ExportedPartition !== ExportedPartition);
  if (isChanged && (sharing.length > 0 || foldCase(TrustDomain) === own.TrustDomain)) {
    throw refused(
      "the peer cannot change to a trust domain that is in use: delete the peering, and establish it again",
    );
  }

  const Bundle = { ...TrustBundle.zero, ...roots, PeerName: peering.Name };
  return [{ type: "TrustBundleWrite", body: { Bundle } }];
}

function importAddresses(peering: Peering, addresses: readonly string[]): Command[] {
  if (!dialsPeer(peering) || addresses.length === 0) throw refused("unexpected server addresses");
  for (const address of addresses) parseAddress(address);
  if (sameRecord(addresses.toSorted(), peering.PeerServerAddresses.toSorted())) return [];
  const Peering = { ...peering, State: PEERING_STATE.undefined, PeerServerAddresses: addresses };
  return [{ type: "PeeringWrite", body: { Peering, Secrets: undefined } }];
}
