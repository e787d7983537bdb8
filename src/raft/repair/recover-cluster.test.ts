import { beforeEach, describe, expect, test } from "vitest";
import { concat } from "../../collections/testkit.ts";
import { noLogger, type Disk } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import { encodeConfiguration, type Configuration } from "../core/configuration.ts";
import { toWalEntry, type Entry } from "../core/entry.ts";
import {
  memorySnapshotStore,
  openSnapshotStore,
  recoverCluster,
  startRaft,
  type SnapshotStore,
  type StateMachine,
  type StoredSnapshot,
} from "../index.ts";
import { writeSnapshot } from "../snapshots/snapshot-stream.ts";
import { readStoredLog } from "./stored-log.ts";
import { LIMITS, TIMINGS } from "../core/testkit.ts";
import { encodeCheckedJson, memoryWal, openWal, type Wal } from "../wal/index.ts";
import { StoppingDisk } from "../wal/testkit.ts";

const DIRECTORY = "/raft";

const servers = (...names: readonly string[]): Configuration => ({
  servers: names.map((id) => ({ id, address: `${id}:8300`, suffrage: "voter" })),
});
const OLD_CONFIGURATION = servers("a", "b", "c");
const LATER = servers("a", "b", "d");
const NEW_CONFIGURATION = servers("a");

/** A state machine that stores its commands. */
class Commands implements StateMachine<number> {
  applied: string[] = [];

  apply({ data }: Entry): number {
    return this.applied.push(Buffer.from(data).toString());
  }

  snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(JSON.stringify(this.applied))];
  }

  async restore(slices: AsyncIterable<Uint8Array>): Promise<void> {
    this.applied = JSON.parse(await textOf(slices)) as string[];
  }

  reset(): void {
    this.applied = [];
  }
}

async function textOf(slices: AsyncIterable<Uint8Array>): Promise<string> {
  return (await concat(slices)).toString();
}

function command(index: number, term: number): Entry {
  return { index, term, type: "command", data: Buffer.from(`command ${index}`) };
}
/** Entries of a server in a cluster of three, from the second one on. */
const LOG: readonly Entry[] = [
  command(2, 1),
  command(3, 1),
  { index: 4, term: 2, type: "noop", data: new Uint8Array() },
  command(5, 2),
  { index: 6, term: 2, type: "configuration", data: encodeConfiguration(LATER) },
  command(7, 2),
  { index: 8, term: 3, type: "barrier", data: new Uint8Array() },
  command(9, 3),
];
const FIRST: Entry = {
  ...LOG[0],
  index: 1,
  term: 1,
  type: "configuration",
  data: encodeConfiguration(OLD_CONFIGURATION),
};
const COMMANDS = [2, 3, 5, 7, 9].map((index) => `command ${index}`);

interface Storage {
  readonly disk: Disk;
  readonly wal: Wal;
  readonly snapshots: SnapshotStore;
}

let platform: SimPlatform;
beforeEach(() => {
  platform = simPlatform({ seed: 1 });
});

async function openStorage(disk: Disk = platform.disk): Promise<Storage> {
  const { clock } = platform;
  const logger = noLogger;
  const wal = await openWal({ disk, clock, logger, directory: `${DIRECTORY}/wal` });
  const snapshots = await openSnapshotStore({ disk, clock, logger, directory: DIRECTORY });
  return { disk, wal, snapshots };
}

/** Writes the whole log and a snapshot at entry 5. */
async function writeLog({ wal, snapshots }: Storage): Promise<void> {
  await wal.saveHardState({ term: 3, vote: "b" });
  await wal.append([FIRST, ...LOG].map(toWalEntry));
  const state = new Commands();
  for (const entry of LOG) if (entry.index <= 5 && entry.type === "command") state.apply(entry);
  const meta = { index: 5, term: 2, configuration: OLD_CONFIGURATION, configurationIndex: 1 };
  await writeSnapshot(snapshots, meta, eachOf(state.snapshot()));
}

async function* eachOf(slices: Iterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  yield* slices;
}

function recover(storage: Storage, configuration = NEW_CONFIGURATION): Promise<StoredSnapshot> {
  const { scheduler } = platform;
  const stateMachine = new Commands();
  return recoverCluster({
    ...storage,
    scheduler,
    directory: DIRECTORY,
    stateMachine,
    configuration,
  });
}

