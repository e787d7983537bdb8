/**
 * Peering: the peerings with other clusters, and their trust bundles. Consul has gRPC methods
 * instead. Each row describes its counterpart: clients call it on a Consul server, and
 * `server/grpc/` serves it.
 */
import { refused } from "../../errors/index.ts";
import { MILLISECOND, parseDuration } from "../../encoding/go/index.ts";
import {
  bytes,
  ImportedService,
  list,
  map,
  msgpackCodec,
  Peering,
  proto,
  ResolvedExportedService,
  ServiceName,
  struct,
  text,
  TrustBundle,
  type MessageType,
} from "../../model/index.ts";
import {
  answer,
  listAnswer,
  PLAIN_QUERY_ARGS,
  query,
  queryArgs,
  requestArgs,
  type DatacenterArgs,
  type GrpcRequest,
  type Method,
  type SameServer,
} from "./method.ts";
import type { Answer, Fields, QueryOptions, Values } from "./query.ts";
import { BLOCKING_READ, WRITE } from "./traits.ts";

const { integer, message, messages, messageType, textMap, texts } = proto;

export interface GrpcCounterpart<Request = object, Response = object> {
  readonly path: string;
  /** The type of the gRPC request, which has the same fields as the arguments of the method. */
  readonly request: MessageType<Request>;
  /** The further fields of the request that only Consul Enterprise accepts. */
  readonly scope: MessageType<Readonly<Record<string, string>>>;
  readonly response: MessageType<Response>;
  /**
   * The type that decodes the index from the response. It is needed because a Consul server that
   * forwards a query omits the index from the metadata.
   */
  readonly index?: MessageType<{ readonly Index: number }>;
}

const pathOf = (name: string): string =>
  `/hashicorp.consul.internal.peering.PeeringService/${name}`;
const partitionIn = (number: number) => messageType({ Partition: proto.text(number) });
const indexIn = (number: number) => messageType({ Index: integer(number, "int64") });
const EMPTY = messageType({});
const NAME = messageType({ Name: proto.text(1) });
const NO_BYTES = new Uint8Array();

function toGrpcRequest<Request extends object>(
  { path, request }: GrpcCounterpart<Request, unknown>,
  args: DatacenterArgs,
  server: SameServer,
): GrpcRequest {
  const { Datacenter, Token = "" } = args;
  // The gRPC methods have no field for a datacenter, so a Consul server cannot forward the request.
  if (Datacenter !== "" && Datacenter !== server.datacenter) {
    throw refused(`The request reached a Consul server. Send it to an agent in ${Datacenter}`);
  }
  const given = Object.entries(args).filter(([, value]) => value !== null && value !== undefined);
  const fields = { ...request.zero, ...Object.fromEntries(given) };
  return { path, token: Token, message: request.encode(fields) };
}

function peeringWrite<F extends Fields, Request extends object, Response extends object>(
  fields: F,
  grpc: GrpcCounterpart<Request, Response>,
): Method<DatacenterArgs & Values<F>, Response> & { readonly grpc: typeof grpc } {
  const { response } = grpc;
  const schema = struct("PeeringRequest", { Datacenter: text(), ...fields }, { Token: text() });
  return {
    grpc,
    ...WRITE,
    args: requestArgs(schema) as never,
    reply: {
      codec: msgpackCodec(bytes()),
      toWire: (reply) => response.encode(reply),
      fromWire: (wire) => response.decode((wire as Uint8Array | null) ?? NO_BYTES),
    },
    fallback: async (_, args, server) =>
      response.decode((await server.callGrpc(toGrpcRequest(grpc, args, server))).response),
  };
}

function peeringQuery<F extends Fields, Request extends object, Response extends object>(
  reads: "store" | "leader",
  fields: F,
  grpc: GrpcCounterpart<Request, Response>,
): Method<QueryOptions & Values<F>, Answer<Response>> & { readonly grpc: typeof grpc } {
  const { response, index } = grpc;
  const callGrpc = async (args: QueryOptions, server: SameServer): Promise<Answer<Response>> => {
    const { response: reply, metadata } = await server.callGrpc({
      ...toGrpcRequest(grpc, args, server),
      metadata: {
        "min-query-index": String(args.MinQueryIndex),
        "max-query-time": `${args.MaxQueryTimeMs}ms`,
        "allow-stale": String(args.Consistency === "stale"),
        "require-consistent": String(args.Consistency === "consistent"),
      },
    });
    const meta = {
      Index: Number(metadata.get("index")) || index?.decode(reply).Index || 1,
      KnownLeader: metadata.get("knownleader") === "true" || args.Consistency !== "stale",
      LastContactMs: (parseDuration(metadata.get("lastcontact") ?? "0") ?? 0) / MILLISECOND,
    };
    return { value: response.decode(reply), meta };
  };

  const method = query<QueryOptions & Values<F>, Response>({
    ...BLOCKING_READ,
    reads,
    args: queryArgs(fields),
    reply: answer(
      { Message: bytes() },
      {
        toWire: (value: Response) => ({ Message: response.encode(value) }),
        fromWire: ({ Message }) => response.decode(Message ?? NO_BYTES),
      },
    ),
    fallback: (_, args, server) => callGrpc(args, server),
  });
  return { ...method, grpc };
}

