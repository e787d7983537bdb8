/**
 * Tells a token that reads a folder whether `rollcall run` takes settings from it for a service
 * that the token can't see. Otherwise a rollout could look complete while that service rejects it.
 */
import { filterInSteps } from "../../collections/index.ts";
import { runMetadataOf } from "../../status/index.ts";
import { canReadInstance } from "../access/index.ts";
import { indexRow } from "../state/index.ts";
import { cacheKeyOf, permissionKeyOf, queryHandler } from "./blocking-query.ts";
import type { Handlers } from "./handler.ts";
import { partialReader } from "./list-options.ts";

export const hiddenReadersHandler: Handlers<"Internal">["Internal.HiddenReaders"] = queryHandler(
  ({ Prefix, IncludesBelow }, caller) => {
    const reader = partialReader(caller);
    const overlaps = (read: string): boolean =>
      Prefix.startsWith(read) || (IncludesBelow && read.startsWith(Prefix));
    const permissions = reader === undefined ? "" : permissionKeyOf(reader);
    return {
      cacheKey: cacheKeyOf("Internal.HiddenReaders", Prefix, String(IncludesBelow), permissions),
      *evaluate(view) {
        if (reader === undefined) return { Hidden: "no" } as const;
        const hidden = yield* filterInSteps(
          view.services(),
          ({ Node, Service }) =>
            runMetadataOf(Service.Meta).prefixes.some(overlaps) &&
            !canReadInstance(reader, Node, Service.Service),
        );
        return { Hidden: hidden.length > 0 ? "yes" : "no" } as const;
      },
      index: (indexes) => indexes.index(indexRow.services, indexRow.nodes),
    };
  },
);
