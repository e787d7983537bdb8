/**
 * ACL replication: the leader of a secondary datacenter keeps its policies and roles, and with
 * `acl.enable_token_replication` its global tokens, equal to those of the primary datacenter
 * (Consul: agent/consul/acl_replication.go).
 *
 * One loop for each type waits for changes with a blocking query. The response lists all records
 * with their hashes; only the records that differ are read and written. So a new leader needs no
 * state of the previous one.
 */
import { LIMITS } from "../../limits/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { timeAt, wallMsOf } from "../../encoding/go/index.ts";
import {
  AclPolicy,
  AclRole,
  AclToken,
  ANONYMOUS_ACCESSOR_ID,
  BUILT_IN_POLICIES,
  msgpackCodec,
  sameBytes,
  ZERO_REPLICATION_STATUS,
  type AclReplicationStatus,
  type AclTokenListStub,
  type Command,
  type Static,
  type TSchema,
} from "../../model/index.ts";
import { pause, type Gauge, type Logger, type Platform } from "../../platform/index.ts";
import type { Delegate, MethodName, Methods, QueryOptions } from "../../rpc/index.ts";
import { markSecrets } from "../endpoints/index.ts";
import { aclCommand, type AclView, type Store } from "../state/index.ts";
import {
  batchesOf,
  CONSISTENT_QUERY,
  repeatRounds,
  replicationGauges,
  type BatchLimits,
  type SourceWatch,
} from "./replication-rounds.ts";

/** Maximum number of records in one request for their content, and of deletions in one command. */
const READ_COUNT_MAX = 512;
/** The size limit of a log command with replicated records, as in Consul. */
const COMMAND_BYTES_MAX = 256 * 1024;
/**
 * The longest wait for the policies and roles to which new records link. It is as long as two
 * rounds of the loops that replicate those.
 */
const LINKS_WAIT_MS = 1000;

export interface AclReplicatorOptions extends SourceWatch {
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly logger: Logger;
  readonly store: Store;
  readonly primaryDatacenter: string;
  readonly replicatesTokens: boolean;
  /** Returns the token for the primary datacenter. It needs `acl:read`, for tokens `acl:write`. */
  readonly token: () => string;
  /** Handles calls for the primary datacenter. */
  readonly delegate: Delegate;
  /**
   * Commits a command through Raft.
   *
   * @throws {RollcallError} the store's error
   */
  readonly apply: (command: Command) => Promise<void>;
}

export class AclReplicator implements Disposable {
  readonly #options: AclReplicatorOptions;
  readonly #stopping = new AbortController();
  /**
   * The index of the primary datacenter up to which everything is replicated, for each type of
   * record.
   */
  readonly #indexes = { policies: 0, roles: 0, tokens: 0 };
  /** Whether the last round of replication succeeded, for each type of record. */
  readonly #isWorking = new Map<RecordType<unknown>["name"], boolean>();
  /** The types of records whose last round has failed. */
  readonly #failing = new Set<RecordType<unknown>["name"]>();
  /**
   * The last success and the last error. As in Consul, they cover all types of records together.
   * Unlike there, a success does not count while another type fails, because a copied policy would
   * otherwise hide that deleted tokens still work.
   */
  #lastResults: Pick<AclReplicationStatus, "LastSuccess" | "LastError" | "LastErrorMessage">;

  constructor(options: AclReplicatorOptions) {
    this.#options = options;
    const { LastSuccess, LastError, LastErrorMessage } = ZERO_REPLICATION_STATUS;
    this.#lastResults = { LastSuccess, LastError, LastErrorMessage };
    this.#start(POLICIES);
    this.#start(ROLES);
    if (options.replicatesTokens) this.#start(TOKENS);
  }

  get status(): AclReplicationStatus {
    const { primaryDatacenter, replicatesTokens } = this.#options;
    return {
      ...replicationStatus(primaryDatacenter, replicatesTokens),
      Running: true,
      ReplicatedIndex: this.#indexes.policies,
      ReplicatedRoleIndex: this.#indexes.roles,
      ReplicatedTokenIndex: this.#indexes.tokens,
      ...this.#lastResults,
    };
  }

