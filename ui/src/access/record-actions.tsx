/** The buttons that duplicate a token, and delete a token, policy, role or auth method. */
import { Copy } from "lucide-static";
import { useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { done } from "../api/result.ts";
import { hrefOf, open } from "../navigation/location.ts";
import type { AccessKind } from "../navigation/routes.ts";
import { ActionButton } from "../components/action-button.tsx";
import { ConfirmButton } from "../components/confirm-button.tsx";
import { Icon } from "../components/icon.tsx";
import { useUsage } from "../usage/read-usage.ts";
import { DEFAULT_PERIOD } from "../usage/usage.ts";
import { RecentUsers } from "../usage/used-by.tsx";
import { cloneToken, deleteRecord, type OpenedRecord } from "./access-requests.ts";
import { draftOfRecord, idOf, nameOf, SINGULAR } from "./access.ts";
import { ImpactView, useImpact } from "./impact-view.tsx";
import { useRecordDraft } from "./record-draft.ts";

export function CloneButton(opened: OpenedRecord) {
  const { dc, kind, id, record } = opened;
  const name = nameOf(record);
  let copyId = "";
  const clone = useAction("duplicate-token", {
    target: id,
    job: `duplicate ${name}`,
    async run(api) {
      const { written, note } = await cloneToken(api, opened);
      copyId = idOf(written);
      return done(`Created a copy of ${name}${note}`);
    },
    onDone: () => open(hrefOf({ name: "access-record", dc, kind, id: copyId })),
  });
  return (
    <ActionButton action={clone}>
      <Icon of={Copy} /> Duplicate
    </ActionButton>
  );
}

const CONSEQUENCES: Readonly<Record<AccessKind, string>> = {
  tokens: "Apps that use it lose access immediately. This cannot be undone.",
  policies: "Tokens and roles with this policy lose its permissions immediately.",
  roles: "Tokens with this role lose its permissions immediately.",
  "auth-methods":
    "This also deletes its binding rules and every token it issued. It cannot be undone.",
};
/** The servers refuse to delete the token of the request. */
const OWN_TOKEN = "To delete this token, log in with another one.";

export function DeleteButton({ ownId, ...opened }: OpenedRecord & { readonly ownId: string }) {
  const { dc, kind, id, record } = opened;
  const name = nameOf(record);
  const [isOpen, setOpen] = useState(false);
  const asked = { question: kind === "tokens" ? "token" : "policy", name: id } as const;
  const showsUsers = isOpen && (kind === "tokens" || kind === "policies");
  const usage = useUsage(showsUsers ? { ...asked, period: DEFAULT_PERIOD } : undefined);
  const impact = useImpact(
    isOpen ? { kind, id, ownId, before: draftOfRecord(record), after: undefined } : undefined,
  );

  const remove = useAction("delete-acl-record", {
    target: `${kind}/${id}`,
    job: `delete ${SINGULAR[kind]} ${name}`,
    draft: useRecordDraft(kind, id, record),
    run: async (api) => done(`Deleted ${SINGULAR[kind]} ${name}${await deleteRecord(api, opened)}`),
    onDone: () => open(hrefOf({ name: "access", dc, section: kind })),
  });
  return (
    <ConfirmButton
      action={id === ownId ? { ...remove, obstacle: OWN_TOKEN } : remove}
      verb="Delete"
      object={name}
      asksName
      isLoading={impact.isLoading || (showsUsers && usage === undefined)}
      onToggle={setOpen}
    >
      <p>{CONSEQUENCES[kind]}</p>
      <ImpactView {...impact} />
      {showsUsers && <RecentUsers {...asked} usage={usage} />}
    </ConfirmButton>
  );
}
