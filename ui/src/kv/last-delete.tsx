/** Offers to undo the request that emptied a folder of keys. */
import { parseTimeMs } from "../browser.ts";
import { authorOf } from "../changes/changes.ts";
import { useHistory } from "../changes/read-history.ts";
import { momentOf } from "../components/time.ts";
import { UndoButton } from "../changes/undo-button.tsx";

export function LastDelete({ folder }: { readonly folder: string }) {
  const { value } = useHistory(
    folder,
    { kind: "key", prefix: folder, limit: 1 },
    ({ changes, pageCount }) => changes.length === 0 && pageCount < 10,
  );
  const change = value?.changes[0];
  if (change?.Action !== "deleted") return null;
  const when = change.Time === null ? "" : `at ${momentOf(parseTimeMs(change.Time))}`;
  return (
    <p class="finding with-action">
      {["The keys of this folder were deleted", when, authorOf(change)].filter(Boolean).join(" ")}.
      <UndoButton index={change.Index} subject={folder || "the keys"} />
    </p>
  );
}
