/**
 * ConfigEntry and DiscoveryChain: config entries, and what follows from them.
 *
 * Consul encodes most of these structs as one msgpack raw that contains several values, since the
 * kind of an entry decides about its type.
 */
import { reasonOf, refused } from "../../errors/index.ts";
import {
  any,
  bool,
  CONFIG_ENTRY_REQUEST,
  DiscoveryChain,
  duration,
  entryOfRecord,
  entryRecordCodec,
  extension,
  list,
  listCodec,
  MeshGatewayConfig,
  msgpackCodec,
  pointer,
  rawCodec,
  recordCodec,
  recordOfEntry,
  struct,
  text,
  type Codec,
  type ConfigEntry,
  type OpaqueRecord,
  type ServiceConfig,
  type Static,
} from "../../model/index.ts";
import { MsgpackReader, MsgpackWriter } from "../../encoding/msgpack/index.ts";
import {
  SERVICE_CONFIG_ARGS,
  SERVICE_CONFIG_REPLY,
  type ServiceConfigQuery,
} from "./service-config.ts";
import {
  answer,
  answerCodec,
  method,
  query,
  queryArgs,
  unconvertedReply,
  type ArgsCodec,
  type MethodAlias,
  type ReplyCodec,
} from "./method.ts";
import {
  datacenterOr,
  DEFAULT_QUERY,
  fromMeta,
  toMeta,
  type Answer,
  type QueryOptions,
  type WireMeta,
} from "./query.ts";
import { BLOCKING_READ, DELETE, WRITE } from "./traits.ts";

/**
 * A write of a config entry. An operation that ends in `-cas` succeeds only if the stored entry has
 * the `ModifyIndex` of `Entry`, where 0 means that none is stored.
 */
export interface ConfigEntryWrite<Op extends string> {
  readonly Datacenter: string;
  readonly Token?: string;
  readonly Entry: ConfigEntry;
  readonly Op: Op;
  /** Whether the entry has a field that Consul 1.16 would drop without an error. */
  readonly hasNewestFields?: boolean;
  /** Whether the intentions in the entry keep their IDs, metadata and times. */
  readonly isRestore?: boolean;
}
type WireWrite = Required<Omit<ConfigEntryWrite<string>, "hasNewestFields" | "isRestore">>;

const textOf = (value: unknown): string => (typeof value === "string" ? value : "");

const WRITE_CODEC: Codec<WireWrite> = {
  zero: { Datacenter: "", Entry: null as never, Op: "", Token: "" },
  read: (from) => {
    const { Datacenter, Entry, Op, Token } = CONFIG_ENTRY_REQUEST.read(from);
    const entry = entryOfRecord(Entry as OpaqueRecord);
    return { Datacenter: textOf(Datacenter), Entry: entry, Op: textOf(Op), Token: textOf(Token) };
  },
  write: (into, { Datacenter, Entry, Op, Token }) =>
    CONFIG_ENTRY_REQUEST.write(into, { Datacenter, Entry: recordOfEntry(Entry), Op, Token }),
  decode: (encoded) => WRITE_CODEC.read(new MsgpackReader(encoded)),
  encode: (args) => {
    const into = new MsgpackWriter();
    WRITE_CODEC.write(into, args);
    return into.finish();
  },
};

/**
 * Returns the codec for the arguments of a write of a config entry.
 *
 * @param ops the first one replaces all that are not listed, as in Consul
 */
const writeArgs = <Op extends string>(
  ...ops: readonly [Op, ...Op[]]
): ArgsCodec<ConfigEntryWrite<Op>, WireWrite> => ({
  codec: WRITE_CODEC,
  toWire: ({ Datacenter, Entry, Op, Token = "" }, own) => ({
    Datacenter: datacenterOr(Datacenter, own),
    Entry,
    Op,
    Token,
  }),
  fromWire: (wire) => ({ ...wire, Op: ops.find((op) => op === wire.Op) ?? ops[0] }),
});

const metaCodec = answerCodec({});

/**
 * Returns the codec for the reply to a query, where the reply is one msgpack raw in which other
 * values precede the metadata.
 */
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

const readEntry = (kind: string, from: MsgpackReader): ConfigEntry =>
  entryOfRecord(entryRecordCodec(kind).read(from));
const writeEntry = (into: MsgpackWriter, entry: ConfigEntry): void =>
  entryRecordCodec(entry.Kind).write(into, recordOfEntry(entry));

