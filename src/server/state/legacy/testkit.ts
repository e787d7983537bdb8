/** Builds the log commands that wrote the legacy table of intentions. */
import { Intention, pointer, struct, text, type Command } from "../../../model/index.ts";
import { commandBuilder } from "../acl/acl-commands.ts";

const request = commandBuilder(
  "Intention",
  struct("IntentionRequest", {
    Datacenter: text(),
    Op: text(),
    Intention: pointer(Intention),
    Token: text(),
  }),
);

export const legacyIntentionCommand = (
  Op: "create" | "update" | "delete",
  intention: Intention,
): Command => request({ Datacenter: "", Op, Intention: intention, Token: "" });

const withoutContent = (intention: Intention): Intention => ({
  ...intention,
  Description: "",
  Meta: null,
  Permissions: null,
});

/** Writes and removes several intentions at once. */
export const legacyIntentionsCommand = ({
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
      ...removed.map((intention) => legacyIntentionCommand("delete", withoutContent(intention))),
      ...current.map((intention) => legacyIntentionCommand("update", intention)),
    ].map(({ body }) => ({ KV: null, Node: null, Service: null, Check: null, Intention: body })),
  },
});
