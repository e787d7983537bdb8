/**
 * ConfigEntry and DiscoveryChain: config entries, and what follows from them.
 *
 * Consul encodes most of these structs as one msgpack raw that contains several values, since the kind of an entry decides
 * about its type. An entry of kind `proxy-defaults` in such a raw is a raw itself.
 */
import { RollcallError } from "../../errors/index.ts";
import {
  any,
  bool,
  bytes,
  CONFIG_ENTRIES,
  DiscoveryChain,
  duration,
  extension,
  isConfigEntryKind,
  list,
  MeshGatewayConfig,
  msgpackCodec,
  ProxyDefaults,
  pointer,
  reportingUnknownFields,
  ServiceConfig,
  ServiceId,
  struct,
  text,
  type Codec,
  type ConfigEntry,
  type ConfigEntryKind,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import { MsgpackReader, MsgpackWriter } from "../../msgpack/index.ts";
import {
  answer,
  answerCodec,
  method,
  NO_REPLY,
  query,
  queryArgs,
  unconvertedReply,
  type ArgsCodec,
  type ReplyCodec,
} from "./method.ts";
import {
  datacenterOr,
  fromMeta,
  QUERY_META,
  toMeta,
  type Answer,
  type QueryOptions,
  type WireMeta,
} from "./query.ts";

/** Values in one raw. */
function rawCodec<T>(
  zero: T,
  values: { read(from: MsgpackReader): T; write(into: MsgpackWriter, value: T): void },
): Codec<T> {
  const codec: Codec<T> = {
    zero,
    read: (from) => from.readEmbedded(from.raw(), values),
    write: (into, value) => {
      const inner = new MsgpackWriter();
      values.write(inner, value);
      into.raw(inner.finish());
    },
    decode: (encoded) => codec.read(new MsgpackReader(encoded)),
    encode: (value) => {
      const into = new MsgpackWriter();
      codec.write(into, value);
      return into.finish();
    },
  };
  return codec;
}

const PROXY_DEFAULTS = msgpackCodec(ProxyDefaults);

/** A struct with a field for an entry, or for a list of entries, of one kind. */
function structCodec(
  kind: string,
  fieldsOf: (entry: TSchema) => Record<string, TSchema>,
): Codec<Readonly<Record<string, unknown>>> {
  const entry = isConfigEntryKind(kind) ? CONFIG_ENTRIES[kind] : struct("ConfigEntry", {});
  const schema = kind === "proxy-defaults" ? bytes() : pointer(entry as TSchema);
  return msgpackCodec(struct("ConfigEntryMessage", fieldsOf(schema))) as Codec<
    Readonly<Record<string, unknown>>
  >;
}
const toField = (entry: ConfigEntry): unknown =>
  entry.Kind === "proxy-defaults" ? PROXY_DEFAULTS.encode(entry as ProxyDefaults) : entry;
const fromField = (from: MsgpackReader, field: unknown): ConfigEntry =>
  field instanceof Uint8Array ? from.readEmbedded(field, PROXY_DEFAULTS) : (field as ConfigEntry);

export interface ConfigEntryArgs {
  readonly Datacenter: string;
  readonly Token?: string;
  readonly Entry: ConfigEntry;
}
export interface ConfigEntryWrite extends ConfigEntryArgs {
  /** With `-cas`: only if the entry still has the `ModifyIndex` of `Entry`, or if there is none with 0. */
  readonly Op: "upsert" | "upsert-cas" | "delete-cas";
}
interface WireWrite {
  readonly Datacenter: string;
  readonly Entry: ConfigEntry | null;
  readonly Op: string;
  readonly Token: string;
}

const writeFields = (Entry: TSchema) => ({ Datacenter: text(), Entry, Op: text(), Token: text() });
const WRITE = rawCodec<WireWrite>(
  { Datacenter: "", Entry: null, Op: "", Token: "" },
  {
    read: (from) => {
      const kind = from.text();
      // Without this, the fields of an unknown kind would be dropped.
      if (!isConfigEntryKind(kind)) throw invalidKind(kind);
      const { Entry, ...request } = structCodec(kind, writeFields).read(from);
      const entry = Entry === null ? null : fromField(from, Entry);
      if (entry !== null && entry.Kind !== kind) {
        throw new RollcallError("wire/malformed", `a config entry whose kind is not ${kind}`);
      }
      return { ...request, Entry: entry } as WireWrite;
    },
    write: (into, { Entry, ...request }) => {
      const kind = Entry?.Kind ?? "";
      into.text(kind);
      structCodec(kind, writeFields).write(into, {
        ...request,
        Entry: Entry && toField(Entry),
      });
    },
  },
);
const invalidKind = (kind: string): RollcallError =>
  new RollcallError("wire/malformed", `invalid config entry kind: ${kind}`);

const writeArgs = <A extends ConfigEntryArgs>(Op: string): ArgsCodec<A, WireWrite> => ({
  codec: WRITE,
  toWire: ({ Datacenter, Entry, Token = "", ...args }, own) => ({
    Datacenter: datacenterOr(Datacenter, own),
    Entry,
    Op,
    Token,
    ...args,
  }),
  fromWire: ({ Entry, ...args }) => {
    if (Entry === null) throw new RollcallError("wire/malformed", "no config entry");
    return { ...args, Entry } as unknown as A;
  },
});

const metaCodec = answerCodec({});

/** The reply to a query whose raw begins with other values than its metadata. */
const rawAnswer = <V extends object, W extends WireMeta>(
  codec: Codec<W>,
  toValue: (wire: W) => V,
  fromValue: (value: V) => Omit<W, keyof WireMeta>,
): ReplyCodec<Answer<V>> => {
  const reply: ReplyCodec<Answer<V>, unknown, W> = {
    codec,
    toWire: ({ value, meta }) => ({ ...fromMeta(meta), ...fromValue(value) }) as W,
    fromWire: (wire) => ({ value: toValue(wire), meta: toMeta(wire) }),
  };
  return reply;
};

type OneEntry = { readonly Entry: ConfigEntry | null };
const ENTRY = rawCodec<OneEntry & WireMeta>(
  { ...metaCodec.zero, Entry: null },
  {
    read: (from) => {
      const kind = from.text();
      const Entry = kind === "" ? null : readEntry(kind, from);
      return { ...metaCodec.read(from), Entry };
    },
    write: (into, { Entry, ...meta }) => {
      into.text(Entry?.Kind ?? "");
      if (Entry !== null) writeEntry(into, Entry);
      metaCodec.write(into, meta);
    },
  },
);

/** Outside of other structs, an entry of kind `proxy-defaults` is a raw too. */
function readEntry(kind: string, from: MsgpackReader): ConfigEntry {
  if (!isConfigEntryKind(kind)) throw invalidKind(kind);
  if (kind === "proxy-defaults") return fromField(from, from.raw());
  return entryCodec(kind).read(from);
}
function writeEntry(into: MsgpackWriter, entry: ConfigEntry): void {
  if (entry.Kind === "proxy-defaults") into.raw(PROXY_DEFAULTS.encode(entry as ProxyDefaults));
  else entryCodec(entry.Kind as ConfigEntryKind).write(into, entry);
}
const entryCodec = (kind: ConfigEntryKind): Codec<ConfigEntry> =>
  msgpackCodec<TSchema>(reportingUnknownFields(CONFIG_ENTRIES[kind])) as Codec<ConfigEntry>;

type EntriesOfKind = { readonly Kind: string; readonly Entries: readonly ConfigEntry[] };
const listFields = (entry: TSchema) => ({
  ...QUERY_META,
  Entries: list(entry),
  Kind: text(),
});
const ENTRIES = rawCodec<EntriesOfKind & WireMeta>(
  { ...metaCodec.zero, Kind: "", Entries: [] },
  {
    read: (from) => {
      from.integer(0, Number.MAX_SAFE_INTEGER);
      const kind = from.text();
      const { Entries, ...wire } = structCodec(kind, listFields).read(from);
      const entries = ((Entries ?? []) as readonly unknown[]).map((field) =>
        fromField(from, field),
      );
      return { ...wire, Entries: entries } as unknown as EntriesOfKind & WireMeta;
    },
    write: (into, { Entries, ...wire }) => {
      into.integer(Entries.length);
      into.text(wire.Kind);
      const fields = { ...wire, Entries: Entries.map(toField) };
      structCodec(wire.Kind, listFields).write(into, fields);
    },
  },
);

type AllEntries = { readonly Entries: readonly ConfigEntry[] };
const ALL_ENTRIES = rawCodec<AllEntries & WireMeta>(
  { ...metaCodec.zero, Entries: [] },
  {
    read: (from) => {
      const count = from.integer(0, Number.MAX_SAFE_INTEGER);
      const Entries: ConfigEntry[] = [];
      while (Entries.length < count) Entries.push(readEntry(from.text(), from));
      return { ...metaCodec.read(from), Entries };
    },
    write: (into, { Entries, ...meta }) => {
      into.integer(Entries.length);
      for (const entry of Entries) {
        into.text(entry.Kind);
        writeEntry(into, entry);
      }
      metaCodec.write(into, meta);
    },
  },
);

const serviceConfigCodec = answerCodec({ ...ServiceConfig.properties, UpstreamConfigs: any() });
type WireServiceConfig = typeof serviceConfigCodec.zero;

interface ListedUpstream {
  readonly Upstream?: { readonly Peer?: string; readonly ServiceName?: { readonly Name?: string } };
  readonly Config?: unknown;
}

/** Consul 1.16 sends a list, which also has the upstreams in peers. Consul 1.8 sends a map. */
function upstreamConfigsOf(wire: unknown): ServiceConfig["UpstreamConfigs"] {
  if (!Array.isArray(wire)) return wire as ServiceConfig["UpstreamConfigs"];
  const local = (wire as readonly ListedUpstream[]).filter(({ Upstream }) => !Upstream?.Peer);
  const entries = local.map(({ Upstream, Config }) => [Upstream?.ServiceName?.Name ?? "", Config]);
  return Object.fromEntries(entries) as ServiceConfig["UpstreamConfigs"];
}

/** A query for one entry, or for all of a kind. */
export interface EntryQuery extends QueryOptions {
  readonly Kind: string;
  readonly Name: string;
}
export interface ServiceConfigQuery extends QueryOptions {
  readonly Name: string;
  readonly UpstreamIDs: readonly Static<typeof ServiceId>[] | null;
  /** Names of upstreams, from older agents. */
  readonly Upstreams: readonly string[] | null;
  /** How the registration of the proxy reaches other datacenters. In Consul since version 1.10. */
  readonly MeshGateway: Static<typeof MeshGatewayConfig>;
}
export interface DiscoveryChainQuery extends QueryOptions {
  readonly Name: string;
  /** Empty: that of the request. */
  readonly EvaluateInDatacenter: string;
  readonly EvaluateInNamespace: string;
  readonly OverrideProtocol: string;
  /** Nanoseconds. */
  readonly OverrideConnectTimeout: number;
  readonly OverrideMeshGateway: Static<typeof MeshGatewayConfig>;
}

export const CONFIG_ENTRY = {
  "ConfigEntry.Apply": method<ConfigEntryWrite, boolean>({
    routing: "leader",
    args: writeArgs("upsert"),
    reply: unconvertedReply(msgpackCodec(bool())),
  }),
  "ConfigEntry.Delete": method<ConfigEntryArgs, void>({
    routing: "leader",
    args: writeArgs("delete"),
    reply: NO_REPLY,
  }),
  "ConfigEntry.Get": query<EntryQuery, OneEntry>({
    args: queryArgs({ Kind: text(), Name: text() }),
    reply: rawAnswer<OneEntry, OneEntry & WireMeta>(
      ENTRY,
      ({ Entry }) => ({ Entry }),
      ({ Entry }) => ({ Entry }),
    ),
  }),
  "ConfigEntry.List": query<EntryQuery, EntriesOfKind>({
    args: queryArgs({ Kind: text(), Name: text() }),
    reply: rawAnswer<EntriesOfKind, EntriesOfKind & WireMeta>(
      ENTRIES,
      ({ Kind, Entries }) => ({ Kind, Entries }),
      ({ Kind, Entries }) => ({ Kind, Entries }),
    ),
  }),
  "ConfigEntry.ListAll": query<
    QueryOptions & {
      /** In Consul since version 1.9. null: those that version 1.8 knows. */
      readonly Kinds: readonly string[] | null;
    },
    AllEntries
  >({
    args: queryArgs({ Kinds: extension(list(text())) }),
    reply: rawAnswer<AllEntries, AllEntries & WireMeta>(
      ALL_ENTRIES,
      ({ Entries }) => ({ Entries }),
      ({ Entries }) => ({ Entries }),
    ),
  }),
  "ConfigEntry.ResolveServiceConfig": query<ServiceConfigQuery, ServiceConfig>({
    args: queryArgs({
      Name: text(),
      UpstreamIDs: list(ServiceId),
      Upstreams: list(text()),
      MeshGateway: extension(MeshGatewayConfig),
    }),
    reply: rawAnswer<ServiceConfig, WireServiceConfig>(
      rawCodec(serviceConfigCodec.zero, serviceConfigCodec),
      (wire) => ({ ...wire, UpstreamConfigs: upstreamConfigsOf(wire.UpstreamConfigs) }),
      (value) => value,
    ),
  }),
  "DiscoveryChain.Get": query<DiscoveryChainQuery, { readonly Chain: DiscoveryChain | null }>({
    args: queryArgs({
      EvaluateInDatacenter: text(),
      EvaluateInNamespace: text(),
      Name: text(),
      OverrideConnectTimeout: duration(),
      OverrideMeshGateway: MeshGatewayConfig,
      OverrideProtocol: text(),
    }),
    reply: answer(
      { Chain: pointer(DiscoveryChain) },
      {
        toWire: (value: { readonly Chain: DiscoveryChain | null }) => value,
        fromWire: ({ Chain }) => ({ Chain }),
      },
    ),
  }),
};
