/**
 * Disaster recovery after the permanent loss of a majority: inspects the remaining data directories
 * without changing them, finds the most complete log, and turns that server into a new cluster.
 *
 * The log with the highest last term and index is the safest: the leader of that term was elected
 * with all entries acknowledged before (Raft paper §5.4). Entries that other inspected servers have
 * beyond it were never acknowledged. Entries that only the lost servers had may have been.
 */
import { join } from "node:path";
import { readRaftNodeId, requireSupportedDataFormat } from "../../config/index.ts";
import { RollcallError, messageOf } from "../../errors/index.ts";
import { noLogger, overlayDisk, type Logger, type Platform } from "../../platform/index.ts";
import {
  inspectStoredLog,
  isMoreUpToDate,
  recoverCluster,
  votersOf,
  type Entry,
  type Server as RaftServer,
  type StoredLogInspection,
  type StoredSnapshot,
} from "../../raft/index.ts";
import { Store, decodeCommand, isChunk } from "../state/index.ts";
import { findConsulData } from "../import/consul-data-dir.ts";
import { createFsm } from "../consensus/fsm.ts";
import { openRaftStorage } from "../consensus/raft-storage.ts";
import { isLaterRecordType, type Command } from "../../model/index.ts";

/** The state of a server's data directory. Keeps files open until disposal. */
export interface DataDirInspection extends AsyncDisposable {
  readonly dataDir: string;
  /** The ID of the server. Undefined if neither `raft/node-id` nor `node-id` has it. */
  readonly nodeId: string | undefined;
  /** The stored log. Undefined if nothing can be read, and `faults` then has the reasons. */
  readonly content: StoredLogInspection | undefined;
  /** Descriptions, the most fatal first. */
  readonly faults: readonly string[];
  /** Whether a cluster can be recovered from it. */
  readonly isUsable: boolean;
}

/** Log entries that one server has and the safest does not. */
export interface DivergentEntries {
  readonly inspection: DataDirInspection;
  readonly fromIndex: number;
  readonly throughIndex: number;
  /** The first `LISTED_MAX` of them. */
  readonly entries: readonly Entry[];
}
export interface DataDirComparison {
  /** The directory from which the cluster should be recovered. Undefined if none is usable. */
  readonly safest: DataDirInspection | undefined;
  readonly divergent: readonly DivergentEntries[];
  /** Voters in the safest server's configuration without a usable data directory. */
  readonly missingVoters: readonly RaftServer[];
  /**
   * Whether a majority of the voters is present and undamaged: they can elect a leader, and no
   * acknowledged entry is lost.
   */
  readonly hasMajority: boolean;
}

const LISTED_MAX = 20;

/**
 * Inspects a data directory through an overlay, so that repairs at opening do not reach the disk.
 *
 * @throws {RollcallError} `config/invalid` for a format that this version does not read: without
 *   this directory, a recovery could lose its writes
 */
export async function inspectDataDir(
  platform: Platform,
  dataDir: string,
): Promise<DataDirInspection> {
  const disk = overlayDisk(platform.disk);
  await requireSupportedDataFormat(disk, dataDir);
  const idFile = await disk.read(join(dataDir, "node-id"));
  const nodeId =
    (await readRaftNodeId(disk, dataDir)) ??
    (new TextDecoder().decode(idFile).replaceAll("\0", "").trim() || undefined);

  const raftDir = join(dataDir, "raft");
  const unusable = (fault: string): DataDirInspection => {
    const close = (): Promise<void> => Promise.resolve();
    return {
      dataDir,
      nodeId,
      content: undefined,
      faults: [fault],
      isUsable: false,
      [Symbol.asyncDispose]: close,
    };
  };

  const consulData = await findConsulData(disk, raftDir);
  if (consulData === "consul" || consulData?.isComplete === false) {
    return unusable(
      "written by Consul: start Rollcall on it once, which imports it without a quorum",
    );
  }
  if ((await disk.list(join(raftDir, "wal"))) === undefined) return unusable("no Raft log found");

  const warnings: string[] = [];
  try {
    const storage = await openRaftStorage(
      { ...platform, disk },
      warningCollector(warnings),
      dataDir,
    );
    const content = await inspectStoredLog({ ...storage, disk });
    const fatal = content.faults.filter(({ severity }) => severity === "fatal");
    const lossy = content.faults.filter(({ severity }) => severity === "lossy");
    const isEmpty = content.last.index === 0;
    return {
      dataDir,
      nodeId,
      content,
      faults: [
        ...(isEmpty ? ["the log is empty"] : []),
        ...[...fatal, ...lossy].map(({ text }) => text),
        ...warnings,
      ],
      isUsable: fatal.length === 0 && !isEmpty,
      [Symbol.asyncDispose]: () => storage.wal[Symbol.asyncDispose](),
    };
  } catch (error) {
    if (!(error instanceof RollcallError)) throw error;
    return unusable(messageOf(error));
  }
}

/** Returns a logger that collects the warnings about repairs at opening. */
function warningCollector(warnings: string[]): Logger {
  const logger: Logger = {
    ...noLogger,
    warn: (message, { bytes }: { readonly bytes?: unknown } = {}) => {
      // Only the warning about a torn write has the field `bytes`. Such a write was never
      // acknowledged.
      warnings.push(typeof bytes === "number" ? `${message}: the last ${bytes} bytes` : message);
    },
    error: (message, { id }: { readonly id?: unknown } = {}) => {
      // Only an error about a snapshot has the field `id`. Errors about the log are ignored here,
      // because the `faults` of the inspection describe them.
      if (typeof id === "string") warnings.push(`snapshot ${id} is corrupt`);
    },
    named: () => logger,
  };
  return logger;
}

