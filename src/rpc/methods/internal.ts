/** Internal: dumps of the catalog for the web UI, user events, and the gossip keyring. */
import { refused } from "../../errors/index.ts";
import { timeAt } from "../../encoding/go/index.ts";
import {
  bool,
  bytes,
  CATALOG_OVERVIEW,
  CATALOG_SUMMARY,
  CheckServiceNode,
  extension,
  HISTORY_FILTER,
  HISTORY_PAGE,
  HistoryPurge,
  int,
  list,
  map,
  ManualVirtualIps,
  ManualVirtualIpsResult,
  msgpackCodec,
  NodeInfo,
  PurgeStatus,
  ServerPurge,
  struct,
  summarizeCatalog,
  text,
  type CatalogOverview,
  type CatalogSummary,
  type HistoryFilter,
  type HistoryPage,
  type Static,
} from "../../model/index.ts";
import { peerQueryArgs } from "./catalog.ts";
import {
  answer,
  answerCodec,
  convertedQueryArgs,
  method,
  requestArgs,
  unconvertedReply,
  PLAIN_QUERY_ARGS,
  query,
  queryArgs,
  serverMethod,
  type ReplyCodec,
  type WireAnswer,
} from "./method.ts";
import {
  fromMeta,
  fromNear,
  fromPeer,
  PEER_QUERY,
  selectedBy,
  toPeer,
  type PeerQuery,
  QUERY_SOURCE,
  toNear,
  toQuery,
  type NodeQuery,
  type QueryOptions,
  type Values,
} from "./query.ts";
import type { EventFire, KeyringRequest, KeyringResponse } from "./server-hooks.ts";
import { BLOCKING_READ, CATALOG_READ, WRITE } from "./traits.ts";

export interface NodeDump {
  readonly Dump: readonly NodeInfo[];
  /** The nodes of all peers; absent if there are none. */
  readonly ImportedDump?: readonly NodeInfo[];
}
const NODE_DUMP = answer(
  { Dump: list(NodeInfo), ImportedDump: extension(list(NodeInfo)) },
  {
    toWire: ({ Dump, ImportedDump }: NodeDump) => ({ Dump, ImportedDump: ImportedDump ?? null }),
    fromWire: ({ Dump, ImportedDump }, args: PeerQuery) => ({
      Dump: selectedBy(args, Dump),
      ...(ImportedDump?.length ? { ImportedDump } : {}),
    }),
  },
);

export interface ServiceDump {
  /** The instances of this cluster. Empty if the query selects a peer. */
  readonly Nodes: readonly CheckServiceNode[];
  /** The instances of the selected peer, or else of all peers; absent if there are none. */
  readonly ImportedNodes?: readonly CheckServiceNode[];
}

/**
 * A request to delete the history. `Index` is that of the last command whose changes are deleted,
 * and the leader sets it.
 */
type PurgeRequest = Readonly<{ Datacenter: string; Token: string; Index: number }>;
const PURGE = {
  rate: "write",
  isVital: true,
  args: requestArgs(struct("PurgeRequest", { Datacenter: text(), Token: text(), Index: int() })),
  reply: unconvertedReply(msgpackCodec(HistoryPurge)),
  fallback: () => Promise.reject(refused("The leader cannot purge the history: it runs Consul")),
} as const;

type KeyPurgeRequest = Readonly<{
  Datacenter: string;
  Token: string;
  Key: string;
  Recurse: boolean;
}>;
const KEY_PURGE = {
  routing: "leader",
  isIdempotent: true,
  args: requestArgs(
    struct("KeyPurgeRequest", { Datacenter: text(), Token: text(), Key: text(), Recurse: bool() }),
  ),
  reply: unconvertedReply(msgpackCodec(PurgeStatus)),
  fallback: () =>
    Promise.reject(refused("A server doesn't support purging keys. Upgrade it first")),
} as const;
const OwnPurgeRequest = struct("OwnPurgeRequest", {
  Datacenter: text(),
  Token: text(),
  ID: text(),
  Index: int(),
  WallMs: int(),
});

const SERVICE_DUMP_QUERY = {
  ...PEER_QUERY,
  ServiceKind: text(),
  Source: QUERY_SOURCE,
  UseServiceKind: bool(),
};