type EntriesOfKind = { readonly Kind: string; readonly Entries: readonly ConfigEntry[] };
const listOfKind = (kind: string) => recordCodec({ Entries: listCodec(entryRecordCodec(kind)) });
const ANY = msgpackCodec(any());
const ENTRIES = rawCodec<EntriesOfKind & WireMeta>(
  { ...metaCodec.zero, Kind: "", Entries: [] },
  {
    read: (from) => {
      from.integer(0, Number.MAX_SAFE_INTEGER);
      const Kind = from.text();
      const { Entries, ...meta } = listOfKind(Kind).read(from) ?? {};
      const records = (Array.isArray(Entries) ? Entries : []) as readonly OpaqueRecord[];
      return {
        ...metaCodec.decode(ANY.encode(meta)),
        Kind,
        Entries: records.map((record) => entryOfRecord(record)),
      };
    },
    write: (into, { Entries, Kind, ...meta }) => {
      into.integer(Entries.length);
      into.text(Kind);
      const fields = ANY.decode(metaCodec.encode(meta)) as OpaqueRecord;
      listOfKind(Kind).write(into, { ...fields, Entries: Entries.map(recordOfEntry), Kind });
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

/** A query for one entry, or for all of a kind. */
export interface EntryQuery extends QueryOptions {
  readonly Kind: string;
  readonly Name: string;
}
export interface DiscoveryChainQuery extends QueryOptions {
  readonly Name: string;
  /** The datacenter for which the chain is compiled. Empty means the datacenter of the request. */
  readonly EvaluateInDatacenter: string;
  readonly EvaluateInNamespace: string;
  readonly EvaluateInPartition: string;
  readonly OverrideProtocol: string;
  /** The connect timeout that replaces those of the config entries, in nanoseconds. */
  readonly OverrideConnectTimeout: number;
  readonly OverrideMeshGateway: Static<typeof MeshGatewayConfig>;
}

type EntryUpsert = ConfigEntryWrite<"upsert" | "upsert-cas">;
const apply = method<EntryUpsert, boolean>({
  ...WRITE,
  args: writeArgs("upsert", "upsert-cas"),
  reply: unconvertedReply(msgpackCodec(bool())),
});

const get = query<EntryQuery, OneEntry>({
  ...BLOCKING_READ,
  isCachedForDns: true,
  args: queryArgs({ Kind: text(), Name: text() }),
  reply: rawAnswer<OneEntry, OneEntry & WireMeta>(
    ENTRY,
    ({ Entry }) => ({ Entry }),
    ({ Entry }) => ({ Entry }),
  ),
});

/** The name of `ConfigEntry.Apply` for an entry with `hasNewestFields`. Consul does not have it. */
const APPLY_NEWEST = "ConfigEntry.ApplyNewest";

export const CONFIG_ENTRY_ALIASES: Readonly<Record<string, MethodAlias<"ConfigEntry.Apply">>> = {
  "ConfigEntry.Apply": { target: "ConfigEntry.Apply", args: apply.args, reply: apply.reply },
  [APPLY_NEWEST]: {
    target: "ConfigEntry.Apply",
    args: {
      ...apply.args,
      fromWire: (wire) => ({ ...apply.args.fromWire(wire), hasNewestFields: true }),
    },
    reply: apply.reply,
  },
};

export const CONFIG_ENTRY = {
  "ConfigEntry.Apply": method<EntryUpsert, boolean>({
    ...apply,
    timer: "config_entry.apply",
    variant: { name: "ConfigEntry.Restore", flag: "isRestore" },
    wireName: ({ hasNewestFields }) => (hasNewestFields ? APPLY_NEWEST : "ConfigEntry.Apply"),
    // The server lacks `ConfigEntry.ApplyNewest`, so it runs Consul. Test its version by asking for
    // a `file-system-certificate`: versions that know this kind also know most of the newest
    // fields.
    fallback: async (call, args) => {
      const { Datacenter, Token = "" } = args;
      const probe = {
        ...DEFAULT_QUERY,
        Datacenter,
        Token,
        Kind: "file-system-certificate",
        Name: "",
      };
      await call("ConfigEntry.Get", get, probe).catch((error: unknown) => {
        // Consul checks the kind before the permission, so a denied read shows that it knows the
        // kind.
        if (reasonOf(error) === "permission-denied") return;
        if (reasonOf(error) !== "config-kind-unknown") throw error;
        throw refused(
          "A server runs a version of Consul that does not support all fields in this config entry. Replace the servers first.",
        );
      });
      return call("ConfigEntry.Apply", apply, args);
    },
  }),
  /** Deletes a config entry. `Deleted` is false if the condition of `delete-cas` is not met. */
  "ConfigEntry.Delete": method<
    ConfigEntryWrite<"delete" | "delete-cas">,
    { readonly Deleted: boolean }
  >({
    ...DELETE,
    timer: "config_entry.delete",
    args: writeArgs("delete", "delete-cas"),
    reply: unconvertedReply(msgpackCodec(struct("ConfigEntryDeleteResponse", { Deleted: bool() }))),
  }),
  "ConfigEntry.Get": get,
  "ConfigEntry.List": query<EntryQuery, EntriesOfKind>({
    ...BLOCKING_READ,
    args: queryArgs({ Kind: text(), Name: text() }),
    reply: rawAnswer<EntriesOfKind, EntriesOfKind & WireMeta>(
      ENTRIES,
      ({ Kind, Entries }) => ({ Kind, Entries }),
      ({ Kind, Entries }) => ({ Kind, Entries }),
    ),
  }),
  "ConfigEntry.ListAll": query<
    QueryOptions & {
      /** The kinds of entries to list, or null for `DEFAULT_LISTED_KINDS`. */
      readonly Kinds: readonly string[] | null;
    },
    AllEntries
  >({
    ...BLOCKING_READ,
    args: queryArgs({ Kinds: extension(list(text())) }),
    reply: rawAnswer<AllEntries, AllEntries & WireMeta>(
      ALL_ENTRIES,
      ({ Entries }) => ({ Entries }),
      ({ Entries }) => ({ Entries }),
    ),
  }),
  "ConfigEntry.ResolveServiceConfig": query<ServiceConfigQuery, ServiceConfig>({
    ...BLOCKING_READ,
    args: SERVICE_CONFIG_ARGS,
    reply: SERVICE_CONFIG_REPLY,
  }),
  "DiscoveryChain.Get": query<DiscoveryChainQuery, { readonly Chain: DiscoveryChain | null }>({
    ...BLOCKING_READ,
    reads: "ca",
    args: queryArgs({
      EvaluateInDatacenter: text(),
      EvaluateInNamespace: text(),
      EvaluateInPartition: text(),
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
