/**
 * Removes from a command what would keep its statuses and coordinates out of a full storage.
 *
 * A status arrives with an output of any length. Refusing the output would hide the failure, and
 * storing it would let a writer fill the memory, so the leader cuts it. Test: "a full storage
 * accepts the status of a check %s, with a short output". One new coordinate must not block its
 * whole batch. Test: "a full storage updates known coordinates, and adds none".
 */
import { sameRecord, type Command, type HealthCheck } from "../../../model/index.ts";
import { ReadView } from "../read-view.ts";
import { isKnownCoordinate, SHORT_LENGTH } from "../storage-demand.ts";
import type { Tables } from "../tables.ts";

/**
 * Returns a copy of a command with shortened outputs of known checks, and without new coordinates.
 * Returns undefined if there is nothing to remove. The result can still add data.
 */
export function withShortOutputs(
  command: Command,
  tables: Tables,
  length = SHORT_LENGTH,
): Command | undefined {
  const shortened = shortenCommand(command, tables, length) ?? command;
  return sameRecord(shortened, command) ? undefined : shortened;
}

function shortenCommand(
  { type, body }: Command,
  tables: Tables,
  length: number,
): Command | undefined {
  const view = new ReadView(tables);
  if (type === "CoordinateBatchUpdate") {
    return { type, body: (body ?? []).filter((one) => isKnownCoordinate(one, tables)) };
  }
  if (type === "Txn") {
    const Ops = (body.Ops ?? []).map(({ Check, ...op }) => ({
      ...op,
      Check: Check && {
        ...Check,
        Check: shorten(Check.Check, view.ofPeer(Check.Check.PeerName), length),
      },
    }));
    return { type, body: { ...body, Ops } };
  }
  if (type !== "Register") return undefined;
  const ofPeer = view.ofPeer(body.PeerName);
  const Checks = [body.Check ?? [], body.Checks ?? []]
    .flat()
    .map((one) => shorten(one, ofPeer, length));
  const request = { ...body, Check: null, Checks };
  // An agent sends its node with each status, also after the servers have refused a change of that
  // node.
  const node = body.SkipNodeUpdate ? ofPeer.node(body.Node) : undefined;
  if (node === undefined) return { type, body: request };
  const { ID, Address, Datacenter, TaggedAddresses, Meta: NodeMeta, Locality } = node;
  return {
    type,
    body: { ...request, ID, Address, Datacenter, TaggedAddresses, NodeMeta, Locality },
  };
}

function shorten(check: HealthCheck, view: ReadView, length: number): HealthCheck {
  const known = view.check(check.Node, check.CheckID);
  if (known === undefined) return check;
  // The state machine ignores changes of these fields until the status changes, so the stored ones
  // can be shorter. The tags can be those of a change of the service that the servers have refused.
  const { Type, Interval, Timeout, ServiceTags } = known;
  const Output = check.Output.slice(0, length).replace(/[\ud800-\udbff]+$/, "");
  return { ...check, Type, Interval, Timeout, ServiceTags, Output };
}
