/** The writes, pages and dialogs of Key/Value. */
import type { ActionRow, PrivacyRow, RowContext } from "../row-types.ts";

/** Returns the keys of the run without its name, such as `a=1 b=2`. */
const read = async ({ api, name }: RowContext): Promise<string> =>
  (await api.kv.list(`${name}/`))
    .map((entry) => `${entry.Key.slice(name.length + 1)}=${entry.text()}`)
    .join(" ");
const put = (c: RowContext, key: string, value: string) => c.api.kv.put(`${c.name}/${key}`, value);
const editor = ({ page }: RowContext) => page.getByRole("textbox", { name: "Value" });

async function openNewKey(c: RowContext, text: string): Promise<void> {
  await c.open(`kv/${c.name}/create`);
  await c.page.getByLabel("Name", { exact: true }).fill(`${c.name}/a`);
  await editor(c).fill(text);
}

async function openKey(c: RowContext, value: string): Promise<void> {
  await put(c, "a", value);
  await c.open(`kv/${c.name}/a/edit`);
}

async function openReview(c: RowContext, text: string): Promise<void> {
  await openKey(c, "1");
  await c.click("Edit");
  await editor(c).fill(text);
  await c.click("Review");
}

async function openDeleteKey(c: RowContext, value: string): Promise<void> {
  await openKey(c, value);
  await c.click("Key actions");
  await c.click("Delete key…");
}

async function openFolderMenu(c: RowContext, item: string, value = "1"): Promise<void> {
  await put(c, "from/a", value);
  await c.open(`kv/${c.name}/from/`);
  await c.page.getByRole("cell", { name: value, exact: true }).waitFor();
  await c.click("Folder actions");
  await c.click(item);
}

async function openCopy(c: RowContext, target = "to"): Promise<void> {
  await openFolderMenu(c, "Copy or move…");
  await c.page.getByLabel("New folder").fill(`${c.name}/${target}`);
}

async function openImport(c: RowContext, value: string): Promise<void> {
  const buffer = Buffer.from(JSON.stringify([{ key: "exported/a", value: btoa(value) }]));
  await c.open(`kv/${c.name}/`);
  await c.click("Import…");
  await c.page
    .getByLabel("File", { exact: true })
    .setInputFiles({ name: "keys.json", mimeType: "application/json", buffer });
  await c.page.getByText(`Create ${c.name}/a`).waitFor();
}

/**
 * @param expected the keys after the action
 * @param contested the key that another client writes
 */
function row(
  action: string,
  prepare: (c: RowContext) => Promise<void>,
  button: string,
  expected: string,
  contested = "a",
): ActionRow {
  return {
    action,
    prepare: (c) => prepare(c).then(() => c.button(button)),
    read,
    isDone: (state) => state === expected,
    conflict: (c) => put(c, contested, "other"),
    afterConflict: "refused",
  };
}

async function openDeletedKey(c: RowContext): Promise<void> {
  await put(c, "a", "1");
  await c.api.kv.delete(`${c.name}/a`);
  await c.open(`kv/${c.name}/a/edit`);
}

export const actions: readonly ActionRow[] = [
  row("create-key", (c) => openNewKey(c, "2"), "Create", "a=2"),
  row("save-key", (c) => openReview(c, "2"), "Save Ctrl Enter", "a=2"),
  row("delete-key", (c) => openDeleteKey(c, "1"), "Delete", ""),
  row("restore-key", openDeletedKey, "Restore", "a=1"),
  row("import-keys", (c) => openImport(c, "2"), "Import 1 key", "a=2"),
  row("copy-folder", openCopy, "Copy", "from/a=1 to/a=1", "to/a"),
  row("move-folder", openCopy, "Move", "to/a=1", "to/a"),
  {
    ...row(
      "delete-folder",
      (c) => openFolderMenu(c, "Delete folder…"),
      "Delete 1 key",
      "",
      "from/a",
    ),
    afterConflict: "done",
  },
];

export const privacy: readonly PrivacyRow[] = [
  { covers: ["create-key"], open: (c) => openNewKey(c, c.marker) },
  { covers: ["Review"], open: (c) => openReview(c, c.marker) },
  { covers: ["kv", "DeleteKey"], open: (c) => openDeleteKey(c, c.marker) },
  { covers: ["DeleteFolder"], open: (c) => openFolderMenu(c, "Delete folder…", c.marker) },
  { covers: ["CopyFolder"], open: (c) => openCopy(c, c.marker) },
  { covers: ["ImportDialog"], open: (c) => openImport(c, c.marker) },
];