export async function compareDataDirs(
  inspections: readonly DataDirInspection[],
): Promise<DataDirComparison> {
  const usable = inspections.filter(({ isUsable }) => isUsable);
  let safest: DataDirInspection | undefined;
  for (const inspection of usable) if (isSafer(inspection, safest)) safest = inspection;
  const content = safest?.content;
  if (safest === undefined || content === undefined) {
    return { safest: undefined, divergent: [], missingVoters: [], hasMajority: false };
  }
  const divergent: DivergentEntries[] = [];
  for (const other of inspections) {
    const entries = other === safest ? undefined : await entriesBeyond(other, content);
    if (entries !== undefined) divergent.push(entries);
  }
  const voters = votersOf(content.configuration);
  const missingVoters = voters.filter(({ id }) => !usable.some(({ nodeId }) => nodeId === id));
  const undamaged = voters.filter(({ id }) =>
    usable.some((one) => one.nodeId === id && isUndamaged(one)),
  );
  const hasMajority = undamaged.length > voters.length / 2;
  return { safest, divergent, missingVoters, hasMajority };
}

function isUndamaged({ content }: DataDirInspection): boolean {
  return content?.faults.length === 0;
}

function isSafer(
  { content, faults }: DataDirInspection,
  than: DataDirInspection | undefined,
): boolean {
  if (content === undefined) return false;
  if (than?.content === undefined) return true;
  if (isMoreUpToDate(content.last, than.content.last)) return true;
  return !isMoreUpToDate(than.content.last, content.last) && faults.length < than.faults.length;
}

async function entriesBeyond(
  other: DataDirInspection,
  safest: StoredLogInspection,
): Promise<DivergentEntries | undefined> {
  const { content } = other;
  if (content === undefined) return undefined;
  const { firstIndex, last } = content;
  const covered = Math.max(firstIndex - 1, safest.snapshot?.index ?? 0);
  let shared = last.index;
  while (shared > covered && content.termAt(shared) !== safest.termAt(shared)) shared -= 1;
  if (shared >= last.index) return undefined;
  const fromIndex = shared + 1;
  const entries: Entry[] = [];
  for await (const entry of content.read(fromIndex, last.index)) {
    entries.push(entry);
    if (entries.length === LISTED_MAX) break;
  }
  return { inspection: other, fromIndex, throughIndex: last.index, entries };
}

interface SingleServerRecovery {
  readonly dataDir: string;
  /** The server's node ID, and its future RPC address. */
  readonly id: string;
  readonly address: string;
}

/**
 * Makes the server the only member of its cluster and keeps all its entries.
 *
 * @throws {RollcallError} `disk/failed`, also while an agent uses the directory
 */
export async function recoverAsSingleServer(
  platform: Platform,
  { dataDir, id, address }: SingleServerRecovery,
): Promise<StoredSnapshot> {
  const { disk, scheduler, random } = platform;
  await using _lock = await disk.lock(dataDir, () => {});
  const storage = await openRaftStorage(platform, noLogger, dataDir);
  await using wal = storage.wal;
  const { last, faults } = await inspectStoredLog({ ...storage, disk });
  const fatal = faults.find(({ severity }) => severity === "fatal");
  if (fatal !== undefined) throw new RollcallError("disk/failed", fatal.text);
  // Entries after an unreadable one cannot be applied.
  await wal.truncateFrom(last.index + 1);
  // Skip the record types of later Consul versions. The log can contain them only if the server's
  // configuration has skipped them too.
  const { stateMachine } = createFsm({ store: new Store(), random, skipsType: isLaterRecordType });
  return await recoverCluster({
    ...storage,
    scheduler,
    disk,
    stateMachine,
    configuration: { servers: [{ id, address, suffrage: "voter" }] },
  });
}

export function describeEntry({ type, data, extensions }: Entry): string {
  if (type !== "command") return type;
  if (isChunk(extensions)) return "chunk of a large command";
  try {
    const command = decodeCommand(data);
    return command === undefined ? "unknown command of a newer version" : describe(command);
  } catch (error) {
    return `unreadable command: ${messageOf(error)}`;
  }
}

function describe(command: Command): string {
  const { type, body } = command;
  if (type === "KVS") return `${type} ${body.Op} ${body.DirEnt.Key}`;
  if (type === "Session") return `${type} ${body.Op} ${body.Session.ID}`;
  if (type === "Txn") return `${type} of ${body.Ops?.length ?? 0} operations`;
  if (type === "PreparedQuery") return `${type} ${body.Op} ${body.Query?.Name ?? ""}`;
  if (type === "Register") {
    const check = body.Check?.CheckID ?? body.Checks?.[0]?.CheckID;
    return `${type} ${formatFields({ node: body.Node, service: body.Service?.ID, check })}`;
  }
  if (type === "Deregister") {
    const { Node: node, ServiceID: service, CheckID: check } = body;
    return `${type} ${formatFields({ node, service, check })}`;
  }
  return type;
}

/** Formats the fields that are set as `name value`. */
function formatFields(fields: Readonly<Record<string, string | undefined>>): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined && value !== "")
    .map(([name, value]) => `${name} ${value}`)
    .join(" ");
}
