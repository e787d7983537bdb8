/**
 * Writes one intention, with Undo. A write fails if somebody else has changed that intention since
 * the page read it.
 */
import type { Intention, IntentionInput } from "@rollcall/client";
import { client } from "../api/connection.ts";
import { arrow, sameConnection, type Connection } from "./intentions.ts";
import { reloadQueries } from "../api/live-query.ts";
import { say, sayChanged } from "../components/messages.tsx";

/** The content of an intention; undefined: there is none. */
type Rule =
  | Partial<Pick<Intention, "Action" | "Permissions" | "Description" | "Meta" | "JWT">>
  | undefined;

interface Change {
  readonly connection: Connection;
  readonly from: Rule;
  readonly to: Rule;
}

const CONFLICT = "Someone else changed this intention. Review it and try again.";
const effectOf = (rule: Rule): string =>
  JSON.stringify([rule?.Action ?? "", rule?.Permissions ?? []]);

/**
 * Returns the intentions that can apply to the destination, and the one for exactly this
 * connection.
 */
async function read(connection: Connection) {
  const name = connection.destination;
  const { value } = await client
    .peek()
    .call("GET /v1/connect/intentions/match", { by: "destination", name: [name] });
  const all = value?.[name] ?? [];
  return { all, known: sameConnection(all, connection) };
}

/**
 * Applies a change to one intention.
 *
 * @returns the intention as the servers have stored it
 */
async function write({ connection, from, to }: Change): Promise<Rule> {
  const api = client.peek();
  const { source, destination, peer } = connection;
  const { all, known } = await read(connection);
  if (effectOf(known) !== effectOf(from)) throw new Error(CONFLICT);
  const { Action = "", Permissions, Description = "", Meta, JWT } = to ?? {};
  const rule = { Action, Permissions: Permissions ?? [], Description };
  // The agent accepts its own null values. It refuses a JWT that the destination no longer
  // requires.
  const body = { ...rule, JWT, SourceName: source, DestinationName: destination } as IntentionInput;
  // A write by name removes the IDs of all intentions for the destination, but only it can have
  // permissions.
  const hasIds = Action !== "" && all.some((one) => one.DestinationName === destination && one.ID);
  const withMeta = { ...body, Meta: Meta ?? {} };
  if (peer) await writeSourceOfPeer(connection, to && rule);
  else if (to === undefined && known?.ID) {
    await api.call("DELETE /v1/connect/intentions/:intention", { path: known.ID });
  } else if (to === undefined) {
    await api.call("DELETE /v1/connect/intentions/exact", { source, destination });
  } else if (!hasIds) {
    await api.call("PUT /v1/connect/intentions/exact", { source, destination, body });
  } else if (known?.ID) {
    await api.call("PUT /v1/connect/intentions/:intention", { path: known.ID, body: withMeta });
  } else await api.call("POST /v1/connect/intentions", { body: withMeta });
  reloadQueries();
  return (await read(connection)).known;
}

/**
 * Writes an intention whose source is in a peer. That needs the config entry, because only it can
 * name a peer.
 */
async function writeSourceOfPeer(
  { source, destination, peer = "" }: Connection,
  rule: Rule,
): Promise<void> {
  const { config } = client.peek();
  const Kind = "service-intentions";
  const entry = await config.get(Kind, destination);
  const others = (entry?.Sources ?? [])
    .filter(({ Name, Peer }) => Name.toLowerCase() !== source.toLowerCase() || Peer !== peer)
    // An entry that is written as a whole has no IDs.
    .map((one) =>
      Object.fromEntries(Object.entries(one).filter(([field]) => !field.startsWith("Legacy"))),
    );
  const Sources = rule === undefined ? others : [...others, { ...rule, Name: source, Peer: peer }];
  const options = { cas: entry?.ModifyIndex ?? 0 };
  const isWritten = await (Sources.length === 0
    ? config.delete(Kind, destination, options)
    : config.set({ ...entry, Kind, Name: destination, Sources }, options));
  if (!isWritten) throw new Error(CONFLICT);
}

/**
 * Writes, and shows the text with Undo.
 *
 * @throws {Error} if nothing was written
 */
export async function saveIntention(text: string, change: Change): Promise<void> {
  const stored = await write(change);
  sayChanged(text, () => write({ ...change, from: stored, to: change.from }));
}

/** Saves an intention, and shows an error if that fails. Resolves to whether it was saved. */
export const changeIntention = (text: string, change: Change): Promise<boolean> =>
  saveIntention(text, change).then(
    () => true,
    (error: Error) => {
      say(error.message, { isError: true });
      return false;
    },
  );

/**
 * Changes the intention for these two services, or creates it. The action replaces its permissions.
 */
export function decide(
  intentions: readonly Intention[],
  connection: Connection,
  Action: "allow" | "deny",
): Promise<boolean> {
  const from = sameConnection(intentions, connection);
  const text = `${Action === "allow" ? "Allowed" : "Denied"} ${arrow(connection)}`;
  const note = from?.Permissions?.length ? " and deleted its permissions" : "";
  return changeIntention(text + note, {
    connection,
    from,
    to: { ...from, Action, Permissions: [] },
  });
}
