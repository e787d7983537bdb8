/**
 * A server's part in notifications: the choice of the sender, and the way to it. agent/notify/ has
 * the code that sends, which the agent attaches here once a receiver is configured.
 */
import {
  NOTIFY_FEATURE,
  READINESS,
  type NotifyTest,
  type ReceiverState,
  type ReportsRequest,
  type ServerReport,
  type TestDelivery,
} from "../../model/index.ts";
import type { Gauge } from "../../platform/index.ts";
import type { KnownServer, RpcPool } from "../../rpc/index.ts";
import type { Consensus, RaftMember } from "../consensus/consensus.ts";
import type { ServerSetup } from "../server-setup.ts";
import { indexRow, type Store } from "../state/index.ts";

/** The receivers that this server has in its configuration. */
export interface Receivers {
  readonly role: Pick<ServerReport, "IsSender" | "BlindReason" | "IsNotifierStarting">;
  states(): readonly ReceiverState[];
  /** Sends a test message to each receiver. Never rejects. */
  test(): Promise<readonly TestDelivery[]>;
}

/**
 * A test can wait for a delivery in progress, for the pause after it, and for its own response.
 * Each of them takes up to ten seconds.
 */
const TEST_LIMITS = { timeoutMs: 35_000 };

/**
 * Returns the servers that may send the notifications: those that have announced it, are alive, and
 * are in the Raft configuration. Gossip alone does not qualify a server, because any member can
 * claim to be one.
 */
function findCandidates(
  servers: readonly KnownServer[],
  members: readonly Pick<RaftMember, "id">[],
): KnownServer[] {
  return servers
    .filter((server) => server.status === "alive" && (isReady(server) || isBlind(server)))
    .filter(({ id }) => members.some((member) => member.id === id));
}

const isReady = ({ tags }: KnownServer): boolean =>
  tags.Features[NOTIFY_FEATURE] === READINESS.ready;
const isBlind = ({ tags }: KnownServer): boolean =>
  tags.Features[NOTIFY_FEATURE] === READINESS.blind;

/**
 * Returns the server that should send the notifications: the first candidate by name that can read
 * the cluster. If none can, it is the first one by name, which then reports the cause, such as the
 * loss of the leader.
 */
export function chooseSender(
  servers: readonly KnownServer[],
  members: readonly Pick<RaftMember, "id">[],
): KnownServer | undefined {
  const candidates = findCandidates(servers, members).toSorted((a, b) =>
    a.name < b.name ? -1 : 1,
  );
  return candidates.find(isReady) ?? candidates[0];
}

type Options = Pick<ServerSetup, "config" | "lookup" | "nodeId"> &
  Readonly<{ rpc: RpcPool; store: Store; consensus: Pick<Consensus, "members" | "condition"> }>;

export class ServerNotifications {
  readonly #options: Options;
  /** Undefined until the configuration has had a receiver. */
  receivers: Receivers | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  get isInRaft(): boolean {
    const { consensus, nodeId } = this.#options;
    return consensus.members.some(({ id }) => id === nodeId);
  }

  /** Whether `chooseSender` returns this server. The role follows that choice with a delay. */
  get isChosen(): boolean {
    return this.#sender?.name === this.#options.config.nodeName;
  }

  /** Whether this server or another candidate has announced that it cannot read the cluster. */
  get isAnyBlind(): boolean {
    const { lookup, consensus } = this.#options;
    return findCandidates(lookup.all, consensus.members).some(isBlind);
  }

  /**
   * The index of the last change of a node, a service or a check. It is undefined while this
   * server may be missing changes.
   */
  get catalogIndex(): number | undefined {
    const { consensus, store } = this.#options;
    if (consensus.condition.kind !== "current") return undefined;
    return store.indexes.index(indexRow.nodes, indexRow.services, indexRow.checks);
  }

  get #sender(): KnownServer | undefined {
    return chooseSender(this.#options.lookup.all, this.#options.consensus.members);
  }

  /**
   * Makes the sender deliver a test message to each of its receivers. Without a sender, as in the
   * first seconds after a start, this server tests its own receivers.
   */
  async test(request: ReportsRequest): Promise<NotifyTest> {
    const { rpc, config } = this.#options;
    const sender = this.#sender;
    if (request.Forwarded || sender === undefined || this.isChosen) {
      return { Server: config.nodeName, Receivers: (await this.receivers?.test()) ?? [] };
    }
    const args = { ...request, Forwarded: true };
    return await rpc.call(sender, "Operator.NotifyTest", args, TEST_LIMITS);
  }

  gauges(): readonly Gauge[] {
    return (this.receivers?.states() ?? []).map(({ Name, FailureCount }) => ({
      name: "notify.failed_deliveries",
      value: FailureCount,
      labels: [["receiver", Name]],
    }));
  }
}
