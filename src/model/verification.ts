/** The comparison of the servers' states (docs/runbooks/different-data.md), and the messages that servers exchange for it. */
import { int, list, struct, text, type Static } from "./schema.ts";

export const ReplicaResult = struct("ReplicaResult", {
  ID: text(),
  Name: text(),
  Status: text({ description: "`equal`, `different`, or `unknown` if it was not compared" }),
  Index: int({ description: "Raft index at which it was compared" }),
  ComparedWith: text({ description: "Name of the server whose state counts as correct" }),
  Table: text({ description: "Table of the first record that differs" }),
  Record: text({ description: "Key of that record" }),
  Difference: text({ description: "Whether that record is `missing`, `extra` or `changed`" }),
  Error: text({ description: "Reason why it was not compared" }),
});
export type ReplicaResult = Static<typeof ReplicaResult>;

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
