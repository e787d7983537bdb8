/** Intention: which services may connect to which. */
import { refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  any,
  bool,
  extension,
  Intention,
  list,
  msgpackCodec,
  pointer,
  reportingUnknownFields,
  requireLocalScope,
  struct,
  text,
  ZERO_INTENTION,
  type IntentionOrigin,
  type Static,
} from "../../model/index.ts";
import {
  answer,
  convertedQueryArgs,
  method,
  query,
  TEXT_REPLY,
  unconvertedReply,
  type ArgsCodec,
  type DatacenterArgs,
} from "./method.ts";
import { datacenterOr, emptyNodeFields, NODE_QUERY, toQuery, type QueryOptions } from "./query.ts";
import { BLOCKING_READ, READ, WRITE } from "./traits.ts";

type Op = "create" | "update" | "upsert" | "delete";
const ApplyRequest = struct("IntentionRequest", {
  Datacenter: text(),
  // `SourcePeer` is sent even if it is empty, as in Consul. Rollcall 3.0.0 takes a request without
  // it for that of an outdated agent.
  Intention: pointer(struct("Intention", { ...Intention.properties, SourcePeer: text() })),
  Mutation: extension(any()),
  Op: text<Op>(),
  Token: text(),
});
type ApplyArgs = DatacenterArgs & {
  /** The operation. `upsert`, and `delete` without an ID, select the intention by its names. */
  readonly Op: Op;
  readonly Intention: Intention;
};

const applyArgs: ArgsCodec<ApplyArgs, Static<typeof ApplyRequest>> = {
  codec: msgpackCodec(ApplyRequest),
  toWire: ({ Datacenter, Token = "", ...args }, own) => ({
    ...args,
    Datacenter: datacenterOr(Datacenter, own),
    Mutation: null,
    Token,
  }),
  fromWire: ({ Intention: given, Mutation, ...args }) => {
    if (Mutation !== null) {
      throw refused("Mutation field is internal only and must not be set via RPC");
    }
    if (given !== null && given.SourcePeer !== "") {
      throw refused(
        "SourcePeer field is not supported on this endpoint. Use config entries instead",
      );
    }
    return { ...args, Intention: given ?? ZERO_INTENTION };
  },
};

const Names = struct("IntentionMatchEntry", {
  Name: text(),
  Namespace: text(),
  Partition: extension(text()),
});
const ENDS = {
  DestinationNS: text(),
  DestinationName: text(),
  DestinationPartition: extension(text()),
  SourceNS: text(),
  SourceName: text(),
  SourcePartition: extension(text()),
};
const LOCAL_ENDS = {
  DestinationNS: "default",
  DestinationPartition: "",
  SourceNS: "default",
  SourcePartition: "",
};
/** The arguments of all queries for intentions, which share one struct in Consul. */
const QUERY_FIELDS = {
  Check: pointer(struct("IntentionQueryCheck", { ...ENDS, SourceType: text() })),
  Exact: extension(
    pointer(
      struct("IntentionQueryExact", { ...ENDS, SourcePeer: text(), SourceSamenessGroup: text() }),
    ),
  ),
  IntentionID: text(),
  Match: pointer(
    struct("IntentionQueryMatch", {
      Entries: list(Names),
      Type: text<"source" | "destination">(),
      WithSamenessGroups: bool(),
    }),
  ),
};
type WireFields = { readonly [K in keyof typeof QUERY_FIELDS]: Static<(typeof QUERY_FIELDS)[K]> };
const NO_FIELDS: WireFields = { Check: null, Exact: null, IntentionID: "", Match: null };

export interface IntentionMatch extends QueryOptions {
  readonly By: "source" | "destination";
  readonly Names: readonly string[];
}
export interface IntentionCheck extends QueryOptions {
  readonly Source: string;
  readonly Destination: string;
}

const matchArgs: ArgsCodec<IntentionMatch> = convertedQueryArgs(QUERY_FIELDS, {
  toWire: ({ By, Names: names }: IntentionMatch) => ({
    ...NO_FIELDS,
    Match: {
      Type: By,
      Entries: names.map((Name) => ({ Name, Namespace: "default", Partition: "" })),
      WithSamenessGroups: false,
    },
  }),
  fromWire: (wire) => {
    const entries = wire.Match?.Entries ?? [];
    for (const entry of entries) requireLocalScope(entry);
    const By = wire.Match?.Type ?? "destination";
    return { ...toQuery(wire), By, Names: entries.map(({ Name }) => Name) };
  },
});

