/**
 * Finds the records of a state that some versions of Consul would drop, or stop at. Each result
 * names a record and its feature.
 */
import { newestFieldOf } from "../../mesh/config-entries/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { oncePer } from "../../model/index.ts";
import type { ReadView } from "./read-view.ts";

export type RecordFinder = (view: ReadView) => readonly string[];

// A leader repeats the search each minute, so the result for each entry is cached.
const fieldOf = oncePer(newestFieldOf);

export const entriesAfterConsul116: RecordFinder = ({ configEntries }) =>
  configEntries.stored().flatMap((entry) => {
    const field = fieldOf(entry);
    return field === undefined ? [] : [`${entry.Kind} ${entry.Name} (${field})`];
  });

export const recordsWithTemplatedPolicies: RecordFinder = ({ acl }) => [
  ...acl
    .roles()
    .filter(({ TemplatedPolicies }) => TemplatedPolicies?.length)
    .map(({ Name }) => `role ${Name} (TemplatedPolicies)`),
  ...acl
    .bindingRules()
    .filter(({ BindType }) => BindType.endsWith("policy"))
    .map(({ ID, BindType }) => `binding rule ${ID} (BindType ${BindType})`),
  ...acl
    .tokens()
    .filter(({ TemplatedPolicies }) => TemplatedPolicies?.length)
    .map(({ AccessorID }) => `token ${AccessorID} (TemplatedPolicies)`),
];

/**
 * Finds the keys that have a TTL. It returns one result for all of them, because there can be
 * millions.
 */
export const keysWithTtl: RecordFinder = (view) =>
  view.expiredKeys(Infinity, 1).map(({ Key }) => `keys with a TTL, such as ${goQuote(Key)}`);
