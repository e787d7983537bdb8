/**
 * Serf's delegate for memberlist: handles messages, member events and push/pulls (serf:
 * delegate.go).
 */
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { Logger, Meter } from "../../platform/index.ts";
import type { GossipDelegate } from "../index.ts";
import {
  decodeSerfMessage,
  encodeSerfMessage,
  encodeTags,
  type SerfPushPull,
  type Tags,
} from "./wire/index.ts";
import type { QueryResponder } from "./incoming-query.ts";
import type { BroadcastQueues, QueueName } from "./broadcast-queues.ts";
import type { Coordinates } from "./coordinates.ts";
import { candidateOf, type Candidate } from "./member.ts";
import type { NameConflicts } from "./name-conflicts.ts";
import type { Queries } from "./queries.ts";
import type { LamportClocks } from "./lamport-clock.ts";
import type { SerfMembership } from "./membership.ts";
import type { UserEvents } from "./user-events.ts";

interface DelegateOptions extends PushPullContext {
  readonly tags: () => Tags;
  readonly broadcasts: BroadcastQueues;
  readonly queries: Queries;
  readonly responder: QueryResponder;
  readonly coordinates: Coordinates | undefined;
  /**
   * Checks the members that want to join.
   *
   * @throws to reject the members
   */
  readonly checkMerge: ((members: readonly Candidate[]) => void) | undefined;
  readonly onConflict?: ((other: Candidate) => void) | undefined;
  readonly oldEvents: () => OldEvents;
  readonly nameConflicts: NameConflicts;
  readonly logger: Logger;
  readonly metrics: Meter;
}

/**
 * The size of the largest Serf message that is accepted. Serf sends them only in packets, but a
 * stream could contain one of megabytes.
 */
const USER_MESSAGE_BYTES_MAX = 65_535;

/**
 * Returns Serf's delegate for memberlist. It logs invalid messages and never throws, except that
 * `checkMerge` rejects by throwing.
 */
export function gossipDelegate(components: DelegateOptions): GossipDelegate {
  const { membership, broadcasts, coordinates, checkMerge, logger, metrics } = components;
  return {
    meta: () => encodeTags(components.tags()),

    onUserMessage: (bytes) => {
      metrics.sample("serf.msgs.received", bytes.length);
      try {
        if (bytes.length > USER_MESSAGE_BYTES_MAX) {
          throw new RollcallError("wire/malformed", "too long for a packet");
        }
        const queue = receive(bytes, components);
        if (queue !== undefined) broadcasts.add(queue, bytes);
      } catch (error) {
        logger.debug(`serf: Dropped a message: ${messageOf(error)}`);
      }
    },
    broadcasts: (overheadBytes, limitBytes) => broadcasts.take(overheadBytes, limitBytes),

    localState: () => encodeSerfMessage({ kind: "pushPull", body: localState(components) }),
    mergeRemoteState: (bytes, join) => {
      try {
        const message = decodeSerfMessage(bytes);
        if (message.kind !== "pushPull") throw unexpected(message.kind);
        mergeState(message.body, components, join ? components.oldEvents() : "deliver");
      } catch (error) {
        logger.error(`serf: Failed to merge remote state: ${messageOf(error)}`);
      }
    },

    onJoin: (node) => membership.nodeJoined(node),
    onLeave: ({ name, state }) => membership.nodeLeft(name, state),
    onUpdate: (node) => membership.nodeUpdated(node),
    onConflict: (existing, other) => {
      components.nameConflicts.handleConflict(existing, other);
      components.onConflict?.(candidateOf(other));
    },
    checkMerge: (nodes) => checkMerge?.(nodes.map((node) => candidateOf(node))),
    checkAlive: (node) => checkMerge?.([candidateOf(node)]),

    ackPayload: () => coordinates?.ackPayload(),
    onPingComplete: ({ name }, rttMs, payload) => coordinates?.onPingComplete(name, rttMs, payload),
  };
}

/**
 * Decodes a Serf message, and passes it to the component that handles it.
 *
 * @returns the queue for rebroadcasting the message, if any
 * @throws {RollcallError} `wire/malformed`
 */
function receive(bytes: Uint8Array, components: DelegateOptions): QueueName | undefined {
  const { membership, userEvents, queries, responder } = components;
  const message = decodeSerfMessage(bytes);
  switch (message.kind) {
    case "leave":
      return membership.applyLeaveIntent(message.body) ? "intent" : undefined;
    case "join":
      return membership.applyJoinIntent(message.body) ? "intent" : undefined;
    case "userEvent":
      return userEvents.receive(message.body) ? "event" : undefined;
    case "query":
      return queries.handleQuery(message.body) ? "query" : undefined;
    case "queryResponse":
      queries.handleResponse(message.body);
      return undefined;
    case "relay":
      responder.relay(message.body);
      return undefined;
    case "pushPull":
    case "conflictResponse":
    case "keyRequest":
    case "keyResponse":
      throw unexpected(message.kind);
  }
}

function unexpected(kind: string): RollcallError {
  return new RollcallError("wire/malformed", `unexpected message: ${kind}`);
}

export interface PushPullContext {
  readonly clocks: LamportClocks;
  readonly membership: SerfMembership;
  readonly userEvents: UserEvents;
}

/** How to treat user events from before a join. */
export type OldEvents = "ignore" | "deliver";

export function localState({ clocks, membership, userEvents }: PushPullContext): SerfPushPull {
  return {
    LTime: clocks.members.time,
    StatusLTimes: membership.statusTimes(),
    LeftMembers: membership.table.withStatus("left").map(({ name }) => name),
    EventLTime: clocks.events.time,
    Events: userEvents.forPushPull(),
    QueryLTime: clocks.queries.time,
  };
}

/**
 * Applies a remote state without rebroadcasting it. Skips implausible times, which Serf accepts and
 * forwards.
 */
export function mergeState(
  state: SerfPushPull,
  { clocks, membership, userEvents }: PushPullContext,
  oldEvents: OldEvents,
): void {
  // A Lamport clock shows the next unused time, so the last used one is 1 less.
  clocks.members.catchUp(state.LTime - 1);
  clocks.events.catchUp(state.EventLTime - 1);
  clocks.queries.catchUp(state.QueryLTime - 1);
  const left = new Set(state.LeftMembers);
  const statusTimes = new Map(
    Object.entries(state.StatusLTimes).filter(([, LTime]) => clocks.members.isPlausible(LTime + 1)),
  );
  for (const Node of left) {
    const LTime = statusTimes.get(Node) ?? 0;
    // A member that failed while leaving counted as present at that time. Serf adds 1 instead, and
    // so increases the time with each exchange, until a member that has long returned is marked as
    // leaving.
    const hasFailed = membership.table.get(Node)?.status === "failed";
    membership.applyLeaveIntent({ LTime, Node, Prune: false }, hasFailed ? "count" : undefined);
  }
  for (const [Node, LTime] of statusTimes) {
    if (!left.has(Node)) membership.applyStatusTime({ LTime, Node });
  }
  // Limited to the local clock, which may not have caught up: otherwise all new events would be
  // ignored.
  const eventTime = Math.min(state.EventLTime, clocks.events.time);
  if (oldEvents === "ignore") userEvents.ignoreBefore(eventTime);
  userEvents.merge(state.Events.filter((slot) => clocks.events.isPlausible(slot?.LTime ?? 0)));
}
