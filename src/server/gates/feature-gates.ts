/**
 * Feature gates: what the servers of a cluster may use, given the versions and feature tags of all
 * of them. No other file of the server reads these tags. Consul 1.16 is the oldest peer, so its
 * features need no gate (see `old-servers.ts`).
 *
 * To add a gate, add a row. It guards writes, and with `usedBy` also joins and restores.
 */
import { refused } from "../../errors/index.ts";
import { isAtLeast } from "../../model/index.ts";
import type { DisposableScope } from "../../platform/index.ts";
import type { KnownServer } from "../../rpc/index.ts";
import type { Consensus } from "../consensus/consensus.ts";
import {
  entriesAfterConsul116,
  keysWithTtl,
  recordsWithTemplatedPolicies,
  type ReadView,
  type RecordFinder,
  type Store,
} from "../state/index.ts";

type ServerTags = KnownServer["tags"];

interface Gate {
  readonly isMetBy: (server: ServerTags) => boolean;
  /** Returns the names of the records in a state that need the feature. */
  readonly usedBy: RecordFinder;
}

/** A feature that a server lacks, and a record that needs it. */
export interface MissingFeature {
  readonly feature: GateName;
  readonly record: string;
}

const since =
  (version: string) =>
  ({ Version }: ServerTags): boolean =>
    isAtLeast(Version, version);
/**
 * Finds no record. For a gate that only selects the form of commands, whose records are the same
 * with and without the gate.
 */
const noRecord: RecordFinder = () => [];
const isRollcall = ({ Features }: ServerTags): boolean => Features["pv"] !== undefined;

const GATES = {
  /**
   * The kinds and fields of config entries that were added after Consul 1.16. Consul 1.16 drops
   * unknown fields, such as conditions of intentions, and stops at a `file-system-certificate`.
   */
  "config entries after Consul 1.16": {
    isMetBy: (tags) => isRollcall(tags) || since("1.22.0")(tags),
    usedBy: entriesAfterConsul116,
  },
  /**
   * Commands that store a config entry without comparing it with the other entries. Consul's state
   * machine refuses an entry that contradicts others, also in a secondary datacenter.
   */
  "unvalidated config entries": { isMetBy: isRollcall, usedBy: noRecord },
  /**
   * Templated policies. Earlier versions of Consul drop them from tokens and roles, and fail logins
   * whose binding rules name a policy.
   */
  "templated policies": {
    isMetBy: (tags) => isRollcall(tags) || since("1.17.0")(tags),
    usedBy: recordsWithTemplatedPolicies,
  },
  /** Keys that expire. Consul drops the TTL of a key, and stops at the command `ExpireKeys`. */
  "key TTL": { isMetBy: isRollcall, usedBy: keysWithTtl },
  /**
   * Stamps: the time and the author after the body of a command. Tests show that this version of
   * Consul ignores those bytes. See `state/command-stamp.ts`.
   */
  stamps: {
    isMetBy: (tags) => isRollcall(tags) || tags.Version === "1.16.4",
    usedBy: noRecord,
  },
  /**
   * Purges of past values. Other servers store the record of a purge without harm, but keep the
   * values. See `history/purger.ts`.
   */
  purges: { isMetBy: ({ Features }) => Features["hp"] !== undefined, usedBy: noRecord },
  /**
   * Changes of one intention in an entry whose sources differ only after 4096 characters. The state
   * machine of Rollcall 3.0.0 takes them for duplicates, and refuses the change.
   */
  "long source names": {
    isMetBy: (tags) => !isRollcall(tags) || tags.Features["hp"] !== undefined,
    usedBy: noRecord,
  },
} as const satisfies Readonly<Record<string, Gate>>;

export type GateName = keyof typeof GATES;

export interface Gates {
  isOpen(name: GateName): boolean;
  /** Returns the name of a server that keeps the gate closed; undefined if the gate is open. */
  blockerOf(name: GateName): string | undefined;
}

export interface FeatureGatesOptions {
  readonly store: Pick<Store, "view">;
  readonly ownId: string;
  /** The alive and failed servers of this datacenter, including this one. */
  readonly servers: () => readonly KnownServer[];
  /** The IDs of the Raft configuration. A server that gossip does not know may have any version. */
  readonly peerIds: () => readonly string[];
  /** Whether only gossip says that a server exists. See `trackUnprovenServers`. */
  readonly isUnproven: (id: string) => boolean;
}

