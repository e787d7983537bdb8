/**
 * Anti-entropy: keeps the catalog in sync with the agent's local state (Consul docs:
 * "Anti-Entropy").
 *
 * Changes are written at once. A full sync about every minute compares both sides, in case either
 * missed a change. One sync runs at a time, and never throws.
 *
 * A record that the servers refuse does not prevent the others, whatever the error: it is unmarked,
 * and the next full sync marks it again. Only an outage ends a sync early. All records that it has
 * not written stay marked.
 *
 * While the node belongs to another live agent, each sync fails before its first write
 * (../pools/name-conflict.ts).
 */
import type { PermissionSource } from "../../acl/index.ts";
import { messageOf, reasonOf, refused } from "../../errors/index.ts";
import { sameRecord, type HealthCheck, type NodeService } from "../../model/index.ts";
import { runInBatches, SerialQueue } from "../../platform/index.ts";
import { DEFAULT_QUERY, isOutage, type Delegate } from "../../rpc/index.ts";
import type { LocalLookups } from "../../rpc/top/index.ts";
import type { DescribeToken } from "../identity/describe-token.ts";
import type { NodeInfo } from "../identity/node-info.ts";
import type { NameConflict } from "../pools/name-conflict.ts";
import {
  markChecks,
  markOtherSpellings,
  markServices,
  markSuccessors,
  safeRemovalsOf,
  sameNode,
  type Removals,
} from "./catalog-differences.ts";
import { findDeniedServices } from "./denied-services.ts";
import { isDisplaced } from "./displaced-checks.ts";
import type { CheckEntry } from "./local-state.ts";
import {
  isForbidden,
  isLasting,
  isStorageFull,
  isUnknownRecord,
  refusalOf,
  setRefusal,
} from "./refusals.ts";
import { readOwnNode } from "./read-own-node.ts";
import { tokenOf, type RegistrationContext } from "./registration-context.ts";
import { groupsThatFit, withoutTags } from "./registration-size.ts";
import { ReturningInstances } from "./returning-instances.ts";
import { SyncSchedule } from "./sync-schedule.ts";
import {
  findOutdated,
  recoveryWaitMs,
  unreportedFailuresOf,
  withdrawIfWrong,
} from "./withdraw-if-wrong.ts";
import { markDeniedWrappers } from "./wrapper-tokens.ts";

/** Maximum number of refused records that a sync logs. */
const LOGGED_REFUSALS_MAX = 20;

export interface AntiEntropyOptions extends RegistrationContext {
  readonly delegate: Delegate;
  readonly localLookups: LocalLookups;
  readonly memberCount: () => number;
  readonly describeToken: DescribeToken;
  /** Resolves the tokens of registrations; absent if access control is disabled. */
  readonly permissions?: PermissionSource | undefined;
  readonly nameConflict: NameConflict;
  /** Reads the settings of new proxies from config entries. Rejects after an outage. */
  readonly configureProxies: () => Promise<void>;
  /** Receives the checks that the catalog has for this node, before they are compared. */
  readonly onCatalogChecks: (checks: readonly HealthCheck[]) => void;
}

