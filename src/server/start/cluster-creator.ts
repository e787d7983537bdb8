/**
 * Creates a cluster on an operator's request, empty or from a backup.
 *
 *     all servers are empty ─► verify and write the backup ─► all are still empty ─► commit it
 *
 * Only this server writes the first state, and that state has all listed servers as its voters. So
 * the usual election and replication follow, and no write is ever acknowledged by a single disk.
 *
 * A server reports that it is creating before it asks the others. So if two servers get a request
 * at once, at least one of them sees the other and refuses.
 */
import { messageOf, refused, RollcallError } from "../../errors/index.ts";
import {
  SYSTEM_METADATA,
  validateCreation,
  type ClusterCreation,
  type ClusterState,
} from "../../model/index.ts";
import { paced, waitAtMost, type Clock } from "../../platform/index.ts";
import type { FirstSnapshot, Peer } from "../../raft/index.ts";
import type { KnownServer, RpcPool } from "../../rpc/index.ts";
import type { BackupName, ServerBackups } from "../backup/index.ts";
import type { FeatureGates } from "../gates/feature-gates.ts";
import { keepOwnPurges } from "../history/index.ts";
import type { StorageQuota } from "../quota/storage-quota.ts";
import type { ServerSetup } from "../server-setup.ts";
import { decodeArchive } from "../snapshot/index.ts";
import { decodeSnapshot, encodeSnapshot, ReadView, type Store } from "../state/index.ts";
import type { RaftConsensus } from "../consensus/raft-consensus.ts";

/** The time that another server has to report its log. */
const ANSWER_TIMEOUT_MS = 3000;
/** The time to find a bucket's credentials and list its backups. Commands wait twice as long. */
const LISTING_TIMEOUT_MS = 10_000;
/** The longest pause in the upload of a backup, during which no other request can succeed. */
const UPLOAD_PAUSE_MS = 30_000;
/**
 * The distance between a backup's index and that of its new cluster. The lost cluster has issued
 * indexes after the backup, and clients still hold them as fencing numbers and for check-and-set.
 */
const INDEX_GAP = 1_000_000_000;

interface CreatorParts {
  readonly consensus: RaftConsensus;
  readonly gates: FeatureGates;
  readonly store: Store;
  readonly quota: StorageQuota;
  readonly rpc: RpcPool;
  readonly backups: ServerBackups | undefined;
}
type Backup = NonNullable<Parameters<ClusterCreation["create"]>[1]>;
type SurveyedServer = Peer & NonNullable<ClusterState["Servers"]>[number];

const conflict = (reason: string): RollcallError =>
  new RollcallError("request/conflict", `No cluster was created: ${reason}`);

/**
 * Yields the parts of an upload.
 *
 * @throws {RollcallError} `request/refused` if it stalls
 */