  get gauges(): readonly Gauge[] {
    return [...this.#isWorking].flatMap(([name, isWorking]) =>
      replicationGauges(`acl-${name}`, isWorking, this.#indexes[name]),
    );
  }

  [Symbol.dispose](): void {
    this.#stopping.abort();
  }

  #start<T>(type: RecordType<T>): void {
    const { platform, logger, primaryDatacenter, onSourceAlive } = this.#options;
    const { clock, random } = platform;
    this.#isWorking.set(type.name, false);
    const round = async (signal: AbortSignal, waitMs: number): Promise<void> => {
      await this.#round(type, signal, waitMs);
      this.#isWorking.set(type.name, true);
      this.#failing.delete(type.name);
      if (this.#failing.size > 0) return;
      this.#lastResults = { ...this.#lastResults, LastSuccess: timeAt(clock.wallMs()) };
    };
    const onFailure = (failure: unknown): void => {
      const error = messageOf(failure);
      logger.warn(`failed to replicate ACL ${type.name}`, { from: primaryDatacenter, error });
      const wasWorking = this.#isWorking.get(type.name);
      this.#isWorking.set(type.name, false);
      this.#failing.add(type.name);
      // An election in the primary datacenter can end a blocking query with an error. That would
      // make `rollcall status` critical, so the status has an error only if the retry fails too.
      if (wasWorking) return;
      const LastError = timeAt(clock.wallMs());
      this.#lastResults = { ...this.#lastResults, LastError, LastErrorMessage: error };
    };
    void repeatRounds({ clock, random, round, onFailure, onSourceAlive }, this.#stopping.signal);
  }

  /**
   * Waits until the policies and roles that these records link to have been replicated. The loops
   * for the types are independent: a new token without its new policy would be refused, and client
   * agents would cache that.
   */
  async #waitForLinks<T>(
    type: RecordType<T>,
    records: readonly T[],
    signal: AbortSignal,
  ): Promise<void> {
    if (type.name === "policies") return;
    const { platform, store } = this.#options;
    const lacksLink = ({ Policies, Roles }: Linked): boolean => {
      const { acl } = store.view();
      return (
        (Policies ?? []).some(({ ID }) => acl.policy(ID) === undefined) ||
        (Roles ?? []).some(({ ID }) => acl.role(ID) === undefined)
      );
    };
    const end = platform.clock.now() + LINKS_WAIT_MS;
    while ((records as readonly object[]).some(lacksLink) && platform.clock.now() < end) {
      await pause(platform.clock, LINKS_WAIT_MS / 20, signal);
      signal.throwIfAborted();
    }
  }

  async #round<T>(type: RecordType<T>, signal: AbortSignal, waitMs: number): Promise<void> {
    const { store, delegate, primaryDatacenter, token } = this.#options;
    const call: CallPrimary = (method, args) =>
      delegate.call(
        method,
        { ...CONSISTENT_QUERY, ...args, Datacenter: primaryDatacenter, Token: token() },
        { signal },
      );
    const since = this.#indexes[type.name];
    const { listed, index } = await type
      .list(call, { MinQueryIndex: since, MaxQueryTimeMs: waitMs })
      .catch(async (error: unknown) => {
        const isTooLong = error instanceof RollcallError && error.code === LIMITS.reply_size.code;
        if (isTooLong) await this.#updateKnown(type, call, signal);
        throw error;
      });
    const { deleted, changed } = differences(type.known(store.view().acl), listed, since);
    for (const ids of batchesOf(deleted, ID_LIMITS)) {
      await this.#delete(type, ids, signal);
    }
    let missingCount = 0;
    const failures: unknown[] = [];
    for (const ids of batchesOf(changed, ID_LIMITS)) {
      const records = await type.read(call, ids);
      missingCount += ids.length - records.length;
      await this.#waitForLinks(type, records, signal);
      for (const batch of batchesOf(records, type.limits)) {
        failures.push(...(await this.#set(type, batch, signal)));
      }
    }
    if (failures.length > 0) throw failures[0];
    // Records that were deleted meanwhile are missing in the next list, which must not wait for
    // another change then.
    if (missingCount === 0) this.#indexes[type.name] = index;
  }

  /**
   * Reads the records that this datacenter already has from the primary one by their IDs, and
   * applies their changes and deletions. It needs no list of all records, so permissions can still
   * be withdrawn when that list is too large.
   */
  async #updateKnown<T>(
    type: RecordType<T>,
    call: CallPrimary,
    signal: AbortSignal,
  ): Promise<void> {
    const since = this.#indexes[type.name];
    const limits = { ...ID_LIMITS, sizeOf: ({ id }: Summary) => id.length };
    for (const known of batchesOf(type.known(this.#options.store.view().acl), limits)) {
      const records = await type.read(
        call,
        known.map(({ id }) => id),
      );
      const { deleted, changed } = differences(known, records.map(type.summaryOf), since);
      if (deleted.length > 0) await this.#delete(type, deleted, signal);
      const changedIds = new Set(changed);
      const written = records.filter((record) => changedIds.has(type.summaryOf(record).id));
      for (const batch of batchesOf(written, type.limits)) await this.#set(type, batch, signal);
    }
  }

  /**
   * Writes the records, and returns the errors of those that the store refuses. A refused batch is
   * split in halves, so that the other records are still written.
   */
  async #set<T>(
    type: RecordType<T>,
    records: readonly T[],
    signal: AbortSignal,
  ): Promise<readonly unknown[]> {
    try {
      await this.#apply(type.set(records), signal);
      return [];
    } catch (error) {
      const isRefused = error instanceof RollcallError && error.code === "request/refused";
      if (!isRefused) throw error;
      if (records.length === 1) return [error];
      const middle = Math.ceil(records.length / 2);
      return [
        ...(await this.#set(type, records.slice(0, middle), signal)),
        ...(await this.#set(type, records.slice(middle), signal)),
      ];
    }
  }

  async #delete<T>(
    type: RecordType<T>,
    ids: readonly string[],
    signal: AbortSignal,
  ): Promise<void> {
    if (type.name === "tokens") {
      // This datacenter creates the token of its configuration if it ever becomes the primary one.
      const { store } = this.#options;
      const tokens = ids.flatMap((id) => store.view().acl.token(id) ?? []);
      await markSecrets({ store, apply: (command) => this.#apply(command, signal) }, tokens);
    }
    await this.#apply(type.delete(...ids), signal);
  }

  async #apply(command: Command, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    await this.#options.apply(command);
  }
}

/**
 * Returns the status of a secondary datacenter whose leader has not started the replication yet.
 */
export const replicationStatus = (
  SourceDatacenter: string,
  replicatesTokens: boolean,
): AclReplicationStatus => ({
  ...ZERO_REPLICATION_STATUS,
  Enabled: true,
  SourceDatacenter,
  ReplicationType: replicatesTokens ? "tokens" : "policies",
});

/** A record without its content. */
interface Summary {
  readonly id: string;
  /**
   * When the record was created, which distinguishes two records with the same ID. It is 0 for
   * types whose IDs are never used again.
   */
  readonly createdMs: number;
  /** The name of the record, which is unique within its type, or "" if it has none. */
  readonly name: string;
  readonly hash: Uint8Array | null;
  readonly modifyIndex: number;
  /** The IDs of its policies and roles, without the deleted ones. */
  readonly links: readonly string[];
}

/**
 * Returns the IDs of the records to delete here, and then of those to read and write.
 *
 * A record whose name another one gets is deleted too: the store refuses two records with one name.
 * It is written again under its new name.
 *
 * @param since the primary's index up to which the known records are up to date; 0: compare the
 *   hashes only
 */
function differences(
  known: readonly Summary[],
  listed: readonly Summary[],
  since: number,
): { readonly deleted: readonly string[]; readonly changed: readonly string[] } {
  const knownById = new Map(known.map((record) => [record.id, record]));
  const changed = listed.filter((record) => {
    const current = knownById.get(record.id);
    return (
      current === undefined ||
      !isSameRecord(current, record) ||
      !sameBytes(current.hash ?? NO_BYTES, record.hash ?? NO_BYTES) ||
      // A token or role that was copied while its policy was deleted lacks the link to that policy.
      // If the deletion is undone, the link returns in the primary datacenter, but the hash stays
      // the same.
      record.links.some((id) => !current.links.includes(id)) ||
      // Different records can have the same hash, so a newer index counts as a change too.
      (since > 0 && record.modifyIndex > since)
    );
  });
  const listedById = new Map(listed.map((record) => [record.id, record]));
  const idByName = new Map(changed.map(({ id, name }) => [name.toLowerCase(), id]));
  const isObsolete = (record: Summary): boolean => {
    const current = listedById.get(record.id);
    if (current === undefined || !isSameRecord(current, record)) return true;
    return (
      record.name !== "" && (idByName.get(record.name.toLowerCase()) ?? record.id) !== record.id
    );
  };
  return {
    deleted: known.filter((record) => !isBuiltIn(record) && isObsolete(record)).map(({ id }) => id),
    changed: changed.map(({ id }) => id),
  };
}
/**
 * Returns whether a record is a built-in policy or the anonymous token. The store refuses to delete
 * these.
 */
const isBuiltIn = ({ id }: Summary): boolean =>
  BUILT_IN_POLICIES.has(id) || id === ANONYMOUS_ACCESSOR_ID;
const isSameRecord = (a: Summary, b: Summary): boolean => a.createdMs === b.createdMs;
const NO_BYTES = new Uint8Array(0);

type CallPrimary = <M extends MethodName>(
  method: M,
  args: Omit<Methods[M]["args"], keyof QueryOptions> & Partial<QueryOptions>,
) => Promise<Methods[M]["reply"]>;
type BlockingOptions = Pick<QueryOptions, "MinQueryIndex" | "MaxQueryTimeMs">;

/** Functions that read and write the records of one type. */
interface RecordType<T> {
  readonly name: "policies" | "roles" | "tokens";
  readonly list: (
    call: CallPrimary,
    options: BlockingOptions,
  ) => Promise<{ readonly listed: readonly Summary[]; readonly index: number }>;
  readonly read: (call: CallPrimary, ids: readonly string[]) => Promise<readonly T[]>;
  readonly summaryOf: (record: T) => Summary;
  readonly known: (acl: AclView) => readonly Summary[];
  readonly set: (records: readonly T[]) => Command;
  readonly delete: (...ids: readonly string[]) => Command;
  readonly limits: BatchLimits<T>;
}

const ID_LIMITS: BatchLimits<string> = {
  count: READ_COUNT_MAX,
  bytes: COMMAND_BYTES_MAX,
  sizeOf: (id) => id.length,
};

function commandLimits<T extends TSchema>(schema: T): BatchLimits<Static<T>> {
  const codec = msgpackCodec(schema);
  return {
    count: READ_COUNT_MAX,
    bytes: COMMAND_BYTES_MAX,
    sizeOf: (record) => codec.encode(record).length,
  };
}

type Linked = Partial<Pick<AclToken, "Policies" | "Roles">>;
const linksOf = ({ Policies, Roles }: Linked): readonly string[] =>
  [...(Policies ?? []), ...(Roles ?? [])].map(({ ID }) => ID);
type Named = Linked & Pick<AclRole, "ID" | "Name" | "Hash" | "ModifyIndex">;
const summaryOf = (record: Named): Summary => {
  const { ID: id, Name: name, Hash: hash, ModifyIndex: modifyIndex } = record;
  return { id, createdMs: 0, name, hash, modifyIndex, links: linksOf(record) };
};
type AnyToken = Pick<AclTokenListStub, "AccessorID" | "CreateTime" | "Hash" | "ModifyIndex">;
const tokenSummaryOf = (token: AnyToken & Linked): Summary => ({
  ...summaryOf({ ...token, ID: token.AccessorID, Name: "" }),
  createdMs: wallMsOf(token.CreateTime),
});

const POLICIES: RecordType<AclPolicy> = {
  name: "policies",
  list: async (call, options) => {
    const { value, meta } = await call("ACL.PolicyList", options);
    return { listed: value.Policies.map(summaryOf), index: meta.Index };
  },
  read: async (call, PolicyIDs) =>
    (await call("ACL.PolicyBatchRead", { PolicyIDs })).value.Policies,
  summaryOf,
  known: (acl) => acl.policies().map(summaryOf),
  set: aclCommand.replicatePolicies,
  delete: aclCommand.deletePolicies,
  limits: commandLimits(AclPolicy),
};

const ROLES: RecordType<AclRole> = {
  name: "roles",
  list: async (call, options) => {
    const { value, meta } = await call("ACL.RoleList", { ...options, Policy: "" });
    return { listed: value.Roles.map(summaryOf), index: meta.Index };
  },
  read: async (call, RoleIDs) => (await call("ACL.RoleBatchRead", { RoleIDs })).value.Roles,
  summaryOf,
  known: (acl) => acl.roles().map(summaryOf),
  set: aclCommand.replicateRoles,
  delete: aclCommand.deleteRoles,
  limits: commandLimits(AclRole),
};

/** The replication of tokens. Only global tokens are replicated. */
const TOKENS: RecordType<AclToken> = {
  name: "tokens",
  list: async (call, options) => {
    const { value, meta } = await call("ACL.TokenList", {
      ...options,
      IncludeGlobal: true,
      IncludeLocal: false,
      Policy: "",
      Role: "",
      AuthMethod: "",
    });
    // Skip legacy tokens until the leader of the primary datacenter has given them an accessor.
    const listed = value.Tokens.filter(({ AccessorID }) => AccessorID !== "").map(tokenSummaryOf);
    return { listed, index: meta.Index };
  },
  read: async (call, AccessorIDs) => {
    const { value } = await call("ACL.TokenBatchRead", { AccessorIDs });
    if (!value.Redacted && !value.Removed) return value.Tokens;
    throw new RollcallError(
      "request/forbidden",
      "failed to retrieve unredacted tokens - replication token in use does not grant acl:write",
    );
  },
  summaryOf: tokenSummaryOf,
  known: (acl) =>
    acl
      .tokens()
      .filter(({ Local }) => !Local)
      .map(tokenSummaryOf),
  set: aclCommand.replicateTokens,
  delete: aclCommand.deleteTokens,
  limits: commandLimits(AclToken),
};
