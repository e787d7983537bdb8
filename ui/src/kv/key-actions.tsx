/** The menu items of keys and folders, and the dialog that one of them has opened. */
import { signal } from "@preact/signals";
import type { KvEntry } from "@rollcall/client";
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useAction } from "../api/action.ts";
import { datacenter, writeObstacle } from "../api/connection.ts";
import { useAllowed } from "../api/permission.ts";
import { hrefOf } from "../navigation/location.ts";
import { download } from "../browser.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { asArguments, commandLine } from "../components/command-line.ts";
import { Dialog } from "../components/dialog.tsx";
import { shownTarget } from "../components/first-step.tsx";
import { Menu } from "../components/menu.tsx";
import { copy } from "../components/messages.tsx";
import { CopyFolder, DeleteFolder } from "./folder-dialogs.tsx";
import { deleteKey } from "./kv-changes.ts";
import { textOf } from "../values/value-text.ts";
import { folderOf } from "../api/read-entries.ts";

type RenderDialog = (close: () => void) => ComponentChildren;

/** The dialog lives outside its menu, because it must outlast the row of a live table. */
const opened = signal<RenderDialog | undefined>(undefined);
const closeDialog = (): void => void (opened.value = undefined);

export function OpenKeyDialog() {
  useEffect(() => closeDialog, []);
  return <>{opened.value?.(closeDialog)}</>;
}

export function DialogButton({
  dialog,
  children,
}: Readonly<{ dialog: RenderDialog; children: ComponentChildren }>) {
  return (
    <button
      type="button"
      disabled={writeObstacle.value !== ""}
      title={writeObstacle.value}
      onClick={() => (opened.value = dialog)}
    >
      {children}
    </button>
  );
}

interface RowMenuProps {
  /** The full name of a key or a folder. */
  readonly name: string;
  readonly label: string;
  readonly href: string;
  readonly entry: KvEntry | undefined;
}

export function RowMenu({ name, label, href, entry }: RowMenuProps) {
  // The actions check their permission, which would otherwise take one request for every row.
  const [wasOpened, setOpened] = useState(false);
  return (
    <Menu label={`Actions for ${label}`} isPlain onOpen={() => setOpened(true)}>
      <a href={href}>Open</a>
      <button type="button" onClick={() => void copy(name, "Name")}>
        Copy name
      </button>
      {wasOpened && name.endsWith("/") && <FolderActions folder={name} />}
      {wasOpened && entry && <KeyActions entry={entry} canDelete />}
    </Menu>
  );
}

export function FolderActions({ folder }: { readonly folder: string }) {
  const dc = datacenter.value;
  const isWritable = useAllowed("key", folder, "write");
  return (
    <>
      <a href={hrefOf({ name: "kv", dc, path: folder }, { tab: "usage" })}>Usage</a>
      <DialogButton dialog={(close) => <CopyFolder {...{ dc, folder, close }} />}>
        Copy or move…
      </DialogButton>
      {isWritable && (
        <DialogButton dialog={(close) => <DeleteFolder {...{ folder, close }} />}>
          Delete folder…
        </DialogButton>
      )}
    </>
  );
}

export function KeyActions({ entry, canDelete }: Readonly<{ entry: KvEntry; canDelete: boolean }>) {
  const { Key, Value, ModifyIndex } = entry;
  const isWritable = useAllowed("key", Key, "write");
  const text = textOf(Value);
  const command = commandLine(
    "kv put",
    ["-cas", `-modify-index=${ModifyIndex}`, ...asArguments(Key, "@value")],
    shownTarget(),
  );
  const save = (): void => download(Key.slice(folderOf(Key).length), new Blob([Value as BlobPart]));

  return (
    <>
      {text !== undefined && (
        <button type="button" onClick={() => void copy(text, "Value")}>
          Copy value
        </button>
      )}
      <button type="button" onClick={() => void copy(command, "Command")}>
        Copy command
      </button>
      <button type="button" onClick={save}>
        Download
      </button>
      {canDelete && isWritable && (
        <DialogButton dialog={(close) => <DeleteKey {...{ entry, close }} />}>
          Delete key…
        </DialogButton>
      )}
    </>
  );
}

function DeleteKey({ entry, close }: Readonly<{ entry: KvEntry; close: () => void }>) {
  const remove = useAction("delete-key", {
    target: entry.Key,
    job: `delete ${entry.Key}`,
    run: (api) => deleteKey(api, entry),
    onDone: close,
  });

  return (
    <Dialog title={`Delete ${entry.Key}`} onClose={close}>
      <h2>Delete {entry.Key}?</h2>
      <p>
        Apps that watch this key see the change immediately.
        {entry.Session !== undefined && " A session holds its lock, which Undo cannot restore."}
      </p>
      <ActionProblem action={remove} />
      <p class="actions">
        <ActionButton action={remove} class="danger">
          Delete
        </ActionButton>
        <button type="button" autofocus onClick={close}>
          Cancel
        </button>
      </p>
    </Dialog>
  );
}