/** Returns everything that a starting server reads. */
async function readState({ disk, wal, snapshots }: Storage): Promise<unknown> {
  const { newest } = snapshots;
  const storage = { id: "a", disk, directory: DIRECTORY, wal, logger: noLogger };
  const { log, mark } = await readStoredLog(storage, newest);
  const lost = mark?.lost ?? { index: 0, term: 0 };
  const { index, term, configuration, configurationIndex } = newest as StoredSnapshot;
  const commands = JSON.parse(await textOf(snapshots.read(newest as StoredSnapshot))) as string[];
  const { firstIndex, lastIndex } = log;
  const { hardState } = wal;
  const snapshot = { index, term, configuration, configurationIndex, commands };
  return { snapshot, firstIndex, lastIndex, lost, hardState };
}

const RECOVERED = {
  snapshot: {
    index: 9,
    term: 3,
    configuration: NEW_CONFIGURATION,
    configurationIndex: 1,
    commands: COMMANDS,
  },
  firstIndex: 10,
  lastIndex: 9,
  lost: { index: 0, term: 0 },
  hardState: { term: 3, vote: "b" },
};
/** Nearly the largest term that can be stored. */
const EXHAUSTED = 2 ** 53 - 2;

describe("recovering a cluster", () => {
  test("creates a snapshot of the whole log with the new configuration, and empties the log", async () => {
    const storage = await openStorage();
    await writeLog(storage);
    await recover(storage);
    expect(await readState(storage)).toEqual(RECOVERED);
    await storage.wal[Symbol.asyncDispose]();
    expect(await readState(await openStorage())).toEqual(RECOVERED);
  });

  test("works without a disk", async () => {
    const storage = { disk: platform.disk, wal: memoryWal(), snapshots: memorySnapshotStore() };
    await writeLog(storage);
    await recover(storage);
    expect(await readState(storage)).toEqual(RECOVERED);
  });

  test("works without a snapshot", async () => {
    const storage = { disk: platform.disk, wal: memoryWal(), snapshots: memorySnapshotStore() };
    await storage.wal.saveHardState({ term: 3, vote: "b" });
    await storage.wal.append([FIRST, ...LOG].map(toWalEntry));
    await recover(storage);
    expect(await readState(storage)).toEqual(RECOVERED);
  });

  test("uses only the snapshot if the log does not continue it", async () => {
    const storage = await openStorage();
    await writeLog(storage);
    // As after a power failure between installing a snapshot and resetting the log.
    const meta = { index: 40, term: 5, configuration: OLD_CONFIGURATION, configurationIndex: 1 };
    await writeSnapshot(storage.snapshots, meta, eachOf([Buffer.from('["installed"]')]));
    const { index, term } = await recover(storage);
    expect({ index, term }).toEqual({ index: 40, term: 5 });
    expect(await readState(storage)).toMatchObject({
      snapshot: { configuration: NEW_CONFIGURATION, commands: ["installed"] },
      firstIndex: 41,
    });
  });

  test("can be repeated, also with another configuration", async () => {
    const storage = await openStorage();
    await writeLog(storage);
    await recover(storage);
    await recover(storage);
    expect(await readState(storage)).toEqual(RECOVERED);
    await recover(storage, LATER);
    expect(await readState(storage)).toMatchObject({ snapshot: { configuration: LATER } });
  });

  test("deletes the record of lost entries", async () => {
    const storage = await openStorage();
    await writeLog(storage);
    await platform.disk.replace(
      `${DIRECTORY}/damage.json`,
      encodeCheckedJson({ index: 12, term: 3 }),
    );
    expect(await readState(storage)).toMatchObject({ lost: { index: 12, term: 3 } });
    await recover(storage);
    expect(await readState(storage)).toEqual(RECOVERED);
  });

  test("is refused on a new server and with an invalid configuration", async () => {
    const storage = await openStorage();
    await expect(recover(storage)).rejects.toThrow("no log and no snapshot");
    await writeLog(storage);
    const before = await readState(storage);
    await expect(recover(storage, { servers: [] })).rejects.toThrow("at least one voter");
    expect(await readState(storage)).toEqual(before);
  });

  test("changes nothing if an entry is corrupt", async () => {
    const storage = await openStorage();
    await writeLog(storage);
    await storage.wal[Symbol.asyncDispose]();
    const [segment] = ((await platform.disk.list(`${DIRECTORY}/wal`)) ?? []).filter(({ name }) =>
      name.endsWith(".wal"),
    );
    const path = `${DIRECTORY}/wal/${segment?.name}`;
    const bytes = Buffer.from((await platform.disk.read(path)) ?? []);
    platform.disk.flipBit(path, bytes.indexOf("command 7"), 0);
    const again = await openStorage();
    await expect(recover(again)).rejects.toMatchObject({ code: "disk/failed", message: /7/ });
    expect(again.snapshots.newest?.index).toBe(5);
    expect(again.wal.lastIndex).toBe(9);
  });

  test(
    "keeps all commands after a power failure at any call, and can be repeated",
    { tags: "extended" },
    async () => {
      let calls = 1;
      for (let seed = 0; seed < 5; seed += 1) {
        for (let callsLeft = 0; callsLeft <= calls; callsLeft += 1) {
          platform = simPlatform({ seed });
          const first = await openStorage();
          await writeLog(first);
          await first.wal[Symbol.asyncDispose]();

          const disk = new StoppingDisk(platform.disk, callsLeft);
          const recovering = openStorage(disk).then((storage) => recover(storage));
          await Promise.race([recovering, disk.stopped]);
          calls = Math.max(calls, disk.calls.length);
          platform.disk.crash();

          const second = await openStorage();
          expect(second.wal.lastIndex).toBe(9);
          const hasHappened = second.snapshots.newest?.index === 9;
          await recover(second);
          expect(await readState(second), `${seed}/${callsLeft} ${hasHappened}`).toEqual(RECOVERED);
          await disk.closeFiles();
        }
      }
      expect(calls).toBeGreaterThan(12);
    },
  );

  test("lets a single remaining server lead with all its data", async () => {
    const storage = await openStorage();
    await writeLog(storage);
    await recover(storage);
    const { clock, scheduler, random } = platform;
    const stateMachine = new Commands();
    const transport = {
      send: () => Promise.reject(new Error("there are no other servers")),
      sendSnapshot: () => Promise.reject(new Error("there are no other servers")),
      serve: () => ({ [Symbol.dispose]: () => {} }),
    };
    await using raft = await startRaft({
      ...TIMINGS,
      ...LIMITS,
      ...storage,
      id: "a",
      clock,
      scheduler,
      random,
      logger: noLogger,
      directory: DIRECTORY,
      transport,
      stateMachine,
      snapshotIntervalMs: 60_000,
      snapshotThreshold: 1000,
    });
    await clock.run(5000);
    expect(raft.status).toMatchObject({ role: "leader", leader: "a", term: 4 });
    expect(raft.configuration).toEqual(NEW_CONFIGURATION);
    const applying = raft.apply(Buffer.from("afterwards"));
    await clock.run(100);
    expect(await applying).toBe(6);
    expect(stateMachine.applied).toEqual([...COMMANDS, "afterwards"]);
  });
});

