/**
 * The store that keeps the registrations of the API across restarts. disk-registration-store.ts
 * implements it.
 */
import type { PersistedCheck, PersistedService, PersistedTtlState } from "./registration-codec.ts";

export interface RegistrationIds {
  readonly services: readonly string[];
  readonly checks: readonly string[];
}
/** A record that was read from a file. */
export interface StoredRecord<T> {
  readonly id: string;
  readonly record: T;
  readonly path: string;
  /**
   * Whether the file has the name that the current format gives it. False if it was written in
   * another format.
   */
  readonly hasOwnName: boolean;
}
/** The status of a TTL check, and the rest of its TTL. */
export type TtlResult = Pick<PersistedTtlState, "status" | "output"> & { readonly leftMs: number };

export interface RegistrationStore extends AsyncDisposable {
  /**
   * Updates the files of these IDs from the local state.
   *
   * @throws {RollcallError} `disk/failed`
   */
  save(ids: RegistrationIds): Promise<void>;
  /**
   * Saves the state of a TTL check. Resolves when the file has this status, so that a crash does
   * not restore an earlier one. The output and the expiry can follow later. Does not wait for a
   * hung disk.
   *
   * @throws {RollcallError} `disk/failed` if a healthier status may have stayed on the disk
   */
  saveTtlState(checkId: string, ttlMs: number): Promise<void>;
  /**
   * Returns the status that a TTL check had before the restart, once, unless the TTL has expired.
   */
  takeTtlState(checkId: string): TtlResult | undefined;
  /**
   * Returns whether the stored state of a TTL check has expired or is damaged, and if so keeps that
   * fact for later starts. Such a check must not get the initial status of its configuration.
   */
  keepLapsedTtlState(checkId: string): boolean;
  /** The ports of exposed checks before the restart, by check ID. */
  readonly exposedPorts: ReadonlyMap<string, number>;
  /** Replaces the ports of all exposed checks, in the background. Failures are only logged. */
  saveExposedPorts(ports: ReadonlyMap<string, number>): void;
  /** The last saved ports of the sidecars of the configuration, by service ID. */
  readonly sidecarPorts: ReadonlyMap<string, number>;
  /** Replaces `sidecarPorts`, and saves them like the ports of exposed checks. */
  saveSidecarPorts(ports: ReadonlyMap<string, number>): void;
  readonly services: readonly StoredRecord<PersistedService>[];
  readonly checks: readonly StoredRecord<PersistedCheck>[];
  /** Names of the files of checks that this start has moved to `broken/`. */
  readonly brokenChecks: ReadonlySet<string>;
  /** Moves an invalid file to `broken/`. */
  moveToBroken(path: string, reason: string): Promise<void>;
  /**
   * Updates the files of stored records after they were restored, or replaced by the configuration.
   * Until then a check keeps its file, even without its service, because the start can still fail.
   * Failures are only logged.
   */
  finishRestore(stored: readonly StoredRecord<unknown>[], ids: RegistrationIds): Promise<void>;
  /**
   * Calls `replace` for each listed check that was not restored. Until then, the lists keep these
   * checks.
   */
  replaceMissingChecks(
    replace: (checkId: string, serviceId: string) => Promise<void>,
  ): Promise<void>;
}

export const EMPTY_STORE: RegistrationStore = {
  services: [],
  checks: [],
  brokenChecks: new Set(),
  exposedPorts: new Map(),
  sidecarPorts: new Map(),
  save: async () => {},
  saveExposedPorts: () => {},
  saveSidecarPorts: () => {},
  saveTtlState: async () => {},
  keepLapsedTtlState: () => false,
  takeTtlState: () => undefined,
  moveToBroken: async () => {},
  finishRestore: async () => {},
  replaceMissingChecks: async () => {},
  [Symbol.asyncDispose]: async () => {},
};