const onlyRollcall = (): Promise<never> =>
  Promise.reject(
    refused("The request reached a Consul server. Send it to a server that runs Rollcall"),
  );

export const PEERING = {
  "Peering.GenerateToken": peeringWrite(
    { Name: text(), Meta: map(text()), ServerExternalAddresses: list(text()) },
    {
      path: pathOf("GenerateToken"),
      request: messageType({
        Name: proto.text(1),
        Meta: textMap(5),
        ServerExternalAddresses: texts(6),
      }),
      scope: partitionIn(2),
      response: messageType({ PeeringToken: proto.text(1) }),
    },
  ),
  "Peering.Establish": peeringWrite(
    { Name: text(), PeeringToken: text(), Meta: map(text()) },
    {
      path: pathOf("Establish"),
      request: messageType({ Name: proto.text(1), PeeringToken: proto.text(2), Meta: textMap(4) }),
      scope: partitionIn(3),
      response: EMPTY,
    },
  ),
  /** Marks a peering for deletion. */
  "Peering.Delete": {
    ...peeringWrite(
      { Name: text() },
      { path: pathOf("PeeringDelete"), request: NAME, scope: partitionIn(2), response: EMPTY },
    ),
    isVital: true as const,
  },
  /** Gives a peer the secret of its stream, once for the secret of each token. */
  "Peering.ExchangeSecret": peeringWrite(
    { PeerID: text(), EstablishmentSecret: text() },
    {
      path: "/hashicorp.consul.internal.peerstream.PeerStreamService/ExchangeSecret",
      request: messageType({ PeerID: proto.text(1), EstablishmentSecret: proto.text(2) }),
      scope: EMPTY,
      response: messageType({ StreamSecret: proto.text(1) }),
    },
  ),
  /**
   * Returns one peering. The leader answers, because only it knows the state of the stream. A
   * change of that state does not end a blocking query.
   */
  "Peering.Read": peeringQuery(
    "leader",
    { Name: text() },
    {
      path: pathOf("PeeringRead"),
      request: NAME,
      scope: partitionIn(2),
      response: messageType({ Peering: message(1, Peering) }),
    },
  ),
  "Peering.List": peeringQuery(
    "leader",
    {},
    {
      path: pathOf("PeeringList"),
      request: EMPTY,
      scope: partitionIn(1),
      response: messageType({ Peerings: messages(1, Peering) }),
      index: indexIn(2),
    },
  ),
  "Peering.TrustBundleRead": peeringQuery(
    "store",
    { Name: text() },
    {
      path: pathOf("TrustBundleRead"),
      request: NAME,
      scope: partitionIn(2),
      response: messageType({ Bundle: message(2, TrustBundle) }),
      index: indexIn(1),
    },
  ),
  /**
   * The bundles of the peers that can reach a service; with the `Kind` of mesh gateways, those of
   * all peers.
   */
  "Peering.TrustBundleListByService": peeringQuery(
    "store",
    { ServiceName: text(), Kind: text() },
    {
      path: pathOf("TrustBundleListByService"),
      request: messageType({ ServiceName: proto.text(1), Kind: proto.text(4) }),
      scope: messageType({ Namespace: proto.text(2), Partition: proto.text(3) }),
      response: messageType({ Bundles: messages(2, TrustBundle) }),
      index: indexIn(1),
    },
  ),
  "Peering.ExportedServices": query({
    ...BLOCKING_READ,
    isRollcallOnly: true,
    args: PLAIN_QUERY_ARGS,
    reply: listAnswer("Services", ResolvedExportedService),
    fallback: onlyRollcall,
  }),
  "Peering.ImportedServices": query({
    ...BLOCKING_READ,
    isRollcallOnly: true,
    args: PLAIN_QUERY_ARGS,
    reply: listAnswer("Services", ImportedService),
    fallback: onlyRollcall,
  }),
  "Internal.ExportedServicesForPeer": query<
    QueryOptions & { readonly PeerName: string },
    { readonly Services: readonly { readonly Name: string }[] }
  >({
    ...BLOCKING_READ,
    args: queryArgs({ PeerName: text() }),
    reply: listAnswer("Services", ServiceName),
  }),
};
