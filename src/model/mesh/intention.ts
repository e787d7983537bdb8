/**
 * Intentions: which services may connect to which (Consul HTTP API, "Intentions - Connect").
 * Servers store one config entry `service-intentions` for each destination. An `Intention` is the
 * view of one of its sources.
 */
import { MESH_MEANINGS } from "../catalog/mesh-meanings.ts";
import { COMMON_MEANINGS, RAFT_INDEXES } from "../schema/common-meanings.ts";
import { blake2b256 } from "../acl/blake2b.ts";
import { ENTRY_HEAD, ENTRY_TAIL, newest } from "./entry-fields.ts";
import { foldCase } from "../catalog/fold-case.ts";
import { compareKeys, encodeKeyText } from "../../encoding/go/index.ts";
import { oncePer } from "../repeated-inputs.ts";
import {
  bool,
  bytes,
  described,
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
} from "../schema/schema.ts";
import { zeroValue } from "../schema/zero-value.ts";

/** The fields that an intention and a source in a config entry share. */
const MEANINGS = {
  Description: "A human-readable explanation of why the intention exists.",
  Unused: "Has no effect. Stored for compatibility with early Consul clients.",
};

/** A condition for a header of an HTTP request. Exactly one of `Present` and the texts is set. */
const HeaderMatch = struct("IntentionHTTPHeaderPermission", {
  Name: text({ description: MESH_MEANINGS.HeaderName }),
  Present: omitEmpty(bool({ description: MESH_MEANINGS.Present })),
  Exact: omitEmpty(text({ description: MESH_MEANINGS.Exact })),
  Prefix: omitEmpty(text({ description: MESH_MEANINGS.Prefix })),
  Suffix: omitEmpty(text({ description: MESH_MEANINGS.Suffix })),
  Contains: newest(text({ description: "Matches if the value contains this string." })),
  Regex: omitEmpty(text({ description: MESH_MEANINGS.Regex })),
  Invert: omitEmpty(bool({ description: MESH_MEANINGS.Invert })),
  IgnoreCase: newest(
    bool({
      description:
        "If true, the comparison is case-insensitive. Can't be combined with `Present` or `Regex`.",
    }),
  ),
});

const JWT = described(
  "Requires a valid JSON Web Token on every allowed request. Only Envoy verifies tokens, and only for HTTP services.",
  omitEmpty(
    pointer(
      struct("IntentionJWTRequirement", {
        Providers: omitEmpty(
          list(
            struct("IntentionJWTProvider", {
              Name: omitEmpty(
                text({
                  description:
                    "The name of the `jwt-provider` config entry that describes the issuer.",
                }),
              ),
              VerifyClaims: omitEmpty(
                list(
                  struct("IntentionJWTClaimVerification", {
                    Path: omitEmpty(
                      list(text(), {
                        description:
                          'The path to the claim in the token\'s payload, such as `["perms", "role"]` for a nested claim.',
                      }),
                    ),
                    Value: omitEmpty(
                      text({ description: "The string that the claim must equal." }),
                    ),
                  }),
                  { description: "The claims and values that the token must contain." },
                ),
              ),
            }),
            {
              description:
                "The accepted token issuers. A request needs a valid token from one of them.",
            },
          ),
        ),
      }),
    ),
  ),
);
export type JwtRequirement = Static<typeof JWT>;

/** Allows or denies some HTTP requests. */
export const IntentionPermission = struct("IntentionPermission", {
  Action: text<"allow" | "deny">({
    description: "Whether to `allow` or `deny` matching requests. Required.",
  }),
  HTTP: described(
    "Path, header and method conditions, all of which must match.",
    omitEmpty(
      pointer(
        struct("IntentionHTTPPermission", {
          PathExact: omitEmpty(text({ description: MESH_MEANINGS.PathExact })),
          PathPrefix: omitEmpty(text({ description: MESH_MEANINGS.PathPrefix })),
          PathRegex: omitEmpty(text({ description: MESH_MEANINGS.PathRegex })),
          Header: omitEmpty(list(HeaderMatch, { description: MESH_MEANINGS.Header })),
          Methods: omitEmpty(list(text(), { description: MESH_MEANINGS.Methods })),
        }),
      ),
    ),
  ),
  JWT,
});
export type IntentionPermission = Static<typeof IntentionPermission>;

const SOURCE_NAME = text({
  description: "The name of the service that opens the connections, or `*` for all services.",
});
const TYPE = text({
  description: "The source type. Always `consul`, meaning a service in the catalog.",
});
const PEER = omitEmpty(
  text({
    description:
      "The peer cluster where the calling service runs. Omitted for services in this cluster.",
  }),
);
const ACTION = omitEmpty(
  text<"allow" | "deny" | "">({
    description:
      "Whether to `allow` or `deny` all connections from the source. Set either this field or `Permissions`.",
  }),
);
const PERMISSIONS = omitEmpty(
  list(IntentionPermission, {
    description:
      "Per-request HTTP rules, used instead of `Action`. The first matching rule wins. If none match, the default intention policy applies.",
  }),
);
const PRECEDENCE = int({
  description:
    "The intention's precedence, computed by the servers. Exact names rank higher than `*`. If several intentions match a connection, the highest precedence wins.",
});

