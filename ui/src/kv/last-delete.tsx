/** Offers to undo the request that emptied a folder of keys. */
import type { StateChange } from "@rollcall/client";
import { parseTimeMs } from "../browser.ts";
import { authorOf, undoNeedsOf } from "../changes/changes.ts";
import { momentOf } from "../components/time.ts";
import { UndoButton } from "../changes/undo-button.tsx";

export function LastDelete({
  folder,
  change,
}: Readonly<{ folder: string; change: StateChange | undefined }>) {
  if (change?.Action !== "deleted") return null;
  const when = change.Time === null ? "" : `at ${momentOf(parseTimeMs(change.Time))}`;
  return (
    <p class="finding last-delete">
      {["The keys in this folder were deleted", when, authorOf(change)].filter(Boolean).join(" ")}.
      <UndoButton
        needs={undoNeedsOf(change)}
        index={change.Index}
        subject={folder || "the keys"}
        folder={change.IsRecursive ? undefined : folder}
      />
    </p>
  );
}
