/** The unsaved edits of a token, policy, role or auth method. */
import { useDraft } from "../api/draft.ts";
import type { AccessKind } from "../navigation/routes.ts";
import { versionOf, type AccessDraft, type AccessRecord } from "./access.ts";

/** The fields of a token that cannot change after its creation. */
export type TokenScope = Readonly<{ lifetime: string; isLocal: boolean }>;

interface RecordDraft {
  /** Only the edited fields, so that the others follow the changes of other users. */
  readonly edits: Partial<AccessDraft>;
  readonly scope: TokenScope;
  /** The version of the record at the first edit. */
  readonly base: string;
}

export const useRecordDraft = (kind: AccessKind, id: string, record: AccessRecord) =>
  useDraft<RecordDraft>(`acl/${kind}/${id}`, {
    edits: {},
    scope: { lifetime: "", isLocal: false },
    base: versionOf(record),
  });
