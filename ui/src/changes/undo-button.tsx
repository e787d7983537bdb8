/**
 * Opens the preview of an undo. The dialog belongs to the address, so that it outlasts the line of
 * a live list.
 */
import { Undo2 } from "lucide-static";
import { useWriteObstacle, type WriteNeed } from "../api/permission.ts";
import { queryValue, setQueryValue } from "../navigation/location.ts";
import { Icon } from "../components/icon.tsx";
import { lazy } from "../components/lazy.tsx";

/**
 * @param index of the request in the history
 * @param folder that the request has emptied, if earlier transactions may belong to the same job
 */
export function UndoButton({
  index,
  subject,
  needs,
  folder,
}: {
  readonly index: number;
  readonly subject: string;
  readonly needs: readonly WriteNeed[];
  readonly folder?: string | undefined;
}) {
  const obstacle = useWriteObstacle(needs);
  return (
    <button
      type="button"
      class="small"
      aria-label={`Undo the change to ${subject}`}
      disabled={obstacle !== ""}
      title={obstacle}
      onClick={() =>
        setQueryValue("undo", folder === undefined ? String(index) : `${index}:${folder}`)
      }
    >
      <Icon of={Undo2} />
      <span>Undo</span>
    </button>
  );
}

const UndoDialog = lazy("Undo", async () => (await import("./undo-dialog.tsx")).UndoDialog, {
  isTab: true,
});

export function OpenUndo() {
  const value = queryValue("undo");
  const [, index, folder] = /^([1-9]\d*)(?::(.*))?$/s.exec(value) ?? [];
  return index ? <UndoDialog key={value} index={Number(index)} folder={folder} /> : null;
}