export class FeatureGates implements Gates {
  readonly #options: FeatureGatesOptions;

  constructor(options: FeatureGatesOptions) {
    this.#options = options;
  }

  isOpen(name: GateName): boolean {
    return this.blockerOf(name) === undefined;
  }

  blockerOf(name: GateName): string | undefined {
    const { ownId, servers, peerIds, isUnproven } = this.#options;
    const gate: Gate = GATES[name];
    const known = servers();
    // A development agent does not advertise the features of Rollcall, so add them to its own tags.
    const isMetBy = ({ id, tags }: KnownServer): boolean =>
      gate.isMetBy(tags) ||
      (id === ownId && gate.isMetBy({ ...tags, Features: { ...tags.Features, pv: 1, hp: 1 } }));
    const isUnknown = (id: string): boolean => !known.some((server) => server.id === id);
    return (
      known.find((server) => !isMetBy(server) && !isUnproven(server.id))?.name ??
      (isUnknown(ownId) ? ownId : peerIds().find((id) => isUnknown(id) && !isUnproven(id)))
    );
  }

  /**
   * Returns a feature of the state that this server would lose, or stop at. Rollcall refuses such
   * records by itself.
   */
  featureMissingOn(
    { id, tags }: KnownServer,
    view = this.#options.store.view(),
  ): MissingFeature | undefined {
    // This server is recognized by its ID, because a development agent advertises the tags of
    // Consul.
    if (id === this.#options.ownId || isRollcall(tags)) return undefined;
    for (const [feature, gate] of Object.entries(GATES) as [GateName, Gate][]) {
      const [record] = gate.isMetBy(tags) ? [] : gate.usedBy(view);
      if (record !== undefined) return { feature, record };
    }
    return undefined;
  }

  /**
   * Checks that each server of this datacenter supports all features that a snapshot uses.
   *
   * @throws {RollcallError} `request/refused` if a server of this datacenter could not restore the
   *   state
   */
  requireRestorable(state: ReadView): void {
    for (const server of this.#options.servers()) {
      const missing = this.featureMissingOn(server, state);
      if (missing === undefined) continue;
      throw refused(
        `The snapshot uses ${missing.feature}, which server ${server.name} (Consul ${server.tags.Version}) does not support: ${missing.record}. Replace that server first.`,
      );
    }
  }
}

/**
 * Returns a test for the servers that this leader has added, and that have not responded yet. Any
 * member can announce a server in gossip, and the leader then adds that server to Raft without a
 * vote. Such a server must close no gate before it has responded. A leader does not know which
 * servers have responded to earlier leaders, so all servers that it has taken over count as proven.
 */
export function trackUnprovenServers(
  consensus: Pick<Consensus, "isLeader" | "term" | "members" | "lastResponseMs" | "subscribe">,
  scope: DisposableScope,
): FeatureGatesOptions["isUnproven"] {
  let inherited = { term: 0, members: consensus.members };
  const noteTerm = (): void => {
    const { isLeader, term } = consensus;
    if (isLeader && term !== inherited.term) inherited = { term, members: consensus.members };
  };
  scope.use(consensus.subscribe(noteTerm));
  return (id) =>
    consensus.isLeader &&
    consensus.term === inherited.term &&
    consensus.lastResponseMs(id) === Infinity &&
    !inherited.members.some((member) => member.id === id);
}

/** Reports whether a server runs Consul. Returns false for an unknown server. */
export const runsConsul = (server: KnownServer | undefined): boolean =>
  server !== undefined && !isRollcall(server.tags);

/**
 * Returns whether a server, as the leader, removes a leaving voter without demoting failed voters
 * first. Consul does so. Returns false for an unknown server.
 */
export const removesVotersUnchecked = (server: KnownServer | undefined): boolean =>
  server !== undefined && server.tags.RollcallVersion === undefined;

/**
 * Whether a server is known, and runs Rollcall. Only such a server gets pre-votes and requests for
 * a read index. Consul 1.16 closes a connection that carries a pre-vote, and later versions have no
 * tag for it.
 */
export const runsRollcall = (server: KnownServer | undefined): boolean =>
  server !== undefined && isRollcall(server.tags);
