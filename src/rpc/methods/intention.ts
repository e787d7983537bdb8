/** Intention: which services may connect to which. */
import { RollcallError } from "../../errors/index.ts";
import {
  bool,
  enforceableIntentions,
  Intention,
  list,
  msgpackCodec,
  pointer,
  reportingUnknownFields,
  requireLocalScope,
  struct,
  text,
  type Static,
} from "../../model/index.ts";
import {
  answer,
  convertedQueryArgs,
  listAnswer,
  method,
  PLAIN_QUERY_ARGS,
  query,
  requestArgs,
  TEXT_REPLY,
  unconvertedReply,
  type ArgsCodec,
  type DatacenterArgs,
} from "./method.ts";
import { toQuery, type QueryOptions } from "./query.ts";

const ApplyRequest = struct("IntentionRequest", {
  Datacenter: text(),
  Intention: pointer(Intention),
  Op: text<"create" | "update" | "delete">(),
  Token: text(),
});
const APPLY_ARGS = requestArgs(ApplyRequest);
type ApplyArgs = DatacenterArgs & {
  readonly Op: "create" | "update" | "delete";
  readonly Intention: Intention;
};

const applyArgs: ArgsCodec<ApplyArgs, Static<typeof ApplyRequest>> = {
  codec: APPLY_ARGS.codec,
  toWire: ({ Token = "", ...args }, own) => APPLY_ARGS.toWire({ ...args, Token }, own),
  fromWire: ({ Intention: intention, ...args }) => {
    if (intention === null) throw new RollcallError("wire/malformed", "no intention");
    return { ...args, Intention: intention };
  },
};

const Names = struct("IntentionMatchEntry", { Name: text(), Namespace: text() });
const Check = struct("IntentionQueryCheck", {
  DestinationNS: text(),
  DestinationName: text(),
  SourceNS: text(),
  SourceName: text(),
  SourceType: text(),
});
/** All queries for intentions have the same arguments in Consul. */
const QUERY_FIELDS = {
  Check: pointer(Check),
  IntentionID: text(),
  Match: pointer(
    struct("IntentionQueryMatch", {
      Entries: list(Names),
      Type: text<"source" | "destination">(),
    }),
  ),
};
type WireFields = { readonly [K in keyof typeof QUERY_FIELDS]: Static<(typeof QUERY_FIELDS)[K]> };
const NO_FIELDS: WireFields = { Check: null, IntentionID: "", Match: null };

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
    Match: { Type: By, Entries: names.map((Name) => ({ Name, Namespace: "default" })) },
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
      SourceNS: "default",
      SourceName: Source,
      DestinationNS: "default",
      DestinationName: Destination,
      SourceType: "consul",
    },
  }),
  fromWire: (wire) => {
    requireLocalScope(wire.Check ?? {});
    const { SourceName: Source = "", DestinationName: Destination = "" } = wire.Check ?? {};
    return { ...toQuery(wire), Source, Destination };
  },
});

export const INTENTION = {
  "Intention.Apply": method<ApplyArgs, string>({
    routing: "leader",
    args: applyArgs,
    reply: TEXT_REPLY,
  }),
  "Intention.Get": query<
    QueryOptions & { readonly IntentionID: string },
    { readonly Intentions: readonly Intention[] }
  >({
    args: convertedQueryArgs(QUERY_FIELDS, {
      toWire: ({ IntentionID }: QueryOptions & { readonly IntentionID: string }) => ({
        ...NO_FIELDS,
        IntentionID,
      }),
      fromWire: (wire) => ({ ...toQuery(wire), IntentionID: wire.IntentionID }),
    }),
    reply: listAnswer("Intentions", Intention),
  }),
  "Intention.List": query<QueryOptions, { readonly Intentions: readonly Intention[] }>({
    args: PLAIN_QUERY_ARGS,
    reply: listAnswer("Intentions", reportingUnknownFields(Intention)),
  }),
  /** For each name the intentions that can apply, highest precedence first. */
  "Intention.Match": query<IntentionMatch, { readonly Matches: readonly (readonly Intention[])[] }>(
    {
      args: matchArgs,
      reply: answer(
        { Matches: list(list(reportingUnknownFields(Intention))) },
        {
          // Consul's servers reply with nil where nothing matches.
          toWire: ({ Matches }: { readonly Matches: readonly (readonly Intention[])[] }) => ({
            Matches: Matches.map((found) => (found.length === 0 ? null : found)),
          }),
          fromWire: ({ Matches }) => ({
            Matches: (Matches ?? []).map((found) => enforceableIntentions(found ?? [])),
          }),
        },
      ),
    },
  ),
  "Intention.Check": method<IntentionCheck, { readonly Allowed: boolean }>({
    routing: "by-consistency",
    args: checkArgs,
    reply: unconvertedReply(
      msgpackCodec(struct("IntentionQueryCheckResponse", { Allowed: bool() })),
    ),
  }),
};
