/**
 * Stores the registrations of the API in the data directory, so that they survive a restart. The files follow the
 * local state; their format is in `registration-codec.ts`.
 *
 * Checks are written before their service and removed after it: after a crash, a service without its checks would
 * count as healthy. Invalid files are moved to `broken/` beside them.
 */
import { join } from "node:path";
import { messageOf } from "../../errors/index.ts";
import { int, jsonDecoder, map, type CheckStatus } from "../../model/index.ts";
import {
  KeyedQueue,
  runInBatches,
  type Disk,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import type { LocalState } from "./local-state.ts";
import {
  decodeCheck,
  decodeService,
  decodeTtlState,
  encodeService,
  encodeTtlState,
  type FileFormat,
  type PersistedCheck,
  type PersistedService,
  type PersistedTtlState,
} from "./registration-codec.ts";
import { TrackedFiles } from "./tracked-files.ts";

export interface RegistrationIds {
  readonly services: readonly string[];
  readonly checks: readonly string[];
}
/** A record that was read from a file. */
export interface StoredRecord<T> {
  readonly id: string;
  readonly record: T;
  readonly path: string;
  /** False for the file names of another format. */
  readonly hasOwnName: boolean;
}
/** The status of a TTL check, and the rest of its TTL. */
type TtlResult = Pick<PersistedTtlState, "status" | "output"> & { readonly leftMs: number };

export interface RegistrationStore extends AsyncDisposable {
  /**
   * Updates the files of these IDs from the local state.
   * @throws {RollcallError} `disk/failed`
   */
  save(ids: RegistrationIds): Promise<void>;
  /**
   * Saves the state of a TTL check. Resolves when the file has this status, so that a crash does not restore an earlier one. The output
   * and the expiry can follow later. Failures are only logged.
   */
  saveTtlState(checkId: string, ttlMs: number): Promise<void>;
  /** Returns the status that a TTL check had before the restart, once, unless the TTL has expired. */
  takeTtlState(checkId: string): TtlResult | undefined;
  /** The ports of exposed checks before the restart, by check ID. */
  readonly exposedPorts: ReadonlyMap<string, number>;
  /** Replaces the ports of all exposed checks, in the background. Failures are only logged. */
  saveExposedPorts(ports: ReadonlyMap<string, number>): void;
  readonly services: readonly StoredRecord<PersistedService>[];
  readonly checks: readonly StoredRecord<PersistedCheck>[];
  /** Names of the files of checks that this start has moved to `broken/`. */
  readonly brokenChecks: ReadonlySet<string>;
  /** Moves an invalid file to `broken/`. */
  moveToBroken(path: string, reason: string): Promise<void>;
  /**
   * Updates the files of stored records after they were restored, or replaced by the configuration. Until then a check
   * keeps its file, even without its service, because the start can still fail. Failures are only logged.
   */
  finishRestore(stored: readonly StoredRecord<unknown>[], ids: RegistrationIds): Promise<void>;
}

export interface RegistrationStoreOptions {
  readonly platform: Pick<Platform, "disk" | "clock" | "scheduler">;
  readonly logger: Logger;
  readonly state: LocalState;
  /** Empty: nothing is stored. */
  readonly dataDir: string;
  readonly format: FileFormat;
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

/** Returns the services that the API registered before the last stop. Changes no files, and skips invalid ones. */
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
      services.push(decodeService(new TextDecoder().decode(bytes)));
    } catch {
      // The start moves this file to `broken/`.
    }
  }
  return services;
}

export const EMPTY_STORE: RegistrationStore = {
  services: [],
  checks: [],
  brokenChecks: new Set(),
  exposedPorts: new Map(),
  save: async () => {},
  saveExposedPorts: () => {},
  saveTtlState: async () => {},
  takeTtlState: () => undefined,
  moveToBroken: async () => {},
  finishRestore: async () => {},
  [Symbol.asyncDispose]: async () => {},
};

/** Queue keys: the files of a service and its checks share one. The key of a TTL state is its path. */
const SERVICE = "service ";
const NODE = "node ";
const serviceKey = (id: string): string => SERVICE + id;
const nodeKey = (checkId: string): string => NODE + checkId;

const SERVICES = "services";
/** Not in `checks/`, where Consul expects only checks. */
const EXPOSED_PORTS = "exposed-ports.json";
const BROKEN = "broken";
/** Suffix of files that an interrupted write leaves. They are ignored. */
const TEMPORARY = ".tmp";