describe("a term that leaves no terms for further elections", () => {
  const start = ({ disk, wal, snapshots }: Storage) => {
    const { clock, scheduler, random } = platform;
    return startRaft({
      ...TIMINGS,
      ...LIMITS,
      id: "a",
      clock,
      scheduler,
      random,
      logger: noLogger,
      disk,
      directory: DIRECTORY,
      wal,
      snapshots,
      stateMachine: new Commands(),
      transport: {
        send: () => new Promise(() => {}),
        sendSnapshot: () => new Promise(() => {}),
        serve: () => ({ [Symbol.dispose]: () => {} }),
      },
      snapshotIntervalMs: 60_000,
      snapshotThreshold: 1000,
    });
  };

  test.each<[where: string, write: (storage: Storage) => Promise<void>]>([
    ["the vote", ({ wal }) => wal.saveHardState({ term: EXHAUSTED + 1, vote: "b" })],
    ["the log", ({ wal }) => wal.append([toWalEntry(command(10, EXHAUSTED))])],
    [
      "the snapshots",
      async ({ wal, snapshots }) => {
        const configuration = OLD_CONFIGURATION;
        const meta = { index: 9, term: EXHAUSTED, configuration, configurationIndex: 1 };
        for (const index of [8, 9]) {
          await writeSnapshot(snapshots, { ...meta, index }, eachOf([Buffer.from("[]")]));
        }
        await wal.resetTo(9, EXHAUSTED);
      },
    ],
  ])("in %s is repaired by a recovery", async (_, write) => {
    const storage = await openStorage();
    await writeLog(storage);
    await write(storage);
    await expect(start(storage)).rejects.toThrow("rollcall recover");
    await recover(storage);
    const raft = await start(await openStorage());
    await platform.clock.run(5000);
    expect(raft.status.role).toBe("leader");
    expect(raft.status.term).toBeLessThan(2 ** 25);
    await raft[Symbol.asyncDispose]();
  });
});
