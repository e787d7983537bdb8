/** The rows of Changes, config entries, intentions and prepared queries. */
import { editorText } from "../browser.ts";
import type { ActionRow, PrivacyRow, RowContext } from "../row-types.ts";

const Kind = "service-defaults";
/** Writes go to the primary datacenter, and its copies follow later. */
const PRIMARY = { dc: "dc1" };

const setProtocol = (c: RowContext, Protocol: string) =>
  c.api.config.set({ Kind, Name: c.name, Protocol, Meta: { note: c.marker } }, PRIMARY);
const readProtocol = async (c: RowContext) =>
  (await c.api.config.get(Kind, c.name, PRIMARY))?.Protocol;

/** Changes the text in the editor, and opens the review. Returns its Save button. */
async function review(c: RowContext, edit: (text: string) => string) {
  const editor = c.page.getByRole("textbox", { name: "Value" });
  await editor.fill(edit(await editorText(editor)));
  await c.click("Review");
  return c.page.getByRole("dialog").getByRole("button", { name: /^Save/ });
}

async function openEntry(c: RowContext): Promise<void> {
  await setProtocol(c, "http");
  await c.open(`config/${Kind}/${c.name}`);
  await c.page.getByText(c.marker).waitFor();
}

const intend = (c: RowContext, Action: "allow" | "deny") =>
  c.api.config.set({
    Kind: "service-intentions",
    Name: c.name,
    Sources: [{ Name: "web", Action, Description: c.marker }],
  });
async function readIntention(c: RowContext) {
  const source = (await c.api.config.get("service-intentions", c.name, PRIMARY))?.Sources?.[0];
  return source && (source.Action || "per request");
}

async function openIntention(c: RowContext): Promise<void> {
  await setProtocol(c, "http");
  await intend(c, "allow");
  await c.open(`intentions?source=web&destination=${c.name}&filter=${c.name}`);
  await c.button(`Deny web → ${c.name}`).waitFor();
}

const findQuery = async (c: RowContext) =>
  (await c.api.query.list()).find(({ Name }) => Name === c.name);
const readQuery = async (c: RowContext) => (await findQuery(c))?.Service.Service;
const queryOf = (c: RowContext, Service: string) => ({
  Name: c.name,
  Service: { Service, Tags: [c.marker] },
});
const changeQuery = async (c: RowContext) =>
  c.api.query.update((await findQuery(c))?.ID ?? "", queryOf(c, "other"));

async function openQuery(c: RowContext): Promise<void> {
  await c.open(`queries/${await c.api.query.create(queryOf(c, "web"))}`);
  await c.page.getByText(c.marker).waitFor();
}

async function openUndo(c: RowContext): Promise<void> {
  for (const value of [c.marker, "new"]) await c.api.kv.put(c.name, value);
  await c.open(`changes?undo=${(await c.api.kv.get(c.name))?.ModifyIndex}`);
  await c.page.getByRole("dialog").getByText(c.marker).waitFor();
}

export const actions: readonly ActionRow[] = [
  {
    action: "undo-request",
    prepare: (c) => openUndo(c).then(() => c.button("Undo")),
    read: async (c) => (await c.api.kv.get(c.name))?.text(),
    isDone: (state, c) => state === c.marker,
    conflict: (c) => c.api.kv.put(c.name, "later"),
    afterConflict: "refused",
  },
  {
    action: "create-entry",
    dc: "dc2",
    async prepare(c) {
      await c.open(`config/${Kind}`);
      return await review(c, (text) => text.replace("web", c.name));
    },
    read: readProtocol,
    isDone: (state) => state === "http",
    conflict: (c) => setProtocol(c, "tcp"),
    afterConflict: "refused",
  },
  {
    action: "save-entry",
    dc: "dc2",
    async prepare(c) {
      await openEntry(c);
      await c.page.getByRole("button", { name: /^Edit/ }).click();
      return await review(c, (text) => text.replace('"http"', '"grpc"'));
    },
    read: readProtocol,
    isDone: (state) => state === "grpc",
    conflict: (c) => setProtocol(c, "tcp"),
    afterConflict: "refused",
  },
  {
    action: "delete-entry",
    async prepare(c) {
      await openEntry(c);
      await c.click("Delete…");
      return c.button("Delete");
    },
    read: readProtocol,
    isDone: (state) => state === undefined,
    conflict: (c) => setProtocol(c, "tcp"),
    afterConflict: "refused",
  },
  {
    action: "decide-intention",
    dc: "dc2",
    prepare: (c) => openIntention(c).then(() => c.button(`Deny web → ${c.name}`)),
    read: readIntention,
    isDone: (state) => state === "deny",
    conflict: (c) => c.api.config.delete("service-intentions", c.name),
    afterConflict: "refused",
  },
  {
    action: "delete-intention",
    prepare: (c) => openIntention(c).then(() => c.button(`Delete web → ${c.name}`)),
    read: readIntention,
    isDone: (state) => state === undefined,
    conflict: (c) => intend(c, "deny"),
    afterConflict: "refused",
  },
  {
    action: "save-permissions",
    async prepare(c) {
      await openIntention(c);
      await c.click("Per request…");
      return c.button("Save");
    },
    read: readIntention,
    isDone: (state) => state === "per request",
    conflict: (c) => intend(c, "deny"),
    afterConflict: "refused",
  },
  {
    action: "save-query",
    async prepare(c) {
      await openQuery(c);
      await c.click("Edit…");
      await c.page.getByLabel("Service", { exact: true }).fill("api");
      return c.button("Save");
    },
    read: readQuery,
    isDone: (state) => state === "api",
    conflict: changeQuery,
    afterConflict: "refused",
  },
  {
    action: "delete-query",
    async prepare(c) {
      await openQuery(c);
      await c.click("Delete…");
      await c.page.getByLabel("To confirm").fill(c.name);
      return c.button("Delete");
    },
    read: readQuery,
    isDone: (state) => state === undefined,
    conflict: changeQuery,
    afterConflict: "refused",
  },
];

export const privacy: readonly PrivacyRow[] = [
  { covers: ["UndoDialog", "changes"], open: openUndo },
  {
    covers: ["config-entries"],
    async open(c) {
      await c.api.config.set({ Kind, Name: `${c.name}-${c.marker}` });
      await c.open(`config?filter=${c.name}`);
      await c.page.getByText(c.marker).waitFor();
    },
  },
  {
    covers: ["config-entry"],
    async open(c) {
      await c.open(`config/${Kind}`);
      await review(c, (text) => text.replace("web", c.marker));
    },
  },
  { covers: ["DeleteEntry"], open: (c) => openEntry(c).then(() => c.click("Delete…")) },
  {
    covers: ["PermissionsDialog", "intentions"],
    async open(c) {
      await openIntention(c);
      await c.click("Per request…");
      await c.page.getByLabel("Path", { exact: true }).fill(`/${c.marker}`);
    },
  },
  {
    covers: ["DeleteIntention"],
    async open(c) {
      // The dialog appears only if the servers run Consul, for which an agent gives this response.
      const json = { Server: "", Since: "1970-01-01T00:00:00Z", Gaps: [], Changes: [], Next: "" };
      await c.page.route(/v1\/history/, (route) => route.fulfill({ json }));
      await openIntention(c);
      await c.click("Delete…");
    },
  },
  {
    covers: ["QueryDialog", "queries"],
    async open(c) {
      await c.open("queries?action=create");
      await c.page.getByLabel("Required tags").fill(c.marker);
    },
  },
  { covers: ["DeleteQuery", "query"], open: (c) => openQuery(c).then(() => c.click("Delete…")) },
];
