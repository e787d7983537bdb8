/** Builds the log commands that write config entries and intentions. */
import {
  Intention,
  pointer,
  recordOfEntry,
  struct,
  text,
  type Command,
  type ConfigEntry,
} from "../../model/index.ts";
import { commandBuilder } from "./acl-commands.ts";

const intentionRequest = commandBuilder(
  "Intention",
  struct("IntentionRequest", {
    Datacenter: text(),
    Op: text(),
    Intention: pointer(Intention),
    Token: text(),
  }),
);

export const intentionCommand = (
  Op: "create" | "update" | "delete",
  intention: Intention,
): Command => intentionRequest({ Datacenter: "", Op, Intention: intention, Token: "" });

const withoutContent = (intention: Intention): Intention => ({
  ...intention,
  Description: "",
  Meta: null,
  Permissions: null,
});

/** Writes and removes several intentions at once. */
export const intentionsCommand = ({
  current,
  removed,
}: {
  readonly current: readonly Intention[];
  readonly removed: readonly Intention[];
}): Command => ({
  type: "Txn",
  body: {
    Datacenter: "",
    Ops: [
      ...removed.map((intention) => intentionCommand("delete", withoutContent(intention))),
      ...current.map((intention) => intentionCommand("update", intention)),
    ].map(({ body }) => ({ KV: null, Node: null, Service: null, Check: null, Intention: body })),
  },
});

/** @param op `upsert-cas` writes the entry only if the stored one has its `ModifyIndex`, or does not exist with 0 */
export function configEntryCommand(
  op: "upsert" | "upsert-cas" | "delete",
  entry: ConfigEntry,
): Command {
  const { Kind, Name } = entry;
  const Entry = op === "delete" ? { Kind, Name } : recordOfEntry(entry);
  return { type: "ConfigEntry", body: { Datacenter: "", Entry, Op: op, Token: "" } };
}
