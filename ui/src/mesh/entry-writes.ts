/** Writes of config entries, which never overwrite another change. */
import type { Client } from "@rollcall/client";
import { reasonOf } from "../api/errors.ts";
import { prepareUndo } from "../api/prepare-undo.ts";
import { done, refused, type Result } from "../api/result.ts";
import { pause } from "../browser.ts";
import { StoredEntry, type ParsedEntry } from "./config-entries.ts";
import { findEntryOwner } from "./entry-owner.ts";

type EntryName = Pick<ParsedEntry, "kind" | "name">;
/** `from` is the version that the user has seen. Undefined stands for no entry. */
type EntryChange =
  | Readonly<{ from: StoredEntry | undefined; to: ParsedEntry }>
  | Readonly<{ from: StoredEntry; to: undefined }>;

const [COPY_READS_MAX, COPY_PAUSE_MS] = [15, 200];

/** @param viewed the datacenter of the page */
export async function replaceEntry(
  api: Client,
  viewed: string,
  change: EntryChange,
): Promise<Result> {
  const { from, to } = change;
  const { kind, name } = change.to === undefined ? change.from : change.to;
  const path = `${kind}/${name}`;
  // Exports are not replicated. In the primary datacenter, they would export its services.
  const dc = kind === "exported-services" ? viewed : await findEntryOwner(api, viewed);
  const findUndo = await prepareUndo(api, dc);

  const entry = await api.config.get(kind, name, { dc });
  const stored = entry && new StoredEntry(kind, entry);
  const conflict =
    from === undefined ? `${path} already exists` : "someone else changed this entry";
  if (stored?.fullText !== from?.fullText) {
    return refused(dc === viewed ? conflict : `${conflict} in the primary datacenter, ${dc}`);
  }
  const options = { dc, cas: stored?.ModifyIndex ?? 0 };
  const isWritten = await (to ? write(api, to, options) : api.config.delete(kind, name, options));
  if (!isWritten) return refused(conflict);

  const undo = await (kind === "service-intentions"
    ? findUndo?.("intention", name)
    : findUndo?.("config-entry", path));
  if (from === undefined && dc !== viewed) await waitForCopy(api, { kind, name });
  const verb = to === undefined ? "Deleted" : from === undefined ? "Created" : "Saved";
  return done(`${verb} ${path}${dc === viewed ? "" : ` in the primary datacenter, ${dc}`}`, undo);
}

async function write(
  api: Client,
  { fields, keepsIds }: ParsedEntry,
  options: Readonly<{ dc: string; cas: number }>,
): Promise<boolean> {
  if (!keepsIds) return await api.config.set(fields, options);
  try {
    const request = { ...options, body: { ...fields } };
    return (await api.call("PUT /v1/connect/intentions/restore", request)).value;
  } catch (error) {
    if (reasonOf(error) !== "method-unknown") throw error;
    const text =
      "these servers can't keep the IDs and metadata of intentions. Use the Intentions page, or remove a LegacyID line to save without them";
    throw new Error(text, { cause: error });
  }
}

/** Waits briefly for replication, so that the page of a new entry does not report it missing. */
async function waitForCopy({ config }: Client, { kind, name }: EntryName): Promise<void> {
  for (let count = 0; count < COPY_READS_MAX; count++) {
    if (await config.get(kind, name).then(Boolean, () => true)) return;
    await pause(COPY_PAUSE_MS, new AbortController().signal);
  }
}
