/**
 * Intention.Apply: turns the write of one intention into a change of its `service-intentions`
 * entry.
 */
import {
  mutateIntentions,
  normalizeIntention,
  normalizeIntentions,
  quoteSource,
  sourceOf,
  validateEntry,
  validatePermissionPatterns,
  validateServiceName,
  requireFewPermissions,
} from "../../mesh/intentions/index.ts";
import { refused } from "../../errors/index.ts";
import { goQuote, timeAt } from "../../encoding/go/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";
import {
  configEntryHash,
  foldCase,
  hasKeys,
  requireLocalScope,
  requiresJwt,
  sameRecord,
  unknownFieldsOf,
  validateUuidPrefix,
  type Intention,
  type IntentionMutation,
  type ServiceIntentions,
  type SourceIntention,
} from "../../model/index.ts";
import type { Methods } from "../../rpc/index.ts";
import { faultBesideConsul } from "../gates/entry-gates.ts";
import { configEntryCommand, encodeCommand, intentionCommand } from "../state/index.ts";
import { newId } from "./acl-id.ts";
import { valueOf, type EndpointContext } from "./handler.ts";

type Args = Methods["Intention.Apply"]["args"];
type Context = Pick<EndpointContext, "apply" | "gates" | "platform" | "store">;

const NO_MUTATION: IntentionMutation = {
  ID: "",
  Destination: { Name: "" },
  Source: { Name: "" },
  Value: null,
};

/**
 * Creates, updates or deletes one intention in its `service-intentions` entry.
 *
 * @returns the ID of the intention; "" for a write by name
 * @throws {RollcallError} `request/refused`
 */
export async function writeIntention(context: Context, args: Args): Promise<string> {
  const { Op, Intention: given } = args;
  const { intentions } = context.store.view();
  const entry = intentions.entry(given.DestinationName);
  const stored = entry ?? intentions.entryWithId(given.ID);
  if (stored !== undefined && unknownFieldsOf(stored).length > 0) {
    const fields = unknownFieldsOf(stored).join(", ");
    throw refused(
      `The write would remove ${fields} from the intentions of ${stored.Name}: replace their config entry`,
    );
  }
  // An intention that a client has read carries the JWT of its entry, so only a different one is
  // refused.
  if (requiresJwt(given) && !sameRecord(given.JWT ?? {}, entry?.JWT ?? {})) {
    throw refused("JWT applies to all sources: change it in the service-intentions config entry");
  }
  if (Op === "create") return create(context, args);
  if (Op === "upsert" && given.ID !== "") throw refused("ID must not be specified");
  if (given.ID === "" && Op !== "update") await writeByName(context, Op, given);
  else await writeById(context, args);
  return given.ID;
}

async function create(context: Context, { Intention: given }: Args): Promise<string> {
  if (given.ID !== "") throw refused("ID must be empty when creating a new intention");
  const { intentions } = context.store.view();
  const ID = newId(context, (id) => intentions.entryWithId(id) !== undefined);
  const Value = sourceWithId(context, { ...given, ID });
  await mutate(context, "create", {
    ...NO_MUTATION,
    Destination: { Name: given.DestinationName },
    Value,
  });
  return ID;
}

async function writeById(context: Context, { Op, Intention: given }: Args): Promise<void> {
  const { ID } = given;
  const { intentions } = context.store.view();
  const fault = validateUuidPrefix(ID);
  if (fault !== undefined) {
    throw refused(`Intention lookup failed: failed config entry lookup: ${fault}`);
  }
  const known = intentions.find(ID);
  if (known === undefined) {
    throw refused(
      `Cannot ${Op === "delete" ? "delete" : "modify"} non-existent intention: '${ID}'`,
    );
  }
  if (Op === "delete") return mutate(context, Op, { ...NO_MUTATION, ID });
  if (known.DestinationName !== given.DestinationName) {
    throw refused(
      "Cannot modify Destination partition/namespace/name for an intention once it exists.",
    );
  }
  return mutate(context, "update", { ...NO_MUTATION, ID, Value: sourceWithId(context, given) });
}

function sourceWithId({ platform, store }: Context, given: Intention): SourceIntention {
  const now = timeAt(platform.clock.wallMs());
  const intention = normalizeIntention({ ...given, CreatedAt: now, UpdatedAt: now });
  requireLocalScope(intention);
  const twin = store.view().intentions.findExact(intention);
  // The state machine refuses a duplicate only if its name has the same case, so check the others
  // here.
  if (twin !== undefined && twin.ID !== given.ID && twin.SourceName !== given.SourceName) {
    throw refused(`Source ${goQuote(twin.SourceName)} already has an intention`);
  }
  return sourceOf(intention);
}

