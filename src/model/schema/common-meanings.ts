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
    "The name of the peer (another cluster) from which this record was imported. It is empty or absent for a record of this cluster.",
  NoPeer:
    "Must be empty, because a request cannot change the records that were imported from another cluster.",
  Segment: "Rollcall has no network segments, so agents leave this field empty.",
  Datacenter: "The datacenter that handles the request. Default: the datacenter of the agent.",
  Key: "The name of the key, such as `app/config/port`. Slashes are ordinary characters, by which clients group keys.",
  Value: "The value of the key: any bytes, encoded in Base64. It is null if the value is empty.",
  Flags:
    "An unsigned 64-bit number that is stored with the key for the client's own use. Default: 0.",
  Region:
    "The name of the region, such as `eu-west-1`. It is only stored, and does not influence routing.",
  Zone: "The name of the zone within the region, such as `eu-west-1a`. It is only stored, and does not influence routing.",
};

/** The last two fields of most stored records. */
export const RAFT_INDEXES = {
  CreateIndex: int({
    description:
      "The Raft index (the position in the cluster's log of writes) at which the record was created. The servers set it.",
  }),
  ModifyIndex: int({
    description:
      "The Raft index of the last change of the record. The servers set it. A check-and-set write compares it, to detect that another client has changed the record.",
  }),
};
