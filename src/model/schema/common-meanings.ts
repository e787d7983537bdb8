/**
 * The meanings of fields that records of many kinds have. The reference, OpenAPI and the client's
 * types show them.
 */
import { int } from "./schema.ts";

/** The description of each common field, by its name. */
export const COMMON_MEANINGS = {
  Namespace: "Rollcall has no namespaces, so this field must be empty or `default`.",
  Partition: "Rollcall has no admin partitions, so this field must be empty or `default`.",
  SamenessGroup: "Rollcall has no sameness groups, so this field must be empty.",
  PeerName:
    "The peer cluster that this record was imported from. Empty or omitted for local records.",
  NoPeer: "Must be empty, because records imported from another cluster are read-only.",
  Segment: "Rollcall has no network segments, so agents leave this field empty.",
  Datacenter: "The datacenter that handles the request. Default: the agent's datacenter.",
  Key: "The name of the key, such as `app/config/port`. Slashes are ordinary characters that clients use to group keys.",
  Value: "The key's value, as Base64-encoded bytes. Null if the value is empty.",
  Flags: "An unsigned 64-bit integer stored with the key for the client's own use. Default: 0.",
  Region:
    "The name of the region, such as `eu-west-1`. Informational only; it doesn't affect routing.",
  Zone: "The name of the zone within the region, such as `eu-west-1a`. Informational only; it doesn't affect routing.",
};

/** The last two fields of most stored records. */
export const RAFT_INDEXES = {
  CreateIndex: int({
    description:
      "The Raft index (the position in the cluster's write log) at which the record was created. Set by the servers.",
  }),
  ModifyIndex: int({
    description:
      "The Raft index at which the record was last modified. Set by the servers. Check-and-set writes use it to detect concurrent changes.",
  }),
};