async function writeByName(
  context: Context,
  op: "upsert" | "delete",
  given: Intention,
): Promise<void> {
  requireLocalScope(given);
  const entry = context.store.view().intentions.entry(given.DestinationName);
  const Value = op === "delete" ? null : sourceByName(given, entry);
  const name = foldCase(given.SourceName);
  const isNamesake = ({ Name }: SourceIntention): boolean => foldCase(Name) === name;
  const namesakes = entry?.Sources?.filter(isNamesake) ?? [];
  if (Value === null && namesakes.every(({ Peer }) => Peer !== "")) return;
  if (
    entry === undefined ||
    namesakes.every(({ Peer, Name }) => !Peer && Name === given.SourceName)
  ) {
    const [Destination, Source] = [{ Name: given.DestinationName }, { Name: given.SourceName }];
    return mutate(context, op, { ID: "", Destination, Source, Value });
  }
  // Write the whole entry instead of a mutation. A mutation selects a source only by its exact
  // name, so it would replace a peer's source with that name, and miss a name that differs in upper
  // and lower case.
  const others = entry.Sources?.filter((one) => one.Peer !== "" || !isNamesake(one)) ?? [];
  const next = normalizeIntentions({ ...entry, Sources: Value ? [...others, Value] : others });
  const entryOp = next.Sources?.length ? "upsert" : "delete";
  const error = entryOp === "upsert" ? validateEntry(next, "by name") : undefined;
  if (error !== undefined) throw refused(error);
  if (Value !== null) requireWithinLimits(context, next, Value);
  const hashed = { ...next, Hash: configEntryHash(next) };
  const command = configEntryCommand(entryOp, hashed, { isValidated: false });
  valueOf(await context.apply(command, { isDelete: op === "delete" }));
}

function sourceByName(given: Intention, entry: ServiceIntentions | undefined): SourceIntention {
  // An intention that a client has read carries the metadata of its entry, so only different
  // metadata is refused.
  if (hasKeys(given.Meta) && !sameRecord(given.Meta ?? {}, entry?.Meta ?? {})) {
    const exception = entry === undefined ? "" : ", or should be unchanged during an update.";
    throw refused(`Meta must not be specified${exception}`);
  }
  const source = sourceOf({ ...given, ID: "" });
  const error =
    validateServiceName(given.DestinationName) ??
    validateServiceName(source.Name) ??
    validatePermissionPatterns(source.Permissions ?? []);
  if (error !== undefined) throw refused(error);
  requireFewPermissions(source);
  return source;
}

async function mutate(
  context: Context,
  op: Args["Op"],
  mutation: IntentionMutation,
): Promise<void> {
  // Apply the change to a copy first, to keep invalid sources out of the log.
  const next = mutateIntentions(context.store.view().intentions, op, mutation);
  if (next !== undefined && mutation.Value !== null) {
    requireWithinLimits(context, next, mutation.Value);
  }
  const old = context.gates.blockerOf("long source names");
  const sources = next?.Sources ?? [];
  if (old !== undefined && new Set(sources.map(quoteSource)).size < sources.length) {
    throw refused(`Server ${old} must be upgraded to tell long names with the same start apart`);
  }
  valueOf(await context.apply(intentionCommand(op, mutation)));
}

/**
 * Refuses a write that would make an entry too large, or that Consul's servers could not store. An
 * entry that is too large already can be changed, but gets no further source or permissions.
 */
function requireWithinLimits(
  { gates, store }: Context,
  next: ServiceIntentions,
  source: SourceIntention,
): void {
  const countBefore = store.view().intentions.entry(next.Name)?.Sources?.length ?? 0;
  const fault = faultBesideConsul(gates, { ...next, Sources: [source] });
  if (fault !== undefined) throw refused(fault);
  if (!source.Permissions?.length && (next.Sources?.length ?? 0) <= countBefore) return;
  // A secondary datacenter writes the whole entry with one command, so it must fit into one.
  if (encodeCommand(configEntryCommand("upsert", next)).length > LIMITS.command_size.value) {
    throw new LimitError("command_size", `The combined intentions for ${next.Name} are too large`);
  }
}