export class AntiEntropy implements Disposable {
  readonly #options: AntiEntropyOptions;
  readonly #schedule: SyncSchedule;
  readonly #syncs = new SerialQueue();
  #queued: Promise<boolean> | undefined;
  /** The services that leave the catalog when their timer fires, unless they have recovered. */
  readonly #recoveryTimers = new Map<string, Disposable>();
  /** It is set by the first comparison. */
  #returning: ReturningInstances | undefined;
  #isNodeInSync = false;
  /** Removals that the servers refused: the next full sync retries them with the same tokens. */
  readonly #refusedRemovals: { readonly service: Removals; readonly check: Removals } = {
    service: new Map(),
    check: new Map(),
  };
  /**
   * The IDs of the services that could not be synced completely in this sync: a full storage has
   * refused the service, or a full storage or ACLs have refused one of its checks.
   */
  readonly #blockedServices = new Set<string>();
  #isNodeRefused = false;
  /** Number of records that the servers refused during the current sync. */
  #refusalCount = 0;
  /**
   * Whether a write was refused for another reason than its permissions. Such a write may be
   * accepted soon, so it is retried.
   */
  #mustRetry = false;
  /**
   * Whether a comparison succeeded since the start. Until then, tags of the catalog may be missing
   * locally (`EnableTagOverride`).
   */
  #hasCompared = false;
  /** The error that has ended a sync or a comparison, until a full sync has neither. */
  #syncError: unknown;
  /** The last error among `#refusedRemovals`. */
  #removalError: unknown;
  #failure: unknown;
  #deniedServices: readonly string[] = [];
  #isPaused = false;
  #isClosed = false;

  constructor(options: AntiEntropyOptions) {
    this.#options = options;
    const { platform, memberCount } = options;
    const { clock, random } = platform;
    const sync = (): Promise<boolean> => this.#enqueueFullSync();
    this.#schedule = new SyncSchedule({ clock, random, memberCount, sync });
  }

  /** Runs a full sync now, then periodically. Resolves after the first. */
  async start(): Promise<void> {
    await this.#schedule.start();
  }

  /** Schedules a full sync soon, because a server joined or became the leader. */
  serversChanged(): void {
    this.#schedule.serversChanged();
  }

  /** Defers all writes until disposed, so that the next sync writes related changes together. */
  pause(): Disposable {
    this.#isPaused = true;
    return { [Symbol.dispose]: () => void (this.#isPaused = false) };
  }

  /**
   * Writes all marked changes to the catalog. Changes made while a sync runs are left to the next
   * one.
   */
  async syncChanges(): Promise<void> {
    if (this.#isPaused) return;
    this.#queued ??= this.#syncs.run(async () => {
      this.#queued = undefined;
      const succeeded = await this.#runSync(async () => {
        if (!this.#hasCompared || this.#options.nameConflict.isContested) {
          await this.#tryToCompare();
        }
        await this.#pushChanges();
      });
      if (!succeeded) this.#schedule.syncFailed();
      return succeeded;
    });
    await this.#queued;
  }

  /** Writes the output of a check, if only that differs from the catalog. */
  syncOutput(checkId: string): void {
    const entry = this.#options.state.checks.get(checkId);
    if (entry === undefined || !entry.isOutputDeferred) return;
    entry.isOutputDeferred = false;
    this.#options.state.unsyncedChecks.add(checkId);
    void this.syncChanges();
  }

  /** The number of records whose last write or removal the servers refused. */
  get refusedCount(): number {
    const { refusedServices, refusedChecks } = this.#options.state;
    const { service, check } = this.#refusedRemovals;
    const nodeCount = this.#isNodeRefused ? 1 : 0;
    return refusedServices.size + refusedChecks.size + service.size + check.size + nodeCount;
  }

  /**
   * An error because of which the catalog may differ from the local services and checks, as of the
   * last sync; otherwise undefined.
   */
  get failure(): unknown {
    return this.#failure;
  }

  /** The services whose denied tokens are the only cause of `failure`; otherwise none. */
  get deniedServices(): readonly string[] {
    return this.#deniedServices;
  }

  /** Marks the node's own record as changed. */
  nodeChanged(): void {
    this.#isNodeInSync = false;
  }

  /**
   * Stops all writes, and resolves when the running sync has ended. Otherwise a leaving node could
   * register itself again after the leader has deregistered it.
   */
  async end(): Promise<void> {
    this[Symbol.dispose]();
    await this.#syncs.idle;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#schedule[Symbol.dispose]();
    this.#returning?.[Symbol.dispose]();
    for (const timer of this.#recoveryTimers.values()) timer[Symbol.dispose]();
  }

  #enqueueFullSync(): Promise<boolean> {
    return this.#syncs.run(() =>
      this.#runSync(async () => {
        const isCompared = await this.#tryToCompare();
        await markDeniedWrappers(this.#options);
        await this.#pushChanges();
        if (isCompared) this.#syncError = undefined;
      }),
    );
  }

  /** Returns whether all records were written, except those that ACLs refused. */
  async #runSync(sync: () => Promise<void>): Promise<boolean> {
    if (this.#isClosed) return true;
    const { logger, state } = this.#options;
    this.#refusalCount = 0;
    this.#mustRetry = false;
    try {
      await this.#options.configureProxies();
      await sync();
      return !this.#mustRetry;
    } catch (error) {
      logger.error("failed to sync remote state", { error: messageOf(error) });
      this.#syncError = error;
      return false;
    } finally {
      state.removeSyncedCallers();
      const [[ofCheck], [ofService]] = [
        state.refusedChecks.values(),
        state.refusedServices.values(),
      ];
      this.#failure = this.#syncError ?? ofCheck ?? ofService ?? this.#removalError;
      const isNodeAffected = (this.#syncError ?? this.#removalError) !== undefined;
      this.#deniedServices = isNodeAffected ? [] : findDeniedServices(state);
      const unloggedCount = this.#refusalCount - LOGGED_REFUSALS_MAX;
      if (unloggedCount > 0) logger.warn("Additional records not synced", { count: unloggedCount });
    }
  }

  /**
   * Compares the local state with the catalog. Returns false if the servers refuse to return the
   * catalog: changes are written all the same.
   */
  async #tryToCompare(): Promise<boolean> {
    try {
      await this.#compareWithCatalog();
      return true;
    } catch (error) {
      if (isOutage(error)) throw error;
      this.#mustRetry = true;
      this.#syncError = error;
      const { logger, describeToken, config } = this.#options;
      const token = isForbidden(error) ? await describeToken(config().tokens.agent) : {};
      logger.error("failed to read remote state", { error: messageOf(error), ...token });
      return false;
    }
  }

  /** Compares the catalog with the local state, and marks every difference. */
  async #compareWithCatalog(): Promise<void> {
    const { delegate, state, node, platform, nameConflict } = this.#options;
    const { name } = node();
    // A restarted server, possibly this one, may not have applied its log yet: the first read goes
    // to the leader.
    const isStale = this.#hasCompared && !nameConflict.isContested;
    const Consistency = isStale ? "stale" : "default";
    const Token = this.#options.config().tokens.agent;
    const query = { ...DEFAULT_QUERY, Consistency, Node: name, Token } as const;
    const [services, checks] = await readOwnNode(delegate, this.#options.localLookups, query);
    const remoteNode = services.value.NodeServices;
    await nameConflict.findOwner(node(), remoteNode?.Node, checks.value.HealthChecks);
    // Another agent owns the node in the catalog. Stop here, because the comparison would mark that
    // agent's services and checks for removal.
    if (nameConflict.owner !== undefined) return;
    this.#isNodeInSync = remoteNode !== null && sameNode(remoteNode.Node, node());
    if (this.#isNodeInSync) this.#isNodeRefused = false;
    this.#options.onCatalogChecks(checks.value.HealthChecks);
    this.#returning ??= new ReturningInstances(
      { state, clock: platform.clock },
      this.#isClosed ? [] : checks.value.HealthChecks,
      () => void this.syncChanges(),
    );
    const { service, check } = this.#refusedRemovals;
    await markServices(platform.scheduler, state, remoteNode?.Services ?? {}, service, isStale);
    await markChecks(platform.scheduler, state, checks.value.HealthChecks, check, isStale);
    service.clear();
    check.clear();
    this.#removalError = undefined;
    this.#hasCompared = true;
  }

  async #pushChanges(): Promise<void> {
    const { state, node, nameConflict } = this.#options;
    const { owner } = nameConflict;
    if (owner !== undefined) {
      throw refused(
        `The node '${owner.Node}' belongs to the agent at ${owner.Address} with node ID ${owner.ID}. This agent will not update the catalog until the other one fails or leaves. To run both, give this agent a different node_name`,
      );
    }

    const info = node();
    // The node is registered first, with the agent's token. If it were not, the first registration
    // of a service would include the node, and that service's token would need access to the node.
    const hasOwnToken = this.#options.config().tokens.agent !== "";
    if (hasOwnToken && !this.#isNodeInSync && !this.#isClosed) await this.#registerNode(info);

    const { removedServices, removedChecks, unsyncedServices, unsyncedChecks } = state;
    // Copy the IDs now, because a removal that is marked later can belong to a change of a service
    // that this sync does not write.
    const checksToRemove = [...removedChecks.keys()];
    const deregistered = new Set<string>();
    await this.#syncAll(removedServices, async (id) => {
      if (await this.#deregister(info, "service", id)) deregistered.add(id);
    });
    markOtherSpellings(state, deregistered);
    // The servers have deregistered the checks of these services too.
    for (const [id, { serviceId }] of removedChecks) {
      if (deregistered.has(serviceId)) removedChecks.delete(id);
    }

    const deregisterChecks = (ids: Iterable<string>): Promise<void> =>
      this.#syncAll(removedChecks, (id) => this.#deregister(info, "check", id), ids);
    await deregisterChecks(markSuccessors(state, checksToRemove));
    // A service must have its check under the new ID before another service takes the old one.
    const displaced = [...unsyncedChecks].filter((id) => isDisplaced(state.checks.get(id)?.check));
    if (displaced.length > 0) {
      await this.#syncAll(unsyncedChecks, (id) => this.#registerCheck(info, id), displaced);
    }
    await this.#syncAll(unsyncedServices, (id) => this.#registerService(info, id));
    await this.#syncAll(unsyncedChecks, (id) => this.#registerCheck(info, id));
    await deregisterChecks(safeRemovalsOf(state, checksToRemove));

    const { clock } = this.#options.platform;
    const outdated = await findOutdated(this.#options, this.#blockedServices);
    await this.#syncAll(this.#blockedServices, async (id) => {
      const waitMs = outdated.has(id) ? 0 : recoveryWaitMs(state, id, clock.now());
      if (waitMs === 0) await withdrawIfWrong(this.#options, id, outdated);
      else this.#reconsiderAfter(waitMs, id);
      this.#blockedServices.delete(id);
    });
    if (!this.#isNodeInSync && !this.#isClosed) await this.#registerNode(info);
  }

  #reconsiderAfter(waitMs: number, serviceId: string): void {
    if (this.#isClosed) return;
    this.#recoveryTimers.get(serviceId)?.[Symbol.dispose]();
    const timer = this.#options.platform.clock.after(waitMs, () => {
      this.#recoveryTimers.delete(serviceId);
      this.#blockedServices.add(serviceId);
      void this.syncChanges();
    });
    this.#recoveryTimers.set(serviceId, timer);
  }

  /**
   * Syncs all these IDs concurrently: a burst costs one round trip, not one each. Those added
   * meanwhile are left to the next sync: otherwise a client that changes one record again and again
   * would delay all others.
   *
   * @param syncOne unmarks the ID, or rejects after an outage
   * @throws the outage, after all started calls have ended, so that syncs do not overlap
   */
  #syncAll(
    marked: ReadonlySet<string> | Removals,
    syncOne: (id: string) => Promise<unknown>,
    ids: Iterable<string> = marked.keys(),
  ): Promise<void> {
    return runInBatches(this.#options.platform.scheduler, [...ids], async (id) => {
      if (!this.#isClosed && marked.has(id) && !this.#isWithheld(marked, id)) await syncOne(id);
    });
  }

  /** Whether a marked service or check belongs to an instance that its wrapper is bringing back. */
  #isWithheld(marked: ReadonlySet<string> | Removals, id: string): boolean {
    const { checks, unsyncedChecks, removedChecks } = this.#options.state;
    let serviceId: string | undefined = id;
    if (marked === unsyncedChecks) serviceId = checks.get(id)?.check.ServiceID;
    if (marked === removedChecks) serviceId = removedChecks.get(id)?.serviceId;
    return this.#returning?.isAwaited(serviceId ?? "") ?? false;
  }

  /** Returns whether the catalog does not have the record any more. */
  async #deregister(info: NodeInfo, kind: "service" | "check", id: string): Promise<boolean> {
    const { delegate, state, config } = this.#options;
    const isService = kind === "service";
    const removed = isService ? state.removedServices : state.removedChecks;
    const target = {
      Datacenter: info.datacenter,
      Node: info.name,
      ServiceID: isService ? id : "",
      CheckID: isService ? "" : id,
    };
    const removal = removed.get(id) ?? { token: "", serviceId: "" };

    const { agent, default: defaultToken, configFileServiceRegistration } = config().tokens;
    let refusal: unknown;
    let token = "";
    // The token of the caller comes first, because the history names the token of this write as the
    // author.
    const callerToken = state.callerTokens[kind].get(id);
    // The registration's own token may have been deleted since. The agent's token may write the
    // node, and so everything on it.
    const tokens = [
      ...(callerToken === undefined ? [] : [callerToken]),
      removal.token || defaultToken,
      agent,
      configFileServiceRegistration,
      defaultToken,
      // The service of the check can have another name by now, so try that service's token too.
      state.services.get(removal.serviceId)?.token || defaultToken,
    ];

    for (token of new Set(tokens)) {
      const request = { ...target, Token: token, IsFromCaller: token === callerToken };
      refusal = await refusalOf(delegate.call("Catalog.Deregister", request));
      if (!isForbidden(refusal)) break;
    }

    // An unknown record is no failure: another client has deregistered it already.
    if (isUnknownRecord(refusal, kind)) refusal = undefined;
    removed.delete(id);
    if (refusal !== undefined) this.#refusedRemovals[kind].set(id, removal);
    this.#removalError = refusal ?? this.#removalError;
    const attempt = isService ? "Service deregistration" : "Check deregistration";
    this.#report(refusal, `Deregistered ${kind}`, attempt, { [kind]: id }, token);
    return refusal === undefined;
  }

  #report(
    refusal: unknown,
    done: string,
    attempt: string,
    fields: Readonly<Record<string, string>>,
    token: string,
  ): void {
    const { logger, describeToken } = this.#options;
    if (refusal === undefined) {
      logger.info(done, fields);
      return;
    }
    this.#mustRetry ||= !isForbidden(refusal);
    this.#refusalCount += 1;
    if (this.#refusalCount > LOGGED_REFUSALS_MAX) return;
    if (!isForbidden(refusal)) {
      logger.error(`${attempt} failed`, { ...fields, error: messageOf(refusal) });
      return;
    }
    void describeToken(token).then((described) =>
      logger.warn(`${attempt} blocked by ACLs`, { ...fields, ...described }),
    );
  }

  /**
   * Registers a service together with its new checks, so that the catalog never has the service
   * without them.
   */
  async #registerService(info: NodeInfo, id: string): Promise<void> {
    const { state } = this.#options;
    // Unmarked before the call, so that a change during the call marks it again.
    state.unsyncedServices.delete(id);
    const entry = state.services.get(id);
    if (entry === undefined) return;

    const token = tokenOf(this.#options, entry);
    // Without the check that has another token, the instance would be healthy in the catalog.
    if (unreportedFailuresOf(state, id).some((one) => tokenOf(this.#options, one) !== token)) {
      return;
    }
    const changed = state.checksOfService(id).filter((check) => {
      return (
        state.unsyncedChecks.has(check.check.CheckID) && tokenOf(this.#options, check) === token
      );
    });
    const [first = [], ...others] = groupsThatFit(changed);

    let refusal: unknown;
    try {
      refusal = await this.#registerChecks(info, { service: entry.service, checks: first, token });
    } catch (error) {
      if (state.services.has(id)) state.unsyncedServices.add(id);
      throw error;
    }
    setRefusal(state.refusedServices, id, state.services.has(id) ? refusal : undefined);
    this.#report(refusal, "Synced service", "Service registration", { service: id }, token);

    // If the catalog has an earlier version of a refused service, its checks are still reported.
    let groups = refusal === undefined || isForbidden(refusal) ? others : [first, ...others];
    // A full storage accepts the status of a known check, but not together with a new check.
    if (isStorageFull(refusal)) {
      groups = changed.map((check) => [check]);
      this.#blockedServices.add(id);
    }
    for (const checks of groups) {
      if (checks.length === 0) continue;
      refusal = await this.#registerChecks(info, { service: null, checks, token });
      this.#report(
        refusal,
        "Synced checks of service",
        "Check registration",
        { service: id },
        token,
      );
    }
  }

  async #registerCheck(info: NodeInfo, id: string): Promise<void> {
    const { state } = this.#options;
    const entry = state.checks.get(id);
    if (entry === undefined) {
      state.unsyncedChecks.delete(id);
      return;
    }
    const token = tokenOf(this.#options, entry);
    const { ServiceID } = entry.check;
    const changed = state.unsyncedServices.has(ServiceID)
      ? state.services.get(ServiceID)
      : undefined;
    // The service has changed during this sync. The next one writes both together if they have the
    // same token.
    if (changed !== undefined && tokenOf(this.#options, changed) === token) return;
    const register = (as: string): Promise<unknown> =>
      this.#registerChecks(info, { service: null, checks: [entry], token: as });
    let refusal = await register(token);
    // If the check's token was deleted, use the agent's token, which may write the checks of its
    // node.
    if (reasonOf(refusal) === "token-unknown" && ServiceID === "") {
      refusal = await register(this.#options.config().tokens.agent);
    }
    this.#report(refusal, "Synced check", "Check registration", { check: id }, token);
  }

  /**
   * Unmarks the checks, and marks them again after an outage. Returns why the servers refused the
   * registration.
   */
  async #registerChecks(
    info: NodeInfo,
    registration: Registration & { readonly checks: readonly CheckEntry[] },
  ): Promise<unknown> {
    const { state } = this.#options;
    const { checks } = registration;
    for (const entry of checks) {
      state.unsyncedChecks.delete(entry.check.CheckID);
      entry.isOutputDeferred = false;
    }
    try {
      const refusal = await this.#register(info, registration);
      for (const { check } of checks) {
        const { CheckID, ServiceID } = check;
        if (isLasting(refusal) && ServiceID !== "") this.#blockedServices.add(ServiceID);
        setRefusal(state.refusedChecks, CheckID, state.checks.has(CheckID) ? refusal : undefined);
      }
      return refusal;
    } catch (error) {
      for (const { check } of checks) {
        if (state.checks.has(check.CheckID)) state.unsyncedChecks.add(check.CheckID);
      }
      throw error;
    }
  }

  /**
   * Writes the record of this node to the catalog.
   *
   * @throws also if the servers refuse the node for another reason than its permissions or a full
   *   storage: every registration needs it
   */
  async #registerNode(info: NodeInfo): Promise<void> {
    const token = this.#options.config().tokens.agent;
    const refusal = await this.#register(info, { service: null, checks: null, token });
    this.#isNodeRefused = refusal !== undefined;
    if (refusal !== undefined && !isLasting(refusal)) throw refusal;
    this.#nodeSynced(info);
    this.#report(refusal, "Synced node info", "Node info update", { node: info.id }, token);
  }

  /** Returns why the servers refused the registration, or undefined. */
  async #register(
    info: NodeInfo,
    registration: Registration,
    skipsNode = this.#isNodeInSync,
  ): Promise<unknown> {
    const { service, checks, token } = registration;
    const { callerTokens } = this.#options.state;
    const ofService = service === null ? undefined : callerTokens.service.get(service.ID);
    const ofChecks = (checks ?? []).map(
      ({ check }) => callerTokens.check.get(check.CheckID) ?? ofService,
    );
    // One write can combine the changes of several callers, and has only one author.
    const callers = service === null ? ofChecks : [ofService, ...ofChecks];
    const IsFromCaller = callers.length > 0 && callers.every((caller) => caller === token);
    const call = this.#options.delegate.call("Catalog.Register", {
      Datacenter: info.datacenter,
      ID: info.id,
      Node: info.name,
      Address: info.address,
      TaggedAddresses: info.taggedAddresses,
      NodeMeta: info.meta,
      Service: service,
      Check: null,
      Checks: checks && checks.map(({ check }) => withoutTags(check)),
      Locality: info.locality,
      SkipNodeUpdate: skipsNode,
      Token: token,
      IsFromCaller,
    });
    const refusal = await refusalOf(call);
    // A change of the node must not keep the statuses of checks out of a full storage.
    if (isStorageFull(refusal) && !skipsNode && checks !== null) {
      return this.#register(info, registration, true);
    }
    if (refusal === undefined && !skipsNode) this.#nodeSynced(info);
    return refusal;
  }

  /** Marks the node as synced, unless a reload changed it after `info` was read. */
  #nodeSynced(info: NodeInfo): void {
    this.#isNodeInSync ||= sameRecord(info, this.#options.node());
  }
}

interface Registration {
  readonly service: NodeService | null;
  readonly checks: readonly CheckEntry[] | null;
  readonly token: string;
}