const decodePorts = (json: string) => jsonDecoder(map(int()), { unknown: "ignore" })(json);

class DiskRegistrationStore implements RegistrationStore {
  services: readonly StoredRecord<PersistedService>[] = [];
  checks: readonly StoredRecord<PersistedCheck>[] = [];
  readonly brokenChecks = new Set<string>();
  exposedPorts: ReadonlyMap<string, number> = new Map();
  #latestPorts: ReadonlyMap<string, number> = new Map();
  readonly #options: RegistrationStoreOptions;
  readonly #files: TrackedFiles;
  readonly #queue = new KeyedQueue();
  readonly #directories: {
    readonly services: string;
    readonly checks: string;
    readonly states: string;
  };
  /** The queue key of each check that has a file. */
  readonly #owners = new Map<string, string>();
  readonly #checksOf = new Map<string, Set<string>>();
  /** Checks that were read and are not restored yet: their files stay although the local state does not have them. */
  readonly #unrestored = new Set<string>();
  readonly #restoredTtlStates = new Map<string, PersistedTtlState>();
  /** The latest TTL states, written or to be written. */
  readonly #ttlStates = new Map<string, PersistedTtlState>();
  /** Incomplete writes that change a status, by check ID. */
  readonly #statusWrites = new Map<string, Promise<void>>();

  constructor(options: RegistrationStoreOptions) {
    this.#options = options;
    this.#files = new TrackedFiles(options.platform.disk);
    const checks = join(options.dataDir, "checks");
    const services = join(options.dataDir, SERVICES);
    this.#directories = { services, checks, states: join(checks, "state") };
  }

  async load(): Promise<void> {
    const { services, checks, states } = this.#directories;
    const { disk } = this.#options.platform;
    for (const path of [services, states]) {
      await this.#tryOrLog("Failed to make directory", path, () => disk.makeDirectory(path));
    }
    this.services = await this.#read(services, decodeService, ({ service }) => service.ID);
    this.checks = await this.#read(checks, decodeCheck, ({ check }) => check.CheckID);
    for (const { id, record } of this.checks) {
      this.#unrestored.add(id);
      const { ServiceID } = record.check;
      this.#own(id, ServiceID === "" ? nodeKey(id) : serviceKey(ServiceID));
    }
    await this.#loadExposedPorts();
    const nowS = this.#options.platform.clock.wallMs() / 1_000;
    for (const { id, record, path } of await this.#read(
      states,
      decodeTtlState,
      (of) => of.checkId,
    )) {
      if (record.expiresS > nowS) {
        this.#ttlStates.set(id, record);
        this.#restoredTtlStates.set(id, record);
      }
      // Valid states under other names are written again when their check is restored.
      if (record.expiresS > nowS && path === this.#ttlStatePath(id)) continue;
      await this.#tryOrLog("Failed purging check state", path, () => this.#files.remove(path));
    }
  }

  async #loadExposedPorts(): Promise<void> {
    const { dataDir, platform } = this.#options;
    const path = join(dataDir, EXPOSED_PORTS);
    await this.#tryOrLog("Failed reading file", path, async () => {
      const bytes = await platform.disk.read(path);
      if (bytes === undefined) return;
      const json = new TextDecoder().decode(bytes);
      this.#files.setContent(path, json);
      this.exposedPorts = new Map(Object.entries(decodePorts(json) ?? {}));
    });
  }

  saveExposedPorts(ports: ReadonlyMap<string, number>): void {
    const path = join(this.#options.dataDir, EXPOSED_PORTS);
    this.#latestPorts = ports;
    const write = (): Promise<void> =>
      this.#latestPorts.size === 0
        ? this.#files.remove(path)
        : this.#files.write(path, JSON.stringify(Object.fromEntries(this.#latestPorts)));
    void this.#tryOrLog("Failed persisting the ports of exposed checks", path, () =>
      this.#queue.run(path, write),
    );
  }

  async save({ services, checks }: RegistrationIds): Promise<void> {
    const owners = new Set(services.map(serviceKey));
    for (const id of checks) {
      const owner = this.#ownerOf(id) ?? this.#owners.get(id);
      if (owner !== undefined) owners.add(owner);
      if (this.#options.state.checks.has(id)) continue;
      // A new check can have this ID before the file is removed.
      this.#ttlStates.delete(id);
      this.#restoredTtlStates.delete(id);
    }
    await Promise.all([
      ...[...owners].map((owner) => this.#queue.run(owner, () => this.#saveOwner(owner))),
      runInBatches(this.#options.platform.scheduler, checks, (id) => this.#writeTtlState(id)),
    ]);
  }

  /**
   * Returns the queue key of a check: its service's, or its own for a check of the node. Undefined: it gets no file.
   */
  #ownerOf(checkId: string): string | undefined {
    const entry = this.#options.state.checks.get(checkId);
    if (entry?.origin !== "api") return undefined;
    return entry.check.ServiceID === "" ? nodeKey(checkId) : serviceKey(entry.check.ServiceID);
  }

  /** Writes the files of a service and its checks, the checks first. Reads the local state only once, at startup. */
  async #saveOwner(owner: string): Promise<void> {
    const { state, platform } = this.#options;
    const serviceId = owner.startsWith(SERVICE) ? owner.slice(SERVICE.length) : undefined;
    const entry = serviceId === undefined ? undefined : state.services.get(serviceId);
    const entries =
      serviceId === undefined
        ? [state.checks.get(owner.slice(NODE.length))]
        : state.checksOfService(serviceId);
    const checks = entries.flatMap((check) => (check?.origin === "api" ? [check] : []));
    const service = entry?.origin === "api" ? encodeService(entry) : undefined;
    const wanted = new Set(checks.map(({ check }) => check.CheckID));
    const stale = [...(this.#checksOf.get(owner) ?? [])].filter(
      (id) => !this.#unrestored.has(id) && !wanted.has(id),
    );
    for (const id of wanted) this.#own(id, owner);

    await runInBatches(platform.scheduler, checks, (check) =>
      this.#files.write(
        this.#checkPath(check.check.CheckID),
        this.#options.format.encodeCheck(check),
      ),
    );
    if (serviceId !== undefined) {
      const path = join(this.#directories.services, this.#options.format.nameOf(serviceId));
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

  /** Also stores the TTL states of configured checks. */
  #writeTtlState(id: string): Promise<void> {
    const path = this.#ttlStatePath(id);
    return this.#queue.run(path, () => {
      if (!this.#options.state.checks.has(id)) this.#ttlStates.delete(id);
      const record = this.#ttlStates.get(id);
      if (record === undefined) return this.#files.remove(path);
      const { checkId: CheckID, output: Output, status: Status, expiresS: Expires } = record;
      return this.#files.write(path, encodeTtlState({ CheckID, Output, Status, Expires }));
    });
  }

  #checkPath(checkId: string): string {
    return join(this.#directories.checks, this.#options.format.nameOf(checkId));
  }

  #ttlStatePath(checkId: string): string {
    return join(this.#directories.states, this.#options.format.nameOf(checkId));
  }

  async saveTtlState(checkId: string, ttlMs: number): Promise<void> {
    const { state, platform } = this.#options;
    const check = state.checks.get(checkId)?.check;
    if (check === undefined) return;
    const expiresS = Math.floor((platform.clock.wallMs() + ttlMs) / 1_000);
    const status = check.Status as CheckStatus;
    const isChange = this.#ttlStates.get(checkId)?.status !== status;
    this.#ttlStates.set(checkId, { checkId, status, output: check.Output, expiresS });
    const written = this.#tryOrLog("Failed persisting state for check", checkId, () =>
      this.#writeTtlState(checkId),
    );
    if (isChange) this.#statusWrites.set(checkId, written);
    await this.#statusWrites.get(checkId);
    if (this.#statusWrites.get(checkId) === written) this.#statusWrites.delete(checkId);
  }

  takeTtlState(checkId: string): TtlResult | undefined {
    const saved = this.#restoredTtlStates.get(checkId);
    this.#restoredTtlStates.delete(checkId);
    const nowMs = this.#options.platform.clock.wallMs();
    return saved && { ...saved, leftMs: Math.max(0, saved.expiresS * 1_000 - nowMs) };
  }

  async moveToBroken(path: string, reason: string): Promise<void> {
    const { logger, platform } = this.#options;
    const [, directory = "", name = ""] = /^(.*)[/\\](.*)$/s.exec(path) ?? [];
    const brokenPath = join(directory, BROKEN, name);
    if (directory === this.#directories.checks) this.brokenChecks.add(name);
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
      this.#files.setContent(path, "");
      await this.#files.remove(path);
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
        const json = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
        const record = decode(json);
        const id = idOf(record);
        if (records.has(id)) throw new Error(`there is another file for ${id}`);
        records.set(id, { id, record, path, hasOwnName: name === this.#options.format.nameOf(id) });
        this.#files.setContent(path, json);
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
