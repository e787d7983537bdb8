/** The comparison of the servers' states (docs/runbooks/different-data.md), and the messages that servers exchange for it. */
import { extension, int, list, struct, text, type Static } from "./schema.ts";

export const ReplicaResult = struct("ReplicaResult", {
  ID: text(),
  Name: text(),
  Status: text({ description: "`equal`, `different`, or `unknown` if it was not compared" }),
  Index: int({ description: "Raft index at which it was compared" }),
  ComparedWith: text({ description: "Name of the server with which it was compared" }),
  Table: text({ description: "Table of the first record that differs" }),
  Record: text({ description: "Key of that record" }),
  Difference: text({ description: "Whether that record is `missing`, `extra` or `changed`" }),
  Error: text({ description: "Reason why it was not compared" }),
  Verdict: text({
    description:
      "If it differs: `no-majority` if the correct state is unknown; otherwise `repairing`, `replace`, `recurred` or `unreachable`",
  }),
});
export type ReplicaResult = Static<typeof ReplicaResult>;

const OUTVOTED = "A majority of the voters has another state.";
const ADVICE = {
  "no-majority":
    "No majority of the voters is known to have one state. Do not erase any server. Start all servers, and verify again.",
  repairing: `${OUTVOTED} The server repairs itself.`,
  replace: `${OUTVOTED} The server cannot repair itself: start it with an empty data directory.`,
  recurred: `${OUTVOTED} A repair has not removed this difference, and is not repeated. Save its state, and report a bug.`,
  unreachable: `${OUTVOTED} The server has not confirmed its repair. Verify again.`,
} as const;

/** What follows from the difference of a server. */
export type Verdict = keyof typeof ADVICE;

/** Returns "" for a verdict of another version. */
export const adviceFor = (verdict: string): string =>
  Object.hasOwn(ADVICE, verdict) ? ADVICE[verdict as Verdict] : "";

export const Verification = struct("Verification", {
  Index: int({ description: "Raft index of `Tables`" }),
  Tables: list(struct("TableSummary", { Name: text(), Records: int(), Hash: text() })),
  Servers: list(ReplicaResult),
});
export type Verification = Static<typeof Verification>;

export const ReplicaRequest = struct("ReplicaRequest", {
  /** Of the verification; random. */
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

/** `Key` can be a secret; `Name` is for operators. */
export const RecordHash = struct("RecordHash", { Key: text(), Name: text(), Hash: text() });
export type RecordHash = Static<typeof RecordHash>;
