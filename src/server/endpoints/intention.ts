/** Intention: which services may connect to which. */
import { validateLikeConsul } from "../../connect/config-entries/index.ts";
import {
  byPrecedence,
  decidingIntention,
  entryOf,
  foldedNamesOf,
  intentionMatcher,
  normalizeIntention,
} from "../../connect/intentions/index.ts";
import { Intention, timeAt, validateUuidPrefix, withoutFallback } from "../../model/index.ts";
import { canReadIntention, requireIntentionWrite } from "../access/index.ts";
import { indexRow, encodeCommand, intentionCommand, type IndexView } from "../state/index.ts";
import { newId } from "./acl-id.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { refused, valueOf, type EndpointContext, type Handlers } from "./handler.ts";
import { afterOtherWrites } from "./after-other-writes.ts";
import { applyIntentions } from "./intention-writes.ts";
import { FilterCache, readableFilter } from "./list-options.ts";

const filters = new FilterCache(Intention, (caller) => caller);

const RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.intentions),
  weight: (): number => 1,
};

/** Services in one query for matches. A proxy asks for its own. */
const MATCHED_NAMES_MAX = 100;
/** Intentions that the result of one such query can contain again: all names can match the same ones. */
const REPEATED_MAX = 10_000;

/** Returns the intention with its ID and times. */
function prepare(
  context: EndpointContext,
  { Op, Intention: given }: { readonly Op: string; readonly Intention: Intention },
): Intention {
  const { intentions } = context.store.view();
  const now = timeAt(context.platform.clock.wallMs());
  if (Op === "create") {
    if (given.ID !== "") throw refused("ID must be empty when creating a new intention");
    const ID = newId(context, (id) => intentions.find(id) !== undefined);
    return { ...normalizeIntention(given), ID, CreatedAt: now, UpdatedAt: now };
  }
  const fault = validateUuidPrefix(given.ID);
  if (fault !== undefined) {
    throw refused(`Intention lookup failed: failed intention lookup: ${fault}`);
  }
  const known = intentions.find(given.ID);
  const verb = Op === "delete" ? "delete" : "modify";
  if (known === undefined) throw refused(`Cannot ${verb} non-existent intention: '${given.ID}'`);
  if (Op === "delete") return known;
  return { ...normalizeIntention(given), CreatedAt: known.CreatedAt, UpdatedAt: now };
}

/** Returns up to one other intention with the same destination. Writing it again raises the index of their config entry. */
function oneSiblingOf({ store }: EndpointContext, intention: Intention): readonly Intention[] {
  const { destination } = foldedNamesOf(intention);
  const sibling = store
    .view()
    .intentions.all()
    .find((one) => foldedNamesOf(one).destination === destination && one.ID !== intention.ID);
  return sibling === undefined ? [] : [sibling];
}

/** The log entry that deletes or moves an intention contains two intentions. */
const INTENTION_MAX_BYTES = 2_500_000;

export const intentionHandlers: Handlers<"Intention"> = {
  "Intention.Apply": (context, args, _, caller) => {
    const authorizedIndex = context.store.lastIndex;
    return afterOtherWrites(context, "mesh", async () => {
      // The other writes can have given the intention another destination.
      if (caller !== undefined && context.store.lastIndex !== authorizedIndex) {
        requireIntentionWrite(caller, args, context.store.view());
      }
      const intention = prepare(context, args);
      const { configEntries, intentions } = context.store.view();
      if (args.Op === "delete") {
        await applyIntentions(context, {
          removed: [intention],
          current: oneSiblingOf(context, intention),
        });
        return intention.ID;
      }
      const entry = entryOf([intention], intention.DestinationName);
      if (entry !== undefined)
        Array.from(
          validateLikeConsul(configEntries, {
            kind: "service-intentions",
            name: entry.Name,
            next: entry,
          }),
        );
      const command = intentionCommand(args.Op, intention);
      if (encodeCommand(command).length > INTENTION_MAX_BYTES)
        throw refused(`The intention is larger than ${INTENTION_MAX_BYTES} bytes`);
      const known = intentions.find(intention.ID) ?? intention;
      const isMoved = foldedNamesOf(known).destination !== foldedNamesOf(intention).destination;
      if (isMoved) {
        await applyIntentions(context, {
          removed: [],
          current: [intention, ...oneSiblingOf(context, known)],
        });
      } else valueOf(await context.apply(command));
      return intention.ID;
    });
  },
  "Intention.Get": queryHandler(({ IntentionID }) => {
    const error = validateUuidPrefix(IntentionID);
    if (error !== undefined) throw refused(`failed intention lookup: ${error}`);
    return {
      cacheKey: cacheKeyOf("Intention.Get", IntentionID),
      evaluate: ({ intentions }) => {
        const found = intentions.find(IntentionID);
        if (found === undefined) throw refused("Intention not found");
        return { Intentions: [found] };
      },
      ...RESULT,
    };
  }),
  "Intention.List": queryHandler(({ Filter }, caller) => {
    const { matches, filterKey } = readableFilter(
      filters,
      Filter,
      caller,
      canReadIntention,
      withoutFallback,
    );
    return {
      cacheKey: cacheKeyOf("Intention.List", filterKey),
      evaluate: ({ intentions }) => ({
        Intentions: intentions.all().filter(matches).toSorted(byPrecedence),
      }),
      ...RESULT,
      weight: ({ Intentions }) => 1 + Intentions.length,
    };
  }),
  "Intention.Match": queryHandler(({ By, Names }) => {
    if (Names.length > MATCHED_NAMES_MAX) throw refused(`more than ${MATCHED_NAMES_MAX} names`);
    return {
      cacheKey: cacheKeyOf("Intention.Match", By, ...Names),
      evaluate: ({ intentions }) => {
        const matchesOf = intentionMatcher(intentions.all(), By, Names);
        const found = new Set<Intention>();
        let count = 0;
        const Matches = Names.map((name) => {
          const matches = matchesOf(name);
          for (const intention of matches) found.add(intention);
          count += matches.length;
          if (count - found.size <= REPEATED_MAX) return matches;
          throw refused("the names match the same intentions too often: ask for fewer names");
        });
        return { Matches };
      },
      ...RESULT,
      weight: ({ Matches }) => 1 + Matches.flat().length,
    };
  }),
  "Intention.Check": ({ store, acl, defaultIntentionPolicy }, { Source, Destination }) => {
    const deciding = decidingIntention(store.view().intentions.all(), Source, Destination);
    if (deciding !== undefined) return { Allowed: deciding.Action === "allow" };
    if (defaultIntentionPolicy !== "") return { Allowed: defaultIntentionPolicy === "allow" };
    return { Allowed: acl === undefined || acl.tokens.allowsByDefault };
  },
};
