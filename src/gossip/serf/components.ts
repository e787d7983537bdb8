/** Creates and connects the components of a Serf node. */
import { hostPort, noMeter, type Clock, type Logger, type Random } from "../../platform/index.ts";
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

/** The parts through which the components for members, user events and queries are connected. */
interface Wiring extends ComponentsContext {
  readonly shared: {
    /** The name of this node. */
    readonly self: string;
    readonly clock: Clock;
    readonly random: Random;
    readonly logger: Logger;
    readonly metrics: NonNullable<SerfOptions["metrics"]>;
  };
  readonly table: SerfMemberTable;
  readonly broadcasts: BroadcastQueues;
  /** Passes an event to the listeners, through the coalescer if there is one. */
  readonly emit: (event: SerfEvent) => void;
}

export function createComponents(
  options: SerfOptions & SerfSettings,
  context: ComponentsContext,
): Components {
  const { self, clocks } = context;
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

  const wiring = { ...context, shared, table, broadcasts, emit };
  const membership = createMembership(options, wiring, coordinates);
  const userEvents = createUserEvents(options, wiring);
  const queries = createQueries(options, wiring, responder);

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

function createMembership(
  options: SerfOptions & SerfSettings,
  { shared, table, clocks, broadcasts, snapshot, emit }: Wiring,
  coordinates: Coordinates | undefined,
): SerfMembership {
  return new SerfMembership({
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
}

function createUserEvents(
  options: SerfSettings,
  { shared: { logger, metrics }, clocks, broadcasts, snapshot, emit }: Wiring,
): UserEvents {
  return new UserEvents({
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
}

function createQueries(
  options: SerfOptions & SerfSettings,
  { shared, self, table, clocks, broadcasts, snapshot, emit }: Wiring,
  responder: QueryResponder,
): Queries {
  const { platform, logger, name, profile, keyring, keyringFile } = options;
  const internal = {
    self: name,
    memberNamed: (member: string) => table.get(member),
    keyring,
    file: keyringFile === undefined ? undefined : new KeyringFile(platform.disk, keyringFile),
    responseBytesMax: RESPONSE_BYTES_MAX,
    logger,
  };

  return new Queries({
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
}
