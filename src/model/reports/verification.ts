/**
 * The comparison of the servers' states (docs/runbooks/different-data.md), and the messages that
 * servers exchange for it.
 */
import { extension, int, list, struct, text, type Static } from "../schema/schema.ts";

export const ReplicaResult = struct("ReplicaResult", {
  ID: text({ description: "The ID of the server in the Raft configuration." }),
  Name: text({ description: "The server's node name." }),
  Status: text({
    description:
      "`equal` or `different` if this server's data was compared with another server's, or `unknown` if it couldn't be compared.",
  }),
  Index: int({ description: "The Raft index at which this server's data was compared." }),
  ComparedWith: text({
    description: "The name of the server that this one was compared against.",
  }),
  Table: text({ description: "The table that contains the first mismatched record." }),
  Record: text({ description: "The key of the first mismatched record." }),
  Difference: text({
    description:
      "How the first mismatched record differs on this server: `missing`, `extra` or `changed`.",
  }),
  Error: text({ description: "Why this server couldn't be compared." }),
  Verdict: text({
    description:
      "The outcome of a mismatch: `repairing` (the server is repairing itself), `replace` (start it with an empty data directory), `recurred` (a repair did not help), `unreachable` (it has not confirmed its repair), or `no-majority` (the correct data is unknown).",
  }),
});
export type ReplicaResult = Static<typeof ReplicaResult>;

const OUTVOTED = "Its state differs from the majority of voters.";
const ADVICE = {
  "no-majority":
    "No majority of voters is known to agree on the state. Do not erase any server. Start all servers and verify again.",
  repairing: `${OUTVOTED} The server is repairing itself.`,
  replace: `${OUTVOTED} The server cannot repair itself: start it with an empty data directory.`,
  recurred: `${OUTVOTED} A repair did not fix this difference and will not be retried. Save the server's state and report a bug.`,
  unreachable: `${OUTVOTED} The server has not confirmed its repair. Verify again.`,
} as const;

/** The action that follows when the state of a server differs. */
export type Verdict = keyof typeof ADVICE;

/** Returns the advice for a verdict, or "" for a verdict that this version does not know. */
export const adviceFor = (verdict: string): string =>
  Object.hasOwn(ADVICE, verdict) ? ADVICE[verdict as Verdict] : "";

export const Verification = struct("Verification", {
  Index: int({ description: "The Raft index at which the summaries in `Tables` were computed." }),
  Tables: list(
    struct("TableSummary", {
      Name: text({ description: "The name of the table, such as `nodes`." }),
      Records: int({ description: "The number of records in the table." }),
      Hash: text({
        description:
          "A hash of all records in the table. Servers with identical data have identical hashes.",
      }),
    }),
    { description: "A summary of each table of the cluster's data." },
  ),
  Servers: list(ReplicaResult, { description: "The comparison result for each server." }),
});
export type Verification = Static<typeof Verification>;

export const ReplicaRequest = struct("ReplicaRequest", {
  /** The random ID of the verification. */
  ID: text(),
  /** Raft ID of the server that sends the request. */
  Coordinator: text(),
  Index: int(),
  Table: text(),
  Page: int(),
  /** The first record that differs, for a repair. */
  Record: extension(text()),
});
export type ReplicaRequest = Static<typeof ReplicaRequest>;

export const TableHashes = struct("TableHashes", {
  Name: text(),
  Records: int(),
  Pages: list(text()),
});
export type TableHashes = Static<typeof TableHashes>;

/**
 * The hash of one record, for comparing servers. `Key` can be a secret; `Name` is for operators.
 */
export const RecordHash = struct("RecordHash", { Key: text(), Name: text(), Hash: text() });
export type RecordHash = Static<typeof RecordHash>;
