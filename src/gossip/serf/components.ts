/** Creates and connects the components of a Serf node. */
import { hostPort, noMeter } from "../../platform/index.ts";
import { addressOf, type Gossip } from "../index.ts";
import type { Tags } from "./wire/index.ts";
import { QueryResponder, RESPONSE_BYTES_MAX } from "./incoming-query.ts";
import { BroadcastQueues } from "./broadcast-queues.ts";
import { createCoalescer } from "./coalescer.ts";
import { Coordinates } from "./coordinates.ts";
import { EventListeners, type MemberChange, type SerfEvent } from "./events.ts";
import { handleInternalQuery, isInternalQuery, KeyringFile } from "./internal-queries.ts";
import { KeyManager } from "./key-manager.ts";
import type { LamportClocks } from "./lamport-clock.ts";
import { SerfMemberTable } from "./member-table.ts";
import { SerfMembership } from "./membership.ts";
import { NameConflicts } from "./name-conflicts.ts";
import type { SerfOptions, SerfSettings } from "./options.ts";
import { Queries } from "./queries.ts";
import type { Snapshot } from "./snapshot.ts";
import { UserEvents } from "./user-events.ts";

/** Mutable state of this node. */
export interface LocalState {
  tags: Tags;
  /** The gossip node below Serf. Undefined while the node starts. */
  gossip: Gossip | undefined;
  /** Number of running joins that ignore events from before them. */
  joinsIgnoringOldEvents: number;
}

export interface Components extends Disposable {
  readonly clocks: LamportClocks;
  readonly listeners: EventListeners;
  readonly broadcasts: BroadcastQueues;
  readonly membership: SerfMembership;
  readonly userEvents: UserEvents;
  readonly queries: Queries;
  readonly responder: QueryResponder;
  readonly keys: KeyManager;
  readonly nameConflicts: NameConflicts;
  readonly coordinates: Coordinates | undefined;
}

interface ComponentsContext {
  readonly self: LocalState;
  readonly clocks: LamportClocks;
  readonly snapshot: Snapshot | undefined;
}

export function createComponents(
  options: SerfOptions & SerfSettings,
  { self, clocks, snapshot }: ComponentsContext,
): Components {
  const { platform, logger, name, profile, metrics = noMeter } = options;
  const { clock } = platform;
  const random = platform.random.fork("serf");
  const table = new SerfMemberTable(name);
  const shared = { self: name, clock, random, logger, metrics };

  const listeners = new EventListeners(logger);
  if (options.listener !== undefined) listeners.subscribe(options.listener);
  const deliver = (event: SerfEvent): void => listeners.emit(event);
  const coalescer =
    options.coalesce === undefined ? undefined : createCoalescer(clock, options.coalesce, deliver);
  const emit = coalescer === undefined ? deliver : (event: SerfEvent) => coalescer.emit(event);

  const broadcasts = new BroadcastQueues({
    ...options,
    retransmitMult: profile.retransmitMult,
    packetBytesMax: profile.packetBytesMax,
    memberCount: () => table.size,
    metrics,
    onAdded: () => self.gossip?.broadcastSoon(),
  });
  const coordinates = options.disableCoordinates ? undefined : new Coordinates(shared);
  const responder = new QueryResponder({
    ...shared,
    members: () => table.list(),
    send: (to, bytes) => self.gossip?.sendUser(to, bytes),
  });
  const membership = new SerfMembership({
    ...shared,
    table,
    lamportClock: clocks.members,
    broadcasts,
    leavePropagateDelayMs: options.leavePropagateDelayMs,
    reconnectTimeoutMs: options.reconnectTimeoutMs,
    reconnectTimeoutMsOf: options.reconnectTimeoutMsOf,
    tombstoneTimeoutMs: options.tombstoneTimeoutMs,
    onChange: ({ kind, member }: MemberChange) => {
      if (kind === "join") snapshot?.recordAlive(member.name, hostPort(addressOf(member)));
      if (kind === "leave" || kind === "failed") snapshot?.recordNotAlive(member.name);
      if (kind === "reap") coordinates?.remove(member.name);
      emit({ kind, members: [member] });
    },
  });
  const userEvents = new UserEvents({
    lamportClock: clocks.events,
    sizeLimit: options.eventSizeLimit,
    broadcasts,
    logger,
    metrics,
    onEvent: (event) => {
      snapshot?.recordEventTime(event.ltime);
      emit(event);
    },
  });
  const { keyring, keyringFile } = options;
  const internal = {
    self: name,
    memberNamed: (member: string) => table.get(member),
    keyring,
    file: keyringFile === undefined ? undefined : new KeyringFile(platform.disk, keyringFile),
    responseBytesMax: RESPONSE_BYTES_MAX,
    logger,
  };
  const queries = new Queries({
    ...shared,
    tags: () => self.tags,
    address: () => self.gossip?.local ?? { addr: new Uint8Array(4), port: 0 },
    aliveCount: () => self.gossip?.aliveCount ?? 1,
    gossipIntervalMs: profile.gossipIntervalMs,
    lamportClock: clocks.queries,
    broadcasts,
    responder,
    compilePattern: options.compilePattern,
    onSeen: (time) => snapshot?.recordQueryTime(time),
    onQuery: (query) => {
      if (isInternalQuery(query.name)) void handleInternalQuery(query, internal);
      else emit({ kind: "query", query });
    },
  });
  return {
    clocks,
    listeners,
    broadcasts,
    membership,
    userEvents,
    queries,
    responder,
    keys: new KeyManager(queries, logger),
    nameConflicts: new NameConflicts({
      name,
      resolution: options.resolveNameConflicts ? "vote" : "none",
      queries,
      logger,
    }),
    coordinates,
    [Symbol.dispose]: () => {
      coalescer?.[Symbol.dispose]();
      queries[Symbol.dispose]();
      membership[Symbol.dispose]();
    },
  };
}
