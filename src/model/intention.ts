/** Intentions: which services may connect to which (Consul HTTP API, "Intentions - Connect"). */
import { expandedSize } from "./expanded-size.ts";
import { isLocalScope } from "./local-scope.ts";
import {
  bool,
  bytes,
  extension,
  int,
  list,
  map,
  omitEmpty,
  pointer,
  struct,
  text,
  time,
  type Static,
} from "./schema.ts";
import { unknownFieldsOf } from "./unknown-fields.ts";
import { zeroValue } from "./zero-value.ts";

/** A condition for a header of an HTTP request. Exactly one of `Present` and the texts is set. */
const HeaderMatch = struct("IntentionHTTPHeaderPermission", {
  Name: text(),
  Present: omitEmpty(bool()),
  Exact: omitEmpty(text()),
  Prefix: omitEmpty(text()),
  Suffix: omitEmpty(text()),
  Regex: omitEmpty(text()),
  Invert: omitEmpty(bool()),
});

/** Allows or denies some HTTP requests. In Consul since version 1.9. */
export const IntentionPermission = struct("IntentionPermission", {
  Action: text<"allow" | "deny">(),
  HTTP: omitEmpty(
    pointer(
      struct("IntentionHTTPPermission", {
        PathExact: omitEmpty(text()),
        PathPrefix: omitEmpty(text()),
        PathRegex: omitEmpty(text()),
        Header: omitEmpty(list(HeaderMatch)),
        Methods: omitEmpty(list(text())),
      }),
    ),
  ),
});
export type IntentionPermission = Static<typeof IntentionPermission>;

export const Intention = struct("Intention", {
  ID: text(),
  Description: text(),
  SourceNS: text(),
  SourceName: text({ description: "Name of a service; * for all" }),
  DestinationNS: text(),
  DestinationName: text({ description: "Name of a service; * for all" }),
  SourceType: text({ description: 'Always "consul"' }),
  Action: omitEmpty(text<"allow" | "deny">({ description: "Absent with Permissions" })),
  Permissions: extension(
    omitEmpty(
      list(IntentionPermission, {
        description: "For HTTP requests: the first that matches decides, else the default policy",
      }),
    ),
  ),
  DefaultAddr: text(),
  DefaultPort: int(),
  Meta: map(text()),
  Precedence: int({ description: "Of several intentions that apply, the highest decides" }),
  CreatedAt: time(),
  UpdatedAt: time(),
  Hash: omitEmpty(bytes()),
  CreateIndex: int(),
  ModifyIndex: int(),
});
export type Intention = Static<typeof Intention>;
export const ZERO_INTENTION = zeroValue(Intention);

/** The action of intentions with permissions is for clients that do not know these. Consul omits it. */
export const withoutFallback = (intention: Intention): Intention =>
  intention.Permissions?.length ? { ...intention, Action: "" as "deny" } : intention;

const FOREIGN_FIELDS: ReadonlySet<string> = new Set(["SourcePeer", "SourcePartition"]);

const hasLocalSource = (intention: Intention): boolean =>
  (intention.SourceNS === "*" || isLocalScope("namespace", intention.SourceNS)) &&
  !unknownFieldsOf(intention).some((name) => FOREIGN_FIELDS.has(name));

/**
 * Returns the intentions of a later Consul as Rollcall can enforce them. Those for sources in peers, partitions and namespaces do not
 * concern local services. One with any other unknown field, such as `JWT`, denies all connections of its source.
 */
export const enforceableIntentions = (intentions: readonly Intention[]): readonly Intention[] =>
  intentions
    .filter(hasLocalSource)
    .map((one) =>
      unknownFieldsOf(one).length === 0 ? one : { ...one, Action: "deny", Permissions: null },
    );

/** Names an intention in a reason or an error, as Consul does. */
export const intentionText = (one: Intention): string =>
  `${one.Action.toUpperCase()} ${one.SourceNS}/${one.SourceName} => ` +
  `${one.DestinationNS}/${one.DestinationName} (ID: ${one.ID}, Precedence: ${one.Precedence})`;

/** For all intentions of a proxy together, in the unit of `expandedSize`. About 400 permissions of one source reach it. */
export const PERMISSIONS_SIZE_MAX = 16 * 1024 * 1024;

/** Returns the size of permissions in the rules of Envoy, where each one that allows repeats all before it. */
export function permissionsSize(permissions: readonly { readonly Action: string }[]): number {
  let [before, total] = [0, 0];
  for (const permission of permissions) {
    before += expandedSize(permission);
    if (permission.Action === "allow") total += before;
  }
  return total + before;
}