/** Metadata of replies that do not come from a query. */
const NO_META = fromMeta({ Index: 1, KnownLeader: true, LastContactMs: 0 });

const KEYRING_OPERATIONS: readonly string[] = ["list", "install", "use", "remove"];
const KEYRING_RESPONSES = {
  Responses: list(
    struct("KeyringResponse", {
      WAN: bool(),
      Datacenter: text(),
      Segment: text(),
      Messages: map(text()),
      Keys: map(int()),
      PrimaryKeys: map(int()),
      NumNodes: int(),
      Error: text(),
    }),
  ),
};
const KEYRING_REPLY: ReplyCodec<
  readonly KeyringResponse[],
  unknown,
  WireAnswer<typeof KEYRING_RESPONSES>
> = {
  codec: answerCodec(KEYRING_RESPONSES),
  toWire: (Responses) => ({ ...KEYRING_REPLY.codec.zero, Responses }),
  fromWire: ({ Responses }) => Responses ?? [],
};

const nodeDump = query<QueryOptions, NodeDump>({
  ...BLOCKING_READ,
  returnsServices: "all",
  args: PLAIN_QUERY_ARGS,
  reply: NODE_DUMP,
});

export const INTERNAL = {
  "Internal.AssignManualServiceVIPs": method<ManualVirtualIps, ManualVirtualIpsResult>({
    ...WRITE,
    args: requestArgs(ManualVirtualIps),
    reply: unconvertedReply(msgpackCodec(ManualVirtualIpsResult)),
  }),
  "Internal.NodeDump": nodeDump,
  /**
   * Summarizes the health of the whole catalog. Consul does not have this method: with its servers,
   * the client reads all records, and the summary has no times.
   */
  "Internal.CatalogSummary": query<QueryOptions, CatalogSummary>({
    ...BLOCKING_READ,
    returnsServices: "all",
    reads: "leader",
    isRollcallOnly: true,
    args: PLAIN_QUERY_ARGS,
    reply: answer(CATALOG_SUMMARY, { toWire: (value) => value, fromWire: (wire) => wire }),
    fallback: async (call, args) => {
      const { value, meta } = await call("Internal.NodeDump", nodeDump, args);
      return { value: summarizeCatalog(value.Dump), meta };
    },
  }),
  /** Whether a service that the caller may not read takes its settings from a folder. */
  "Internal.HiddenReaders": query<
    QueryOptions & Readonly<{ Prefix: string; IncludesBelow: boolean }>,
    Readonly<{ Hidden: "yes" | "no" | "unknown" }>
  >({
    ...BLOCKING_READ,
    isRollcallOnly: true,
    args: queryArgs({ Prefix: text(), IncludesBelow: bool() }),
    reply: answer(
      { Hidden: text<"yes" | "no" | "unknown">() },
      { toWire: (value) => value, fromWire: ({ Hidden }) => ({ Hidden }) },
    ),
    fallback: async () => ({
      value: { Hidden: "unknown" },
      meta: { Index: 1, KnownLeader: true, LastContactMs: 0 },
    }),
  }),
  /** Counts the nodes, services and checks by their health. */
  "Internal.CatalogOverview": query<QueryOptions, CatalogOverview>({
    ...BLOCKING_READ,
    returnsServices: "all",
    args: PLAIN_QUERY_ARGS,
    reply: answer(CATALOG_OVERVIEW, { toWire: (value) => value, fromWire: (wire) => wire }),
  }),
  /** Returns one node with its services and checks. `Dump` is empty for an unknown node. */
  "Internal.NodeInfo": query<NodeQuery, NodeDump>({
    ...CATALOG_READ,
    returnsServices: "of-node",
    args: peerQueryArgs({ Node: text() }),
    reply: NODE_DUMP,
  }),
  /** Returns every instance of every service. */
  "Internal.ServiceDump": query<PeerQuery, ServiceDump>({
    ...CATALOG_READ,
    returnsServices: "all",
    args: convertedQueryArgs(SERVICE_DUMP_QUERY, {
      toWire: (args, own) => ({
        ...fromPeer(args),
        ServiceKind: "",
        Source: fromNear(args, own),
        UseServiceKind: false,
      }),
      fromWire: (wire) => ({ ...toQuery(wire), ...toNear(wire), ...toPeer(wire.PeerName) }),
    }),
    reply: answer(
      { Nodes: list(CheckServiceNode), ImportedNodes: extension(list(CheckServiceNode)) },
      {
        toWire: (
          { Nodes, ImportedNodes },
          { UseServiceKind, ServiceKind }: Values<typeof SERVICE_DUMP_QUERY>,
        ) => {
          const ofKind = (all: readonly CheckServiceNode[]) =>
            UseServiceKind ? all.filter(({ Service }) => Service.Kind === ServiceKind) : all;
          return {
            Nodes: ofKind(Nodes),
            ImportedNodes: ImportedNodes ? ofKind(ImportedNodes) : null,
          };
        },
        fromWire: ({ Nodes, ImportedNodes }, { PeerName }: PeerQuery) => ({
          Nodes: PeerName ? [] : (Nodes ?? []),
          ...(ImportedNodes?.length ? { ImportedNodes } : {}),
        }),
      },
    ),
  }),
  /** A page of the history. Consul does not have this method. */
  "Internal.RecentChanges": query<QueryOptions & HistoryFilter, HistoryPage>({
    ...BLOCKING_READ,
    reads: "leader",
    replySize: "large",
    isRollcallOnly: true,
    args: queryArgs(HISTORY_FILTER),
    reply: answer(HISTORY_PAGE, {
      toWire: (value) => value,
      fromWire: ({ Server, Since, Gaps, Changes, Omitted, Next }) => ({
        Server,
        Since,
        Gaps,
        Changes,
        Omitted,
        Next,
      }),
    }),
    fallback: async () => ({
      value: { Server: "", Since: timeAt(0), Gaps: [], Changes: [], Omitted: null, Next: "" },
      meta: { Index: 1, KnownLeader: true, LastContactMs: 0 },
    }),
  }),
  /**
   * Deletes the history on all servers of the datacenter. Consul does not have this method, nor the
   * next.
   */
  "Internal.PurgeHistory": method<PurgeRequest, HistoryPurge>({
    ...PURGE,
    routing: "leader",
    isIdempotent: true,
  }),
  "Internal.PurgeOwnHistory": method<PurgeRequest, HistoryPurge>({
    ...PURGE,
    routing: "any-server",
  }),
  /**
   * Erases the past values of keys on all servers. Rollcall 3.0.0 has none of these three methods.
   * It would ignore a key in `Internal.PurgeHistory`, and delete the whole history.
   */
  "Internal.PurgeKeys": method<KeyPurgeRequest, PurgeStatus>({
    ...KEY_PURGE,
    rate: "write",
    isVital: true,
  }),
  "Internal.PurgeStatus": method<KeyPurgeRequest, PurgeStatus>({ ...KEY_PURGE, rate: "read" }),
  "Internal.OwnPurgeStatus": method<Static<typeof OwnPurgeRequest>, ServerPurge>({
    routing: "any-server",
    rate: "read",
    args: requestArgs(OwnPurgeRequest),
    reply: unconvertedReply(msgpackCodec(ServerPurge)),
  }),
  "Internal.EventFire": serverMethod<EventFire, void>({
    rate: "write",
    args: queryArgs({ Name: text(), Payload: bytes() }),
    reply: { codec: answerCodec({}), toWire: () => NO_META, fromWire: () => undefined },
    handle: (hooks, event, signal) => hooks.fireEvent(event, signal),
  }),
  "Internal.KeyringOperation": serverMethod<KeyringRequest, readonly KeyringResponse[]>({
    rate: "read",
    args: queryArgs({
      Operation: text<KeyringRequest["Operation"]>(),
      Key: text(),
      Forwarded: bool(),
      LocalOnly: bool(),
      RelayFactor: int(),
    }),
    reply: KEYRING_REPLY,
    handle: (hooks, request, signal) => {
      checkKeyringRequest(request);
      return hooks.keyring(request, signal);
    },
  }),
};

function checkKeyringRequest({ Operation, LocalOnly }: KeyringRequest): void {
  if (!KEYRING_OPERATIONS.includes(Operation)) {
    throw refused(`unknown keyring operation "${Operation}"`);
  }
  if (LocalOnly && Operation !== "list") {
    const text = "argument error: LocalOnly can only be used for List operations";
    throw refused(text);
  }
}
