/**
 * The resources of a peering stream: their types, their encoding, and the form of an instance in
 * them.
 */
import { decode, encode } from "../../grpc/index.ts";
import { isGatewayVirtualIpTag, VIRTUAL_IP_TAG, type CheckServiceNode } from "../../model/index.ts";
import {
  STREAM_RESOURCES,
  type Instance,
  type InstanceList,
  type Roots,
  type TextList,
} from "./peer-stream-proto.ts";

const PREFIX = "type.googleapis.com/hashicorp.consul.internal";

export const RESOURCE_TYPE = {
  /** The resource that contains all instances of one service. */
  instances: `${PREFIX}.peerstream.ExportedService`,
  /** The names of all exported services. The importer deletes the others. */
  names: `${PREFIX}.peerstream.ExportedServiceList`,
  roots: `${PREFIX}.peering.PeeringTrustBundle`,
  /**
   * The resource that contains the addresses of the servers. Only the dialing cluster subscribes to
   * it.
   */
  addresses: `${PREFIX}.peering.PeeringServerAddresses`,
} as const;

function codecOf<Message>(name: string) {
  const type = { name, file: STREAM_RESOURCES.request.file };
  return {
    encode: (message: Message): Uint8Array => encode(type, message as object),
    /**
     * Decodes a message of this type.
     *
     * @throws {GrpcError}
     */
    decode: (bytes: Uint8Array): Message => decode<Message>(type, bytes),
  };
}

export const INSTANCE_LIST = codecOf<InstanceList>("InstanceList");
export const TEXT_LIST = codecOf<TextList>("TextList");
export const ROOTS = codecOf<Roots>("Roots");

/**
 * Returns all that a peer learns of an instance. Virtual IPs are valid only in their own cluster.
 */
export function toInstanceMessage({ Node, Service, Checks }: CheckServiceNode): Instance {
  const { Kind, ID, Address, Port, Weights, EnableTagOverride, SocketPath, Locality } = Service;
  const { DestinationServiceName, DestinationServiceID } = Service.Proxy;
  const { PeerMeta } = Service.Connect;
  const tagged = Object.entries(Service.TaggedAddresses ?? {}).filter(
    ([tag]) => tag !== VIRTUAL_IP_TAG && !isGatewayVirtualIpTag(tag),
  );
  const isProxy = Kind === "connect-proxy";

  return {
    Node: {
      ID: Node.ID,
      Node: Node.Node,
      Address: Node.Address,
      Datacenter: Node.Datacenter,
      TaggedAddresses: Node.TaggedAddresses ?? {},
      Meta: Node.Meta ?? {},
      Locality: Node.Locality,
    },
    Service: {
      Kind,
      ID,
      Service: Service.Service,
      Tags: Service.Tags ?? [],
      Address,
      Meta: Service.Meta ?? {},
      Port: Port || (Service.Ports?.find(({ Default }) => Default)?.Port ?? 0),
      Weights,
      EnableTagOverride,
      Proxy: isProxy ? { DestinationServiceName, DestinationServiceID } : null,
      Connect:
        isProxy && PeerMeta
          ? {
              PeerMeta: { ...PeerMeta, SNI: PeerMeta.SNI ?? [], SpiffeID: PeerMeta.SpiffeID ?? [] },
            }
          : null,
      TaggedAddresses: Object.fromEntries(tagged),
      SocketPath,
      Locality,
    },
    Checks: (Checks ?? []).map(({ CheckID, Name, Status }) => ({
      Node: Node.Node,
      CheckID,
      Name,
      Status,
      ServiceID: ID,
      ServiceName: Service.Service,
    })),
  };
}