export async function* untilStalled(
  clock: Clock,
  upload: Backup["archive"],
): AsyncGenerator<Uint8Array> {
  const parts = upload[Symbol.asyncIterator]();
  try {
    for (;;) {
      let next = undefined as IteratorResult<Uint8Array> | undefined;
      const reading = parts.next().then((result) => (next = result));
      await waitAtMost(clock, UPLOAD_PAUSE_MS, reading);
      if (next === undefined) throw refused("the upload has stalled");
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    // After a stall, this settles only once the connection has closed.
    parts.return?.().catch(() => undefined);
  }
}

export class ClusterCreator implements ClusterCreation, Disposable {
  readonly #setup: ServerSetup;
  readonly #parts: CreatorParts;
  readonly #stopped = new AbortController();
  #isCreating = false;

  constructor(setup: ServerSetup, parts: CreatorParts) {
    this.#setup = setup;
    this.#parts = parts;
  }

  get isCreating(): boolean {
    return this.#isCreating;
  }

  async readState(): Promise<ClusterState> {
    return this.#stateOf(await this.#survey());
  }

  async create(names: readonly string[], backup?: Backup): Promise<void> {
    const { config, logger } = this.#setup;
    if (config.isReadReplica || !names.includes(config.nodeName)) {
      const text = `${config.nodeName} must be one of the listed servers, and not a read replica`;
      throw new RollcallError("request/bad", text);
    }
    if (this.#isCreating) throw conflict("another request is creating it");

    this.#isCreating = true;
    try {
      // The listing takes time, so it precedes the survey. But a running cluster has backups too.
      const objection = backup === undefined ? await this.#validateEmptyStart() : undefined;
      const voters = await this.#findVoters(names);
      if (objection !== undefined) throw refused(objection);
      const snapshot = backup && (await this.#readBackup(backup));
      const isCreated = await this.#parts.consensus.create(voters, snapshot, async () => {
        // The upload and the writing of a backup can take minutes.
        const idsOf = (peers: readonly Peer[]) => peers.map(({ id }) => id).toSorted();
        const current = backup === undefined ? voters : await this.#findVoters(names);
        if (idsOf(current).join() !== idsOf(voters).join()) throw conflict("a server was replaced");
      });
      if (!isCreated) throw conflict(`${config.nodeName} already has the data of a cluster`);
      logger.info("created the cluster", { servers: names.join(), backup: backup?.name ?? "" });
    } catch (error) {
      logger.warn("failed to create the cluster", { error: messageOf(error) });
      throw error;
    } finally {
      this.#isCreating = false;
    }
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }

  /** @throws {RollcallError} `request/conflict` unless a cluster may be created now */
  async #findVoters(names: readonly string[]): Promise<readonly Peer[]> {
    const servers = await this.#survey();
    const reason = validateCreation(this.#stateOf(servers), names);
    if (reason !== undefined) throw conflict(reason);
    return servers.filter(({ ReadReplica }) => !ReadReplica);
  }

  /**
   * Returns why this server's backup location forbids an empty cluster. A backup shows that the
   * datacenter has lost its data, which the operator's files may not know. A location that is down
   * doesn't prevent a new cluster, whose status then reports it.
   */
  async #validateEmptyStart(): Promise<string | undefined> {
    const { platform, logger, config } = this.#setup;
    const { backups } = this.#parts;
    if (backups === undefined) return undefined;

    let found = undefined as BackupName | undefined;
    let error = "the location is not responding" as string | undefined;
    const finding = backups.findStored(this.#stopped.signal).then(
      (name) => ([found, error] = [name, undefined]),
      (failure: unknown) => (error = messageOf(failure)),
    );
    await waitAtMost(platform.clock, LISTING_TIMEOUT_MS, finding);
    if (error !== undefined) logger.warn("failed to look for backups", { error });
    if (found === undefined) return undefined;
    return `${config.datacenter} had a cluster before: ${backups.location} has its backup ${found.text}. Restore it (docs/runbooks/restore.md#after-losing-all-servers), or give these servers another backup location to start with an empty cluster`;
  }

  /** Verifies and decodes a whole backup, and returns the snapshot that the log continues. */
  async #readBackup({ name, archive }: Backup): Promise<FirstSnapshot> {
    const { platform, skipsType } = this.#setup;
    const { clock, scheduler } = platform;
    const { store, quota, gates } = this.#parts;
    const requireRoom = (sizeBytes: number): void => quota.requireRoomForState(sizeBytes);
    const decode = (slices: AsyncIterable<Uint8Array>) =>
      decodeSnapshot(slices, { scheduler, skipsType, requireRoom });
    const upload = untilStalled(clock, archive);
    const { meta, content } = await decodeArchive(upload, decode, undefined, clock);
    gates.requireRestorable(new ReadView(content.tables));

    const index = meta.Index + INDEX_GAP;
    const indexes = { CreateIndex: meta.Index, ModifyIndex: meta.Index };
    keepOwnPurges(content.tables, store.snapshot());
    content.tables.systemMetadata.put({ Key: SYSTEM_METADATA.origin, Value: name, ...indexes });
    return { index, slices: paced(encodeSnapshot(content), scheduler, "snapshots") };
  }

  #stateOf(servers: readonly SurveyedServer[]): ClusterState {
    const { config } = this.#setup;
    const { consensus, store } = this.#parts;
    return {
      Node: config.nodeName,
      Datacenter: config.datacenter,
      HasLeader: consensus.leader !== undefined,
      Backup: store.view().systemMetadata(SYSTEM_METADATA.origin) ?? "",
      Servers: servers,
    };
  }

  /** Asks each live server for its log. The result starts with this server. */
  async #survey(): Promise<readonly SurveyedServer[]> {
    const { config, self, lookup, pool } = this.#setup;
    const { consensus } = this.#parts;
    // The pool of a wiped server can lack the cluster that its join addresses know.
    const reported = consensus.isNew ? await pool.askJoinAddresses(this.#stopped.signal) : [];
    const live = [...reported, ...lookup.all].filter(
      ({ status, name, address }) =>
        status === "alive" && name !== config.nodeName && address !== self.address,
    );
    const others = new Map(live.map((server) => [server.name, server])).values();
    const answers = await Promise.all([...others].map((server) => this.#ask(server)));

    const bootstraps = config.bootstrap || config.bootstrapExpect > 0;
    const own = {
      ...self,
      Name: config.nodeName,
      State: consensus.isNew ? (bootstraps ? "bootstrapping" : "empty") : "member",
      ReadReplica: config.isReadReplica,
    };
    return [own, ...answers].map((server) => ({
      ...server,
      Voter: consensus.members.some(({ id, isVoter }) => id === server.id && isVoter),
    }));
  }

  async #ask({ id, name, address, tags }: KnownServer): Promise<Omit<SurveyedServer, "Voter">> {
    const limits = { timeoutMs: ANSWER_TIMEOUT_MS };
    const stats = await this.#parts.rpc
      .call({ name, address }, "Status.RaftStats", {}, limits)
      .catch(() => undefined);

    let State = "empty";
    if (stats === undefined) State = "unknown";
    else if (stats.LastIndex > 0 || stats.Condition === "damaged") State = "member";
    else if (tags.Bootstrap || tags.Expect > 0) State = "bootstrapping";
    else if (stats.ID === "") State = "unavailable";
    // The pool can still have the node ID that a server had before it was wiped. That ID would
    // never vote.
    else if (stats.ID !== id || this.#setup.lookup.byId(id) === undefined) State = "unknown";
    return { id, address, Name: name, State, ReadReplica: tags.NonVoter };
  }
}
