/**
 * Intentions: which services may connect to which (Consul HTTP API, "Intentions - Connect"). Servers store one config entry
 * `service-intentions` for each destination. An `Intention` is the view of one of its sources.
 */
import { blake2b256 } from "./blake2b.ts";
import { ENTRY_HEAD, ENTRY_TAIL, newest } from "./entry-fields.ts";
import { foldCase } from "./fold-case.ts";
import { compareKeys, encodeKeyText } from "../go/index.ts";
import { oncePer } from "./repeated-inputs.ts";
import {
  bool,
  bytes,
  extension,
  int,
  list,
  map,
  nullableTime,
  omitEmpty,
  pointer,
  struct,
  text,
  time,
  type Static,
} from "./schema.ts";
import { zeroValue } from "./zero-value.ts";

/** A condition for a header of an HTTP request. Exactly one of `Present` and the texts is set. */
const HeaderMatch = struct("IntentionHTTPHeaderPermission", {
  Name: text(),
  Present: omitEmpty(bool()),
  Exact: omitEmpty(text()),
  Prefix: omitEmpty(text()),
  Suffix: omitEmpty(text()),
  Contains: newest(text()),
  Regex: omitEmpty(text()),
  Invert: omitEmpty(bool()),
  IgnoreCase: newest(bool({ description: "Not with Present or Regex" })),
});

const JWT = omitEmpty(
  pointer(
    struct("IntentionJWTRequirement", {
      Providers: omitEmpty(
        list(
          struct("IntentionJWTProvider", {
            Name: omitEmpty(text()),
            VerifyClaims: omitEmpty(
              list(
                struct("IntentionJWTClaimVerification", {
                  Path: omitEmpty(list(text())),
                  Value: omitEmpty(text()),
                }),
              ),
            ),
          }),
          {
            description: "A request needs a valid token of one of them. Only Envoy verifies tokens",
          },
        ),
      ),
    }),
  ),
);
export type JwtRequirement = Static<typeof JWT>;

/** Allows or denies some HTTP requests. */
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
  JWT,
});
export type IntentionPermission = Static<typeof IntentionPermission>;

const NAME = text({ description: "Name of a service; * for all" });
const TYPE = text({ description: 'Always "consul"' });
const PEER = omitEmpty(text({ description: "The source is a service of this peer" }));
const ACTION = omitEmpty(text<"allow" | "deny" | "">({ description: "Absent with Permissions" }));
const PERMISSIONS = omitEmpty(
  list(IntentionPermission, {
    description: "For HTTP requests: the first that matches decides, else the default policy",
  }),
);
const PRECEDENCE = int({ description: "Of several intentions that apply, the highest decides" });

/** The legacy fields belong to intentions that were created with an ID. Any other write of the entry removes them. */
export const SourceIntention = struct("SourceIntention", {
  Name: NAME,
  Action: ACTION,
  Permissions: PERMISSIONS,
  Precedence: PRECEDENCE,
  LegacyID: omitEmpty(text()),
  Type: TYPE,
  Description: omitEmpty(text()),
  LegacyMeta: omitEmpty(map(text())),
  LegacyCreateTime: omitEmpty(nullableTime()),
  LegacyUpdateTime: omitEmpty(nullableTime()),
  Peer: PEER,
  SamenessGroup: omitEmpty(text({ description: "Not supported" })),
});
export type SourceIntention = Static<typeof SourceIntention>;
export const ZERO_SOURCE_INTENTION = zeroValue(SourceIntention);

/** The intentions for one destination. */
export const ServiceIntentions = struct("ServiceIntentionsConfigEntry", {
  ...ENTRY_HEAD,
  Sources: list(SourceIntention),
  JWT,
  ...ENTRY_TAIL,
});
export type ServiceIntentions = Static<typeof ServiceIntentions>;
export const ZERO_SERVICE_INTENTIONS: ServiceIntentions = {
  ...zeroValue(ServiceIntentions),
  Kind: "service-intentions",
};

const ServiceName = struct("ServiceName", { Name: text() });

/** The change of one source in log command 12. It selects the source by its ID, or by both names. */
export const IntentionMutation = struct("IntentionMutation", {
  ID: text(),
  Destination: ServiceName,
  Source: ServiceName,
  Value: pointer(SourceIntention),
});
export type IntentionMutation = Static<typeof IntentionMutation>;

export const Intention = struct("Intention", {
  CreatedAt: omitEmpty(time()),
  UpdatedAt: omitEmpty(time()),
  ID: omitEmpty(text({ description: "Only of intentions that were created with an ID" })),
  Description: omitEmpty(text()),
  SourceNS: text(),
  SourceName: NAME,
  DestinationNS: text(),
  DestinationName: NAME,
  SourcePartition: extension(omitEmpty(text({ description: "Only default" }))),
  DestinationPartition: extension(omitEmpty(text({ description: "Only default" }))),
  SourcePeer: extension(PEER),
  SourceSamenessGroup: extension(omitEmpty(text({ description: "Not supported" }))),
  SourceType: TYPE,
  Action: ACTION,
  Permissions: extension(PERMISSIONS),
  JWT: extension(JWT),
  DefaultAddr: omitEmpty(text()),
  DefaultPort: omitEmpty(int()),
  Meta: omitEmpty(map(text())),
  Precedence: PRECEDENCE,
  Hash: omitEmpty(bytes()),
  CreateIndex: int(),
  ModifyIndex: int(),
});
export type Intention = Static<typeof Intention>;
export const ZERO_INTENTION = zeroValue(Intention);

/** Where servers store intentions: in the table of Consul 1.8, or in config entries. */
export type IntentionOrigin = "legacy" | "config";

/** The end of a connection by which intentions are selected. */
export type IntentionSide = "source" | "destination";

/** Returns the names of an intention with folded case. Each match reads all intentions, and folding a long name can take a millisecond. */
export const foldedNamesOf = oncePer(
  ({ SourceName, DestinationName }: Intention): Readonly<Record<IntentionSide, string>> => ({
    source: foldCase(SourceName),
    destination: foldCase(DestinationName),
  }),
);

/** Returns the intention with Consul's `Hash`, by which a secondary datacenter finds the changed intentions with an ID. */
export function withIntentionHash(one: Intention): Intention {
  const { ID, Description, SourceNS, SourceName, DestinationNS, DestinationName } = one;
  const names = [SourceNS, SourceName, DestinationNS, DestinationName];
  const precedence = String.fromCharCode(one.Precedence).padEnd(8, "\0");
  const meta = Object.entries(one.Meta ?? {}).toSorted(([a], [b]) => compareKeys(a, b));
  const fields = [
    ID,
    Description,
    ...names,
    one.SourceType,
    one.Action,
    precedence,
    ...meta.flat(),
  ];
  return { ...one, Hash: blake2b256(encodeKeyText(fields.join(""))) };
}

/** Names an intention in a reason, as Consul does. */
export function intentionText(one: Intention): string {
  const id = one.ID === "" ? "" : `ID: ${one.ID}, `;
  const count = one.Permissions?.length ?? 0;
  const decision = count > 0 ? `Permissions: ${count}` : `Action: ${one.Action.toUpperCase()}`;
  return (
    `${one.SourceNS}/${one.SourceName} => ${one.DestinationNS}/${one.DestinationName} ` +
    `(${id}Precedence: ${one.Precedence}, ${decision})`
  );
}