const checkArgs: ArgsCodec<IntentionCheck> = convertedQueryArgs(QUERY_FIELDS, {
  toWire: ({ Source, Destination }: IntentionCheck) => ({
    ...NO_FIELDS,
    Check: {
      ...LOCAL_ENDS,
      SourceName: Source,
      DestinationName: Destination,
      SourceType: "consul",
    },
  }),
  fromWire: (wire) => {
    if (wire.Check === null) throw refused("Check must be specified on args");
    const { SourceName: Source, DestinationName: Destination, SourceType } = wire.Check;
    requireLocalScope(wire.Check);
    if (SourceType !== "consul") throw refused(`unsupported SourceType: ${goQuote(SourceType)}`);
    return { ...toQuery(wire), Source, Destination };
  },
});

type ExactNames = Pick<Intention, "SourcePeer" | "SourceName" | "DestinationName">;
export interface IntentionGet extends QueryOptions {
  readonly IntentionID: string;
  /** The names of the source and the destination, which select the intention if the ID is empty. */
  readonly Exact?: ExactNames;
}

const getArgs: ArgsCodec<IntentionGet> = convertedQueryArgs(QUERY_FIELDS, {
  toWire: ({ IntentionID, Exact }: IntentionGet) => ({
    ...NO_FIELDS,
    IntentionID,
    Exact: Exact === undefined ? null : { ...LOCAL_ENDS, SourceSamenessGroup: "", ...Exact },
  }),
  fromWire: ({ IntentionID, Exact, ...wire }) => {
    if (Exact === null) return { ...toQuery(wire), IntentionID };
    const { SourcePeer, SourceName, DestinationName, ...scope } = Exact;
    requireLocalScope(scope);
    return { ...toQuery(wire), IntentionID, Exact: { SourcePeer, SourceName, DestinationName } };
  },
});

export interface IntentionList extends QueryOptions {
  /**
   * Lists the legacy table, also after the migration. Consul's leader in a secondary datacenter
   * waits until that table is empty in the primary one.
   */
  readonly Legacy?: boolean;
}
const LIST_FIELDS = { ...NODE_QUERY, Legacy: bool() };

const listArgs: ArgsCodec<IntentionList> = convertedQueryArgs(LIST_FIELDS, {
  toWire: ({ Legacy = false }: IntentionList) => ({ ...emptyNodeFields(), Legacy }),
  fromWire: (wire) => ({ ...toQuery(wire), Legacy: wire.Legacy }),
});

export interface Intentions {
  readonly Intentions: readonly Intention[];
  readonly DataOrigin: IntentionOrigin;
}
const RECEIVED = list(reportingUnknownFields(Intention));

const INTENTIONS_REPLY = answer(
  { Intentions: RECEIVED, DataOrigin: extension(text()) },
  {
    toWire: (value: Intentions) => value,
    fromWire: (wire): Intentions => ({
      Intentions: wire.Intentions ?? [],
      DataOrigin: wire.DataOrigin === "config" ? "config" : "legacy",
    }),
  },
);

type Matches = { readonly Matches: readonly (readonly Intention[])[] };

export const INTENTION = {
  "Intention.Apply": method<ApplyArgs, string>({
    ...WRITE,
    timer: "intention.apply",
    args: applyArgs,
    reply: TEXT_REPLY,
  }),
  "Intention.Get": query<IntentionGet, Intentions>({
    ...BLOCKING_READ,
    args: getArgs,
    reply: INTENTIONS_REPLY,
  }),
  "Intention.List": query<IntentionList, Intentions>({
    ...BLOCKING_READ,
    args: listArgs,
    reply: INTENTIONS_REPLY,
  }),
  /**
   * Returns for each name the intentions that can apply, highest precedence first. The intentions
   * of a destination include those with sources in peers.
   */
  "Intention.Match": query<IntentionMatch, Matches>({
    ...BLOCKING_READ,
    args: matchArgs,
    reply: answer(
      { Matches: list(RECEIVED) },
      {
        toWire: ({ Matches }: Matches) => ({
          // Consul's servers reply with nil where nothing matches.
          Matches: Matches.map((found) => (found.length === 0 ? null : found)),
        }),
        fromWire: ({ Matches }) => ({ Matches: (Matches ?? []).map((found) => found ?? []) }),
      },
    ),
  }),
  "Intention.Check": method<IntentionCheck, { readonly Allowed: boolean }>({
    ...READ,
    args: checkArgs,
    reply: unconvertedReply(
      msgpackCodec(struct("IntentionQueryCheckResponse", { Allowed: bool() })),
    ),
  }),
};
