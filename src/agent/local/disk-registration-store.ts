/**
 * Stores the registrations of the API in the data directory, so that they survive a restart. The
 * files follow the local state; their format is in `registration-codec.ts`.
 *
 * Checks are written before their service and removed after it: after a crash, a service without
 * its checks would count as healthy. The list of the checks is written between the two, so it never
 * names a check without a file. Invalid files are moved to `broken/` beside them.
 */
import { dirname, join } from "node:path";
import { messageOf } from "../../errors/index.ts";
import { int, jsonDecoder, map, type CheckStatus } from "../../model/index.ts";
import {
  KeyedQueue,
  runInBatches,
  verifiedText,
  waitAtMost,
  type Disk,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import { EXPECTED_DIRECTORY } from "../identity/expected-file.ts";
import type { LocalState } from "./local-state.ts";
import {
  decodeCheck,
  decodeCheckList,
  decodeService,
  decodeTtlState,
  encodeCheck,
  encodeCheckList,
  encodeService,
  encodeTtlState,
  fileNameOf,
  oldFileNameOf,
  type CheckList,
  type PersistedCheck,
  type PersistedService,
  type PersistedTtlState,
} from "./registration-codec.ts";
import {
  EMPTY_STORE,
  type RegistrationIds,
  type RegistrationStore,
  type StoredRecord,
  type TtlResult,
} from "./registration-store.ts";
import { TrackedFiles } from "./tracked-files.ts";

export interface RegistrationStoreOptions {
  readonly platform: Pick<Platform, "disk" | "clock" | "scheduler">;
  readonly logger: Logger;
  readonly state: LocalState;
  /** The agent's data directory. If it is empty, nothing is stored. */
  readonly dataDir: string;
}

/** Opens the store and reads its files. Unreadable files are logged and skipped. */
export async function openRegistrationStore(
  options: RegistrationStoreOptions,
): Promise<RegistrationStore> {
  if (options.dataDir === "") return EMPTY_STORE;
  const files = new DiskRegistrationStore(options);
  await files.load();
  return files;
}

/**
 * Returns the services that the API registered before the last stop. Changes no files, and skips
 * invalid ones.
 */
export async function readStoredServices(
  disk: Disk,
  dataDir: string,
): Promise<readonly PersistedService[]> {
  if (dataDir === "") return [];
  const directory = join(dataDir, SERVICES);
  const services: PersistedService[] = [];
  for (const { name, kind } of (await disk.list(directory)) ?? []) {
    if (kind !== "file" || name.endsWith(TEMPORARY)) continue;
    const bytes = await disk.read(join(directory, name));
    try {
      if (bytes !== undefined) services.push(decodeService(verifiedText(bytes)));
    } catch {
      // Skip an unreadable file. The start of the agent moves it to `broken/`.
    }
  }
  return services;
}

/**
 * The prefix of the queue key that the files of a service and of its checks share. The key of a TTL
 * state is its path.
 */
const SERVICE = "service ";
const NODE = "node ";
const serviceKey = (id: string): string => SERVICE + id;
const nodeKey = (checkId: string): string => NODE + checkId;
const keyOfList = ({ serviceId, checkIds }: CheckList): string =>
  serviceId === "" ? nodeKey(checkIds[0] ?? "") : serviceKey(serviceId);

/**
 * The longest time for which an update of a TTL check waits for the disk. An application that
 * waited for a hung disk would miss its next update, and its check would expire.
 */
const STATUS_WAIT_MS = 2000;

const SERVICES = "services";
/**
 * The file with the ports of exposed checks. It is not in `checks/`, where Consul expects only
 * checks.
 */
const EXPOSED_PORTS = "exposed-ports.json";
const SIDECAR_PORTS = "sidecar-ports.json";
/**
 * The ID of a marker file, which shows that the list of checks in each service's file is current.
 * Consul deletes checks without updating these lists. But at each start, it also deletes the files
 * in `services/configs/` that belong to no service, and so the marker. The marker keeps the name
 * that earlier releases gave it.
 */
const LISTS_MARKER_ID = "rollcall-check-lists";
const LISTS_MARKER = join(SERVICES, "configs", oldFileNameOf(LISTS_MARKER_ID));
const BROKEN = "broken";
/** The suffix of the files that an interrupted write leaves. Such files are ignored. */
const TEMPORARY = ".tmp";

const decodePorts = (json: string) => jsonDecoder(map(int()), { unknown: "ignore" })(json);

class DiskRegistrationStore implements RegistrationStore {
  services: readonly StoredRecord<PersistedService>[] = [];
  checks: readonly StoredRecord<PersistedCheck>[] = [];
  readonly brokenChecks = new Set<string>();
  exposedPorts: ReadonlyMap<string, number> = new Map();
  sidecarPorts: ReadonlyMap<string, number> = new Map();
  #latestExposedPorts: ReadonlyMap<string, number> = new Map();
  readonly #options: RegistrationStoreOptions;
  readonly #files: TrackedFiles;
  readonly #queue = new KeyedQueue();
  readonly #directories: {
    readonly services: string;
    readonly checks: string;
    readonly states: string;
    readonly lists: string;
  };
  /** The queue key of each check that has a file. */
  readonly #owners = new Map<string, string>();
  readonly #checksOf = new Map<string, Set<string>>();
  /**
   * Checks that were read and are not restored yet: their files stay although the local state does
   * not have them.
   */
  readonly #unrestored = new Set<string>();
  /**
   * The lists of checks that had files before the restart, by the key that `#ownerOf` returns. They
   * are kept until `replaceMissingChecks`.
   */
  readonly #restoredLists = new Map<string, CheckList>();
  readonly #restoredTtlStates = new Map<string, PersistedTtlState>();
  /** The latest TTL states, written or to be written. */
  readonly #ttlStates = new Map<string, PersistedTtlState>();
  /** The TTL states whose last write has succeeded. */
  readonly #writtenTtlStates = new Map<string, PersistedTtlState>();
  /** The paths of expired and damaged TTL states. They stay until all checks are restored. */
  readonly #lapsedTtlStates = new Set<string>();
  /** The writes in progress that change the status of a check, by check ID. */
  readonly #statusWrites = new Map<string, Promise<void>>();
  /** The TTL checks whose last update may have left a healthier status on the disk. */
  readonly #unsavedStatuses = new Set<string>();

  constructor(options: RegistrationStoreOptions) {
    this.#options = options;
    this.#files = new TrackedFiles(options.platform.disk);
    const checks = join(options.dataDir, "checks");
    const services = join(options.dataDir, SERVICES);
    const lists = join(options.dataDir, EXPECTED_DIRECTORY, "checks");
    this.#directories = { services, checks, lists, states: join(checks, "state") };
  }

  async load(): Promise<void> {
    const { services, checks, states, lists } = this.#directories;
    const { disk } = this.#options.platform;
    for (const path of [services, states, lists]) {
      await this.#tryOrLog("Failed to make directory", path, () => disk.makeDirectory(path));
    }
    const stored = await this.#read(services, decodeService, ({ service }) => service.ID);
    this.services = stored;
    for (const { id, record } of await this.#read(lists, decodeCheckList, keyOfList)) {
      this.#restoredLists.set(id, record);
    }
    for (const { id, record } of stored) {
      this.#restoredLists.set(serviceKey(id), { serviceId: id, checkIds: record.checkIds });
    }
    this.checks = await this.#read(checks, decodeCheck, ({ check }) => check.CheckID);
    for (const { id, record } of this.checks) {
      this.#unrestored.add(id);
      const { ServiceID } = record.check;
      this.#own(id, ServiceID === "" ? nodeKey(id) : serviceKey(ServiceID));
    }
    this.exposedPorts = await this.#loadPorts(EXPOSED_PORTS);
    this.sidecarPorts = await this.#loadPorts(SIDECAR_PORTS);
    const nowS = this.#options.platform.clock.wallMs() / 1_000;
    for (const { id, record, path } of await this.#read(
      states,
      decodeTtlState,
      (of) => of.checkId,
    )) {
      if (record.expiresS > nowS) {
        this.#ttlStates.set(id, record);
        this.#restoredTtlStates.set(id, record);
      } else this.#lapsedTtlStates.add(this.#ttlStatePath(id));
      // Valid states under other names are written again when their check is restored.
      if (path === this.#ttlStatePath(id)) continue;
      await this.#tryOrLog("Failed purging check state", path, () => this.#files.remove(path));
    }
  }

  async #loadPorts(name: string): Promise<ReadonlyMap<string, number>> {
    const { dataDir, platform } = this.#options;
    const path = join(dataDir, name);
    const ports = await this.#tryOrLog("Failed reading file", path, async () => {
      const bytes = await platform.disk.read(path);
      if (bytes === undefined) return undefined;
      this.#files.setContent(path, bytes);
      return decodePorts(verifiedText(bytes));
    });
    return new Map(Object.entries(ports ?? {}));
  }

  saveExposedPorts(ports: ReadonlyMap<string, number>): void {
    this.#latestExposedPorts = ports;
    this.#savePorts(EXPOSED_PORTS, () => this.#latestExposedPorts);
  }

  saveSidecarPorts(ports: ReadonlyMap<string, number>): void {
    this.sidecarPorts = ports;
    this.#savePorts(SIDECAR_PORTS, () => this.sidecarPorts);
  }

  #savePorts(name: string, latest: () => ReadonlyMap<string, number>): void {
    const path = join(this.#options.dataDir, name);
    const write = (): Promise<void> =>
      latest().size === 0
        ? this.#files.remove(path)
        : this.#files.write(path, JSON.stringify(Object.fromEntries(latest())));
    void this.#tryOrLog("Failed persisting assigned ports", path, () =>
      this.#queue.run(path, write),
    );
  }

  async save({ services, checks }: RegistrationIds): Promise<void> {
    const owners = new Set(services.map(serviceKey));
    for (const id of checks) {
      // The new and the stored owner differ if the check has moved to another service.
      for (const owner of [this.#ownerOf(id), this.#owners.get(id)]) {
        if (owner !== undefined) owners.add(owner);
      }
      if (this.#options.state.checks.has(id)) continue;
      // Delete the TTL states from memory at once, because a new check can get this ID before the
      // file of the old one is removed.
      this.#ttlStates.delete(id);
      this.#restoredTtlStates.delete(id);
    }
    await Promise.all([
      ...[...owners].map((owner) => this.#queue.run(owner, () => this.#saveOwner(owner))),
      runInBatches(this.#options.platform.scheduler, checks, (id) => this.#writeTtlState(id)),
    ]);
  }

  /**
   * Returns the queue key of a check: its service's, or its own for a check of the node. Undefined:
   * it gets no file.
   */
  #ownerOf(checkId: string): string | undefined {
    const entry = this.#options.state.checks.get(checkId);
    if (entry?.origin !== "api") return undefined;
    return entry.check.ServiceID === "" ? nodeKey(checkId) : serviceKey(entry.check.ServiceID);
  }

  /**
   * Writes the files of a service and its checks, the checks first. It reads the local state before
   * the first write, so that the files agree with each other.
   */
  async #saveOwner(owner: string): Promise<void> {
    const { state, platform } = this.#options;
    const serviceId = owner.startsWith(SERVICE) ? owner.slice(SERVICE.length) : undefined;
    const entry = serviceId === undefined ? undefined : state.services.get(serviceId);
    const entries =
      serviceId === undefined
        ? [state.checks.get(owner.slice(NODE.length))]
        : state.checksOfService(serviceId);
    const checks = entries.flatMap((one) =>
      one && this.#ownerOf(one.check.CheckID) === owner ? [one] : [],
    );
    const wanted = new Set(checks.map(({ check }) => check.CheckID));
    const restored = this.#restoredLists.get(owner)?.checkIds ?? [];
    const Checks = [...new Set([...wanted, ...restored])].toSorted();
    const service = entry?.origin === "api" ? encodeService(entry, Checks) : undefined;
    const stale = [...(this.#checksOf.get(owner) ?? [])].filter(
      (id) => !this.#unrestored.has(id) && this.#ownerOf(id) === undefined,
    );
    for (const id of wanted) this.#own(id, owner);

    await runInBatches(platform.scheduler, checks, (check) =>
      this.#files.write(this.#checkPath(check.check.CheckID), encodeCheck(check)),
    );
    const listPath = join(this.#directories.lists, fileNameOf(owner));
    await (service === undefined && Checks.length > 0
      ? this.#files.write(listPath, encodeCheckList({ ServiceID: serviceId ?? "", Checks }))
      : this.#files.remove(listPath));
    if (serviceId !== undefined) {
      const path = join(this.#directories.services, fileNameOf(serviceId));
      await (service === undefined ? this.#files.remove(path) : this.#files.write(path, service));
    }
    await runInBatches(platform.scheduler, stale, async (id) => {
      if (this.#owners.get(id) !== owner) return; // It has moved to another service.
      await this.#files.remove(this.#checkPath(id));
      if (this.#owners.get(id) === owner) this.#disown(id);
    });
  }

  #own(checkId: string, owner: string): void {
    this.#disown(checkId);
    this.#owners.set(checkId, owner);
    const siblings = this.#checksOf.get(owner);
    if (siblings === undefined) this.#checksOf.set(owner, new Set([checkId]));
    else siblings.add(checkId);
  }

  #disown(checkId: string): void {
    const owner = this.#owners.get(checkId) ?? "";
    this.#owners.delete(checkId);
    const siblings = this.#checksOf.get(owner);
    siblings?.delete(checkId);
    if (siblings?.size === 0) this.#checksOf.delete(owner);
  }

  /**
   * Writes or deletes the file with a TTL check's last state. Checks from configuration files have
   * such a file too.
   */
  #writeTtlState(id: string): Promise<void> {
    const path = this.#ttlStatePath(id);
    return this.#queue.run(path, async () => {
      const written = this.#writtenTtlStates.get(id);
      this.#writtenTtlStates.delete(id);
      if (!this.#options.state.checks.has(id)) this.#ttlStates.delete(id);
      const record = this.#ttlStates.get(id);
      if (record === undefined) return this.#files.remove(path);
      const { checkId: CheckID, output: Output, status: Status, expiresS: Expires } = record;
      // If a power failure loses a later expiry or damages the file, the check only fails sooner.
      const isExtension =
        written?.status === Status && written.output === Output && written.expiresS <= Expires;
      const text = encodeTtlState({ CheckID, Output, Status, Expires });
      try {
        await this.#files.write(path, text, isExtension ? "overwrite" : "replace");
        this.#writtenTtlStates.set(id, record);
      } catch (error) {
        const { logger } = this.#options;
        logger.error("Failed persisting state for check", { path: id, error: messageOf(error) });
        // The file that stays may say that the check passes, which a restart would trust.
        if (Status !== "passing") await this.#invalidateTtlState(id);
      }
    });
  }

  /**
   * Makes a TTL check critical after a restart, without needing space on the disk. A configured
   * check without a file would get its initial status, so its file is damaged instead of deleted.
   */
  #invalidateTtlState(id: string): Promise<void> {
    const path = this.#ttlStatePath(id);
    return this.#options.state.checks.get(id)?.origin === "config"
      ? this.#files.write(path, "", "overwrite")
      : this.#files.remove(path);
  }

  #checkPath(checkId: string): string {
    return join(this.#directories.checks, fileNameOf(checkId));
  }

  #ttlStatePath(checkId: string): string {
    return join(this.#directories.states, fileNameOf(checkId));
  }

  async saveTtlState(checkId: string, ttlMs: number): Promise<void> {
    const { state, platform } = this.#options;
    const check = state.checks.get(checkId)?.check;
    if (check === undefined) return;
    const expiresS = Math.floor((platform.clock.wallMs() + ttlMs) / 1_000);
    const status = check.Status as CheckStatus;
    const isChange =
      this.#unsavedStatuses.delete(checkId) || this.#ttlStates.get(checkId)?.status !== status;
    this.#ttlStates.set(checkId, { checkId, status, output: check.Output, expiresS });
    let failure: unknown;
    const written = this.#writeTtlState(checkId).catch((error: unknown) => {
      failure = error;
      this.#unsavedStatuses.add(checkId);
    });
    const wait = isChange ? waitAtMost(platform.clock, STATUS_WAIT_MS, written) : undefined;
    if (wait !== undefined) this.#statusWrites.set(checkId, wait);
    await this.#statusWrites.get(checkId);
    if (this.#statusWrites.get(checkId) === wait) this.#statusWrites.delete(checkId);
    if (failure !== undefined) throw failure;
  }

  takeTtlState(checkId: string): TtlResult | undefined {
    const saved = this.#restoredTtlStates.get(checkId);
    this.#restoredTtlStates.delete(checkId);
    const nowMs = this.#options.platform.clock.wallMs();
    return saved && { ...saved, leftMs: Math.max(0, saved.expiresS * 1_000 - nowMs) };
  }

  keepLapsedTtlState(checkId: string): boolean {
    if (this.#ttlStates.has(checkId)) return false;
    if (!this.#lapsedTtlStates.delete(this.#ttlStatePath(checkId))) return false;
    this.#ttlStates.set(checkId, { checkId, status: "critical", output: "", expiresS: 0 });
    return true;
  }

  async #purgeLapsedTtlStates(): Promise<void> {
    for (const id of this.#ttlStates.keys()) this.#lapsedTtlStates.delete(this.#ttlStatePath(id));
    for (const path of this.#lapsedTtlStates) {
      await this.#tryOrLog("Failed purging check state", path, () => this.#files.remove(path));
    }
    this.#lapsedTtlStates.clear();
  }

  async moveToBroken(path: string, reason: string): Promise<void> {
    const { logger, platform } = this.#options;
    const [, directory = "", name = ""] = /^(.*)[/\\](.*)$/s.exec(path) ?? [];
    const brokenPath = join(directory, BROKEN, name);
    if (directory === this.#directories.checks) this.brokenChecks.add(name);
    if (directory === this.#directories.states) this.#lapsedTtlStates.add(path);
    logger.error("Failed to restore a registration; moving its file", {
      file: path,
      moved_to: brokenPath,
      error: reason,
    });
    await this.#tryOrLog("Failed to move the file", path, async () => {
      const bytes = await platform.disk.read(path);
      if (bytes === undefined) return;
      await platform.disk.makeDirectory(join(directory, BROKEN));
      await platform.disk.replace(brokenPath, bytes);
      this.#files.setContent(path, bytes);
      if (!this.#lapsedTtlStates.has(path)) await this.#files.remove(path);
    });
  }

  async finishRestore(
    stored: readonly StoredRecord<unknown>[],
    ids: RegistrationIds,
  ): Promise<void> {
    for (const id of ids.checks) this.#unrestored.delete(id);
    await this.#tryOrLog("Failed persisting a registration", stored[0]?.path ?? "", async () => {
      await this.save(ids);
      for (const { path, hasOwnName } of stored) if (!hasOwnName) await this.#files.remove(path);
    });
  }

  async replaceMissingChecks(
    replace: (checkId: string, serviceId: string) => Promise<void>,
  ): Promise<void> {
    const { state, logger, dataDir, platform } = this.#options;
    await this.#purgeLapsedTtlStates();

    const marker = join(dataDir, LISTS_MARKER);
    const areListsCurrent = await platform.disk.read(marker).then(Boolean, () => true);
    for (const [owner, { serviceId, checkIds }] of this.#restoredLists) {
      for (const check of areListsCurrent ? checkIds : []) {
        if (state.checks.has(check) || (serviceId !== "" && !state.services.has(serviceId))) {
          continue;
        }
        logger.error("A check has no valid file; replacing it with a critical check", { check });
        await replace(check, serviceId);
      }
      this.#restoredLists.delete(owner);
      if (checkIds.every((id) => this.#ownerOf(id) === owner)) continue;
      await this.#tryOrLog("Failed persisting a registration", owner, () =>
        this.#queue.run(owner, () => this.#saveOwner(owner)),
      );
    }
    if (areListsCurrent) return;
    await this.#tryOrLog("Failed writing file", marker, async () => {
      await platform.disk.makeDirectory(dirname(marker));
      await this.#files.write(marker, JSON.stringify({ ServiceID: LISTS_MARKER_ID }));
    });
  }

  async #read<T>(
    directory: string,
    decode: (json: string) => T,
    idOf: (record: T) => string,
  ): Promise<StoredRecord<T>[]> {
    const { disk } = this.#options.platform;
    const entries = await this.#tryOrLog("Failed reading directory", directory, () =>
      disk.list(directory),
    );
    const records = new Map<string, StoredRecord<T>>();
    for (const { name, kind } of entries ?? []) {
      if (kind !== "file" || name.endsWith(TEMPORARY)) continue;
      const path = join(directory, name);
      const bytes = await this.#tryOrLog("Failed reading file", path, () => disk.read(path));
      if (bytes === undefined) continue;
      try {
        const record = decode(verifiedText(bytes));
        const id = idOf(record);
        if (records.has(id)) throw new Error(`there is another file for ${id}`);
        records.set(id, { id, record, path, hasOwnName: name === fileNameOf(id) });
        this.#files.setContent(path, bytes);
      } catch (error) {
        await this.moveToBroken(path, messageOf(error));
      }
    }
    return [...records.values()];
  }

  async #tryOrLog<T>(failure: string, path: string, act: () => Promise<T>): Promise<T | undefined> {
    try {
      return await act();
    } catch (error) {
      this.#options.logger.error(failure, { path, error: messageOf(error) });
      return undefined;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#queue[Symbol.asyncDispose]();
  }
}
