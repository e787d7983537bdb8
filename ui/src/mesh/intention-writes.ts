/**
 * Writes one intention, with Undo. A write is refused if somebody else has changed that intention
 * since the page read it.
 */
import type {
  Client,
  Intention,
  IntentionInput,
  ServiceIntentionsConfigEntry as Entry,
} from "@rollcall/client";
import { useAction } from "../api/action.ts";
import { datacenter } from "../api/connection.ts";
import { reasonOf } from "../api/errors.ts";
import { prepareUndo } from "../api/prepare-undo.ts";
import { done, type Result } from "../api/result.ts";
import { formatTimeMs, wallMs } from "../browser.ts";
import { withoutIds } from "./config-entries.ts";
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

const Kind = "service-intentions";
/** A write starts again if another intention for its destination has changed in the meantime. */
const ATTEMPTS_MAX = 3;
const CONFLICT = "someone else changed this intention. Review it and try again";
const fieldsOf = (rule: Rule) => ({
  Action: rule?.Action ?? "",
  Permissions: rule?.Permissions ?? [],
  Description: rule?.Description ?? "",
});

const isSameRule = (a: Rule, b: Rule): boolean =>
  JSON.stringify(fieldsOf(a)) === JSON.stringify(fieldsOf(b));

/** @param text the message if the change is done */
export async function writeIntention(api: Client, change: Change, text: string): Promise<Result> {
  const { connection, from, to } = change;
  const { source, destination } = connection;
  if (from === undefined && `${source}${destination}`.includes("/")) {
    throw new Error("a name can't have a slash. Add a peer's service in the config entry");
  }
  const dc = await findEntryOwner(api, change.dc);
  const options = { dc, consistency: "consistent" } as const;

  for (let count = 0; count < ATTEMPTS_MAX; count++) {
    // The entry is read first, so that its index also guards the comparison.
    const entry = await api.config.get(Kind, destination, options);
    const request = { ...options, by: "destination", name: [destination] } as const;
    const { value } = await api.call("GET /v1/connect/intentions/match", request);
    const known = sameConnection(value?.[destination] ?? [], connection);
    if (!isSameRule(known, from)) break;

    const findUndo = await prepareUndo(api, dc);
    if (findUndo === undefined && from?.Permissions?.length && to?.Action) {
      throw new Error("its permissions would be lost, with no way to undo. Delete it first");
    }
    if (!(await write(api, { ...change, dc }, entry))) continue;
    // A write that changes nothing is not in the history, so Undo could find that of somebody else.
    if (isSameRule(from, to)) return done(text);
    return done(text, await findUndo?.("intention", destination));
  }
  throw new Error(CONFLICT);
}

/**
 * Writes the destination's config entry, because the endpoints for one intention have no
 * check-and-set, and cannot name a peer.
 *
 * @returns false if the entry has changed
 */
async function write(api: Client, change: Change, entry: Entry | undefined): Promise<boolean> {
  const { dc, connection, to } = change;
  const { source, destination, peer = "" } = connection;
  const all = entry?.Sources ?? [];
  const isOwn = ({ Name, Peer = "" }: (typeof all)[number]): boolean =>
    Name.toLowerCase() === source.toLowerCase() && Peer === peer;
  const known = all.find(isOwn);
  const own = to && { Name: source, Peer: peer, ...known, ...fieldsOf(to) };
  const Sources: object[] = all.filter((one) => !isOwn(one));
  // A changed intention keeps its place in the list.
  if (own) Sources.splice(known ? all.indexOf(known) : all.length, 0, own);
  const options = { dc, cas: entry?.ModifyIndex ?? 0 };
  if (Sources.length === 0) return await api.config.delete(Kind, destination, options);

  // An intention with permissions or a peer has no ID, and then no other one in its entry has one.
  if (all.some(({ LegacyID }) => LegacyID) && !peer && own?.Action !== "") {
    const path = known?.LegacyID ?? "";
    const names = { SourceName: own?.Name, DestinationName: entry?.Name };
    const body = { ...fieldsOf(to), ...names, Meta: known?.LegacyMeta ?? {} } as IntentionInput;
    if (known === undefined) {
      // The servers assign the ID, and refuse a second intention for the source.
      await api.call("POST /v1/connect/intentions", { dc, body });
      return true;
    }
    try {
      const LegacyUpdateTime = formatTimeMs(wallMs());
      const dated = Sources.map((one) => (one === own ? { ...one, LegacyUpdateTime } : one));
      const request = { ...options, body: { ...entry, Sources: dated } };
      return (await api.call("PUT /v1/connect/intentions/restore", request)).value;
    } catch (error) {
      if (reasonOf(error) !== "method-unknown") throw error;
      // Consul's servers keep the IDs only in a write without check-and-set.
      await (own
        ? api.call("PUT /v1/connect/intentions/:intention", { dc, path, body })
        : api.call("DELETE /v1/connect/intentions/:intention", { dc, path }));
      return true;
    }
  }

  if (all.some(({ LegacyMeta }) => Object.keys(LegacyMeta ?? {}).length > 0)) {
    throw new Error(
      `the intentions for ${destination} would lose their metadata. To accept that, make this change in the service-intentions/${destination} config entry`,
    );
  }
  const next = { Name: destination, ...entry, Kind, Sources: Sources.map(withoutIds) } as const;
  return await api.config.set(next, options);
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
