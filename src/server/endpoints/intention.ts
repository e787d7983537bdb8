/** Intention: which services may connect to which. */
import { byPrecedence, decidingIntention } from "../../mesh/intentions/index.ts";
import { refused } from "../../errors/index.ts";
import { LimitError, LIMITS } from "../../limits/index.ts";
import { Intention, validateUuidPrefix, type IntentionOrigin } from "../../model/index.ts";
import { canReadIntention } from "../access/index.ts";
import { indexRow, type IndexView } from "../state/index.ts";
import { afterOtherWrites } from "./after-other-writes.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { allowsByDefault, type Handlers } from "./handler.ts";
import { writeIntention } from "./intention-writes.ts";
import { migrateIntentionsNow } from "./legacy-intention-migration.ts";
import { FilterCache, readableFilter } from "./list-options.ts";

const filters = new FilterCache(Intention, (caller) => caller);

const RESULT = {
  index: (indexes: IndexView, { DataOrigin }: { readonly DataOrigin: IntentionOrigin }): number =>
    indexes.index(DataOrigin === "config" ? indexRow.configEntries : indexRow.intentions),
};

const OPS: ReadonlySet<string> = new Set(["create", "update", "upsert", "delete"]);

export const intentionHandlers: Handlers<"Intention"> = {
  "Intention.Apply": (context, args) =>
    afterOtherWrites(context, "mesh", async () => {
      if (!OPS.has(args.Op)) throw refused(`Invalid Intention operation: ${args.Op}`);
      await migrateIntentionsNow(context);
      return writeIntention(context, args);
    }),
  "Intention.Get": queryHandler(({ IntentionID, Exact }) => {
    const exact = IntentionID === "" ? Exact : undefined;
    const names = exact ? [exact.SourcePeer, exact.SourceName, exact.DestinationName] : [];
    return {
      cacheKey: cacheKeyOf("Intention.Get", IntentionID, ...names),
      evaluate: ({ intentions }) => {
        const { origin: DataOrigin } = intentions;
        const error = exact ? undefined : validateUuidPrefix(IntentionID);
        const table = DataOrigin === "config" ? "config entry" : "intention";
        if (error !== undefined) throw refused(`failed ${table} lookup: ${error}`);
        const found = exact ? intentions.findExact(exact) : intentions.find(IntentionID);
        if (found === undefined) throw refused("Intention not found");
        return { Intentions: [found], DataOrigin };
      },
      ...RESULT,
    };
  }),
  "Intention.List": queryHandler(({ Filter, Legacy = false }, caller) => {
    const { matches, filterKey } = readableFilter(filters, Filter, caller, canReadIntention);
    return {
      cacheKey: cacheKeyOf("Intention.List", String(Legacy), filterKey),
      evaluate: ({ intentions }) => ({
        Intentions: (Legacy ? intentions.legacyRecords() : intentions.all())
          .filter(matches)
          .toSorted(byPrecedence),
        DataOrigin: Legacy ? "legacy" : intentions.origin,
      }),
      ...RESULT,
    };
  }),
  "Intention.Match": queryHandler(({ By, Names }) => {
    return {
      cacheKey: cacheKeyOf("Intention.Match", By, ...Names),
      evaluate: ({ intentions }) => {
        const matchesOf = intentions.matcher(By, Names);
        const found = new Set<Intention>();
        let count = 0;
        const Matches = Names.map((name) => {
          const matches = matchesOf(name);
          for (const intention of matches) found.add(intention);
          count += matches.length;
          if (count - found.size <= LIMITS.repeated_mesh_records.value) return matches;
          const text = "the names match the same intentions too often: ask for fewer names";
          throw new LimitError("repeated_mesh_records", text);
        });
        return { Matches, DataOrigin: intentions.origin };
      },
      ...RESULT,
    };
  }),
  "Intention.Check": (context, { Source, Destination }) => {
    const matches = context.store.view().intentions.match("destination", Destination);
    const deciding = decidingIntention(matches, Source, Destination);
    if (deciding !== undefined) return { Allowed: deciding.Action === "allow" };
    return { Allowed: allowsByDefault(context) };
  },
};