/**
 * The legacy fields belong to intentions that were created with an ID. Any other write of the entry
 * removes them.
 */
export const SourceIntention = struct("SourceIntention", {
  Name: SOURCE_NAME,
  Action: ACTION,
  Permissions: PERMISSIONS,
  Precedence: PRECEDENCE,
  LegacyID: omitEmpty(
    text({
      description:
        "The UUID of an intention created through the legacy ID-based API. Writing the whole entry removes it.",
    }),
  ),
  Type: TYPE,
  Description: omitEmpty(text({ description: MEANINGS.Description })),
  LegacyMeta: omitEmpty(
    map(text(), {
      description: "The metadata of an intention created through the legacy ID-based API.",
    }),
  ),
  LegacyCreateTime: omitEmpty(
    nullableTime({
      description: "When the intention was created through the legacy ID-based API.",
    }),
  ),
  LegacyUpdateTime: omitEmpty(
    nullableTime({
      description: "When the intention was last changed through the legacy ID-based API.",
    }),
  ),
  Peer: PEER,
  SamenessGroup: omitEmpty(text({ description: COMMON_MEANINGS.SamenessGroup })),
});
export type SourceIntention = Static<typeof SourceIntention>;
export const ZERO_SOURCE_INTENTION = zeroValue(SourceIntention);

/** The intentions for one destination. */
export const ServiceIntentions = struct("ServiceIntentionsConfigEntry", {
  ...ENTRY_HEAD,
  Sources: list(SourceIntention, {
    description:
      "The services that are allowed or denied access to the service that this entry is named after. An entry named `*` applies to all services.",
  }),
  JWT,
  ...ENTRY_TAIL,
});
export type ServiceIntentions = Static<typeof ServiceIntentions>;
export const ZERO_SERVICE_INTENTIONS: ServiceIntentions = {
  ...zeroValue(ServiceIntentions),
  Kind: "service-intentions",
};

const ServiceName = struct("ServiceName", { Name: text() });

/**
 * The change of one source in log command 12. It selects the source by its ID, or by both names.
 */
export const IntentionMutation = struct("IntentionMutation", {
  ID: text(),
  Destination: ServiceName,
  Source: ServiceName,
  Value: pointer(SourceIntention),
});
export type IntentionMutation = Static<typeof IntentionMutation>;

export const Intention = struct("Intention", {
  CreatedAt: omitEmpty(
    time({
      description: "When the intention was created. Meaningful only for intentions with an `ID`.",
    }),
  ),
  UpdatedAt: omitEmpty(
    time({
      description:
        "When the intention was last changed. Meaningful only for intentions with an `ID`.",
    }),
  ),
  ID: omitEmpty(
    text({
      description:
        "The intention's UUID. Only intentions created with `POST /v1/connect/intentions` have one.",
    }),
  ),
  Description: omitEmpty(text({ description: MEANINGS.Description })),
  SourceNS: text({ description: COMMON_MEANINGS.Namespace }),
  SourceName: SOURCE_NAME,
  DestinationNS: text({ description: COMMON_MEANINGS.Namespace }),
  DestinationName: text({
    description: "The name of the service that receives the connections, or `*` for all services.",
  }),
  SourcePartition: extension(omitEmpty(text({ description: COMMON_MEANINGS.Partition }))),
  DestinationPartition: extension(omitEmpty(text({ description: COMMON_MEANINGS.Partition }))),
  SourcePeer: extension(PEER),
  SourceSamenessGroup: extension(omitEmpty(text({ description: COMMON_MEANINGS.SamenessGroup }))),
  SourceType: TYPE,
  Action: ACTION,
  Permissions: extension(PERMISSIONS),
  JWT: extension(JWT),
  DefaultAddr: omitEmpty(text({ description: MEANINGS.Unused })),
  DefaultPort: omitEmpty(int({ description: MEANINGS.Unused })),
  Meta: omitEmpty(
    map(text(), {
      description: "Arbitrary key/value pairs. Informational only.",
    }),
  ),
  Precedence: PRECEDENCE,
  Hash: omitEmpty(
    bytes({
      description: "A hash of the intention's content, which the servers compute.",
    }),
  ),
  ...RAFT_INDEXES,
});
export type Intention = Static<typeof Intention>;
export const ZERO_INTENTION = zeroValue(Intention);

/** The place where servers store intentions: the legacy table, or config entries. */
export type IntentionOrigin = "legacy" | "config";

/** The end of a connection by which intentions are selected. */
export type IntentionSide = "source" | "destination";

const foldNames = (one: Intention): Readonly<Record<IntentionSide, string>> => ({
  source: foldCase(one.SourceName),
  destination: foldCase(one.DestinationName),
});
const foldLongNames = oncePer(foldNames);
const SHORT_NAMES_CHARS = 256;

/**
 * Returns the names of an intention with folded case. Each match reads all intentions, and folding
 * a long name can take a millisecond. Folding a short name is faster than a cache.
 */
export const foldedNamesOf: typeof foldNames = (one) =>
  one.SourceName.length + one.DestinationName.length > SHORT_NAMES_CHARS
    ? foldLongNames(one)
    : foldNames(one);

/**
 * Returns the intention with Consul's `Hash`, by which a secondary datacenter finds the changed
 * intentions with an ID.
 */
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
