/**
 * Writes one intention, with Undo. A write is refused if somebody else has changed that intention
 * since the page read it.
 */
import type { Client, Intention, IntentionInput } from "@rollcall/client";
import { useAction } from "../api/action.ts";
import { datacenter } from "../api/connection.ts";
import { prepareUndo } from "../api/prepare-undo.ts";
import { done, type Result } from "../api/result.ts";
import { findEntryOwner } from "./entry-owner.ts";
import { arrow, sameConnection, type Connection } from "./intentions.ts";

/** The fields of an intention that the UI edits; undefined: there is no intention. */
type Rule = Partial<Pick<Intention, "Action" | "Permissions" | "Description">> | undefined;

interface Change {
  /** The datacenter of the page. */
  readonly dc: string;
  readonly connection: Connection;
  readonly from: Rule;
  readonly to: Rule;
}

const CONFLICT = "someone else changed this intention. Review it and try again";
const fieldsOf = (rule: Rule) => ({
  Action: rule?.Action ?? "",
  Permissions: rule?.Permissions ?? [],
  Description: rule?.Description ?? "",
});

/** @param text the message if the change is done */
export async function writeIntention(api: Client, change: Change, text: string): Promise<Result> {
  const { connection, from, to } = change;
  const { destination } = connection;
  const dc = await findEntryOwner(api, change.dc);
  const findUndo = await prepareUndo(api, dc);
  if (findUndo === undefined && from?.Permissions?.length && to?.Action) {
    throw new Error("its permissions would be lost, with no way to undo. Delete it first");
  }

  const request = { dc, by: "destination", name: [destination] } as const;
  const { value } = await api.call("GET /v1/connect/intentions/match", request);
  const all = value?.[destination] ?? [];
  const known = sameConnection(all, connection);
  if (JSON.stringify(fieldsOf(known)) !== JSON.stringify(fieldsOf(from))) throw new Error(CONFLICT);

  await write(api, { ...change, dc }, all);
  return done(text, await findUndo?.("intention", destination));
}

/** @param all the intentions that can apply to the destination */
async function write(api: Client, change: Change, all: readonly Intention[]): Promise<unknown> {
  const { dc, connection, to } = change;
  const { source, destination, peer } = connection;
  const known = sameConnection(all, connection);
  const rule = fieldsOf(to);

  // A write by name removes the IDs and metadata of all intentions for the destination, but only
  // it can have permissions or a peer.
  const withIds = all.filter(
    ({ ID, DestinationName }) => ID && DestinationName.toLowerCase() === destination.toLowerCase(),
  );
  const isById = withIds.length > 0 && !peer && (to === undefined || rule.Action !== "");
  if (!isById && withIds.some(({ Meta }) => Object.keys(Meta ?? {}).length > 0)) {
    throw new Error(
      `the intentions for ${destination} would lose their metadata. To accept that, make this change in the service-intentions/${destination} config entry`,
    );
  }
  if (peer) return await writeSourceOfPeer(api, change);
  if (to === undefined) {
    return await (known?.ID
      ? api.call("DELETE /v1/connect/intentions/:intention", { dc, path: known.ID })
      : api.call("DELETE /v1/connect/intentions/exact", { dc, source, destination }));
  }

  // The agent accepts its own null values.
  const names = { SourceName: source, DestinationName: destination };
  const body = { ...rule, ...names, JWT: known?.JWT } as IntentionInput;
  if (!isById) {
    return await api.call("PUT /v1/connect/intentions/exact", { dc, source, destination, body });
  }
  const request = { dc, body: { ...body, Meta: known?.Meta ?? {} } };
  return await (known?.ID
    ? api.call("PUT /v1/connect/intentions/:intention", { ...request, path: known.ID })
    : api.call("POST /v1/connect/intentions", request));
}

/**
 * Writes an intention whose source is in a peer. That needs the config entry, because only it can
 * name a peer.
 */
async function writeSourceOfPeer({ config }: Client, change: Change): Promise<void> {
  const { dc, connection, to } = change;
  const { source, destination, peer = "" } = connection;
  const Kind = "service-intentions";
  const entry = await config.get(Kind, destination, { dc });
  const others = (entry?.Sources ?? []).filter(
    ({ Name, Peer }) => Name.toLowerCase() !== source.toLowerCase() || Peer !== peer,
  );
  const Sources = to ? [...others, { ...fieldsOf(to), Name: source, Peer: peer }] : others;
  const options = { dc, cas: entry?.ModifyIndex ?? 0 };
  const isWritten = await (Sources.length === 0
    ? config.delete(Kind, destination, options)
    : config.set({ ...entry, Kind, Name: destination, Sources }, options));
  if (!isWritten) throw new Error(CONFLICT);
}

/** Returns the action that allows or denies a connection, in place of its permissions. */
export function useDecide(
  intentions: readonly Intention[],
  connection: Connection,
  onDone?: () => void,
) {
  const dc = datacenter.value;
  const name = arrow(connection);
  return useAction("decide-intention", {
    target: name,
    job: `change the ${name} intention`,
    needs: connection.destination === "" ? [] : [["intention", connection.destination]],
    onDone,
    run(api, Action: "allow" | "deny") {
      const from = sameConnection(intentions, connection);
      const to = { ...from, Action, Permissions: [] };
      const note = from?.Permissions?.length ? " and deleted its permissions" : "";
      const text = `${Action === "allow" ? "Allowed" : "Denied"} ${name}${note}`;
      return writeIntention(api, { dc, connection, from, to }, text);
    },
  });
}
