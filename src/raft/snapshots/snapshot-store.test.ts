import { readFile } from "node:fs/promises";
import { beforeEach, describe, expect, test } from "vitest";
import { concat } from "../../collections/testkit.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform, type SimPlatform } from "../../platform/sim/index.ts";
import {
  memorySnapshotStore,
  openSnapshotStore,
  type SnapshotStore,
  type StoredSnapshot,
} from "../index.ts";
import type { SnapshotMeta } from "../core/raft-log.ts";
import { restoreNewestSnapshot, SLICE_BYTES, Slicer } from "./snapshot-stream.ts";
import { StoppingDisk } from "../wal/testkit.ts";

let platform: SimPlatform;
beforeEach(() => {
  platform = simPlatform({ seed: 1 });
});
const openOnDisk = (): Promise<SnapshotStore> => {
  const { disk, clock } = platform;
  return openSnapshotStore({ disk, clock, logger: noLogger, directory: "/raft" });
};
const metaOf = (term: number, index: number): SnapshotMeta => ({
  term,
  index,
  configuration: { servers: [{ id: "a", address: "127.0.0.1:8300", suffrage: "voter" }] },
  configurationIndex: 1,
});

async function takeSnapshot(
  store: SnapshotStore,
  meta: SnapshotMeta,
  ...slices: readonly Uint8Array[]
): Promise<StoredSnapshot> {
  const sink = await store.create(meta);
  for (const slice of slices) await sink.write(slice);
  return sink.commit();
}

const textOf = async (path: string): Promise<string> =>
  Buffer.from((await platform.disk.read(path)) ?? []).toString();
const state = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

describe.each([
  { where: "on disk", open: openOnDisk },
  { where: "in memory", open: async () => memorySnapshotStore() },
])("snapshots $where", ({ open }) => {
  test("are read as written, in slices of bounded size", async () => {
    const store = await open();
    const crumbs = Array.from({ length: 5000 }, (_, at) => state(`entry ${at}\n`));
    const slices = [...crumbs, platform.random.bytes(3 * SLICE_BYTES + 7), state(""), state("end")];
    const snapshot = await takeSnapshot(store, metaOf(2, 9), ...slices);
    const expected = Buffer.concat(slices);
    expect(snapshot).toMatchObject({ ...metaOf(2, 9), sizeBytes: expected.byteLength });
    expect(store.newest).toEqual(snapshot);
    expect(Buffer.compare(await concat(store.read(snapshot)), expected)).toBe(0);
    for await (const { byteLength } of store.read(snapshot)) {
      expect(byteLength).toBeLessThanOrEqual(SLICE_BYTES);
    }
  });

  test("do not depend on the caller's buffer after a write", async () => {
    const store = await open();
    const buffer = state("one");
    const sink = await store.create(metaOf(1, 1));
    await sink.write(buffer);
    buffer.set(state("two"));
    await sink.write(buffer);
    expect(String(await concat(store.read(await sink.commit())))).toBe("onetwo");
  });

  test("can be empty", async () => {
    const store = await open();
    expect(await concat(store.read(await takeSnapshot(store, metaOf(1, 1))))).toHaveLength(0);
  });

  test("count once they are committed, the newest first", async () => {
    const store = await open();
    expect(store.newest).toBeUndefined();
    const sink = await store.create(metaOf(2, 7));
    await sink.write(state("seven"));
    expect(store.newest).toBeUndefined();
    const older = await takeSnapshot(store, metaOf(2, 5), state("five"));
    expect(store.newest?.id).toBe(older.id);
    const newer = await sink.commit();
    await takeSnapshot(store, metaOf(2, 6), state("six"));
    await takeSnapshot(store, metaOf(1, 9), state("of an older term"));
    expect(store.newest?.id).toBe(newer.id);
  });

  test("leave nothing behind when they are aborted", async () => {
    const store = await open();
    const retained = await takeSnapshot(store, metaOf(1, 1), state("kept"));
    const sink = await store.create(metaOf(1, 2));
    await sink.write(state("aborted"));
    await sink.abort();
    expect(store.newest?.id).toBe(retained.id);
    const files = (await platform.disk.list("/raft/snapshots")) ?? [];
    expect(files.map(({ name }) => name)).not.toContain("1-2");
    expect(files.length).toBeLessThanOrEqual(1);
  });

  test("can be taken twice at the same index and time", async () => {
    const store = await open();
    const [first, second] = await Promise.all([
      store.create(metaOf(1, 1)),
      store.create(metaOf(1, 1)),
    ]);
    await Promise.all([first.write(state("first")), second.write(state("second"))]);
    const one = await first.commit();
    expect(String(await concat(store.read(one)))).toBe("first");
    const other = await second.commit();
    expect(other.id).not.toBe(one.id);
    expect(String(await concat(store.read(other)))).toBe("second");
  });

  test("can be read to the end while newer ones replace them", async () => {
    const store = await open();
    const first = await takeSnapshot(store, metaOf(1, 1), platform.random.bytes(2 * SLICE_BYTES));
    const slices = store.read(first)[Symbol.asyncIterator]();
    const firstSlice = (await slices.next()).value as Uint8Array;
    for (let index = 2; index < 6; index += 1) {
      await takeSnapshot(store, metaOf(1, index), state("newer"));
    }
    const rest = await concat({ [Symbol.asyncIterator]: () => slices });
    expect(firstSlice.byteLength + rest.byteLength).toBe(2 * SLICE_BYTES);
  });

  test("that do not exist cannot be read", async () => {
    const store = await open();
    const missing = { ...metaOf(1, 1), id: "1-1-1", sizeBytes: 1 };
    await expect(concat(store.read(missing))).rejects.toMatchObject({ code: "disk/failed" });
  });
});

describe("snapshots on disk", () => {
  test("exist after reopening the store: the newest two", async () => {
    const store = await openOnDisk();
    for (const index of [3, 1, 4, 2]) {
      await takeSnapshot(store, metaOf(1, index), state(`${index}`));
    }
    const again = await openOnDisk();
    expect(again.newest).toEqual(store.newest);
    expect(String(await concat(again.read(again.newest as StoredSnapshot)))).toBe("4");
    const names = (await platform.disk.list("/raft/snapshots"))?.map(({ name }) => name);
    expect(names?.map((name) => name.slice(0, 3))).toEqual(["1-3", "1-4"]);
  });

  test(
    "are complete after a power failure at any call, and incomplete ones are deleted",
    { tags: "ci" },
    async () => {
      const directory = "/raft";
      let calls = 0;
      for (let seed = 0; seed < 5; seed += 1) {
        for (let callsLeft = 0; callsLeft <= Math.max(calls, 10); callsLeft += 1) {
          platform = simPlatform({ seed });
          const { clock } = platform;
          await takeSnapshot(await openOnDisk(), metaOf(1, 1), state("before"));
          await takeSnapshot(await openOnDisk(), metaOf(1, 2), state("then"));
          const disk = new StoppingDisk(platform.disk, callsLeft);
          const taking = openSnapshotStore({ disk, clock, logger: noLogger, directory }).then(
            (store) =>
              takeSnapshot(
                store,
                metaOf(1, 3),
                state("after "),
                platform.random.bytes(SLICE_BYTES),
              ),
          );
          const outcome = await Promise.race([taking, disk.stopped]);
          platform.disk.crash();
          calls = disk.calls.length;
          const { newest } = await openOnDisk();
          const names =
            (await platform.disk.list("/raft/snapshots"))?.map(({ name }) => name) ?? [];
          if (outcome !== "stopped") expect(newest).toEqual(outcome);
          expect([2, 3]).toContain(newest?.index);
          expect(names).toContain(newest?.id);
          const expected = newest?.index === 3 ? 6 + SLICE_BYTES : 4;
          expect(newest?.sizeBytes).toBe(expected);
          const store = await openOnDisk();
          expect(await concat(store.read(newest as StoredSnapshot))).toHaveLength(expected);
          expect(names.length).toBeLessThanOrEqual(3);
          await takeSnapshot(store, metaOf(1, 4), state("later"));
          expect((await platform.disk.list("/raft/snapshots")) ?? []).toHaveLength(2);
        }
      }
      expect(calls).toBeGreaterThan(8);
    },
  );

  test("with corrupt data are detected", async () => {
    const store = await openOnDisk();
    const snapshot = await takeSnapshot(store, metaOf(1, 1), platform.random.bytes(1000));
    platform.disk.flipBit(`/raft/snapshots/${snapshot.id}/state.bin`, 500, 3);
    const corrupt = { code: "disk/failed", message: /corrupt/ };
    await expect(concat(store.read(snapshot))).rejects.toMatchObject(corrupt);
  });

  test("with an unreadable or incomplete meta.json are ignored", async () => {
    const store = await openOnDisk();
    const good = await takeSnapshot(store, metaOf(1, 1), state("good"));
    const bad = await takeSnapshot(store, metaOf(1, 2), state("bad"));
    const path = `/raft/snapshots/${bad.id}/meta.json`;
    const meta = JSON.parse(await textOf(path)) as object;
    const changed = [
      { CRC: null },
      { Index: "2" },
      { Term: -1 },
      { Size: 0.5 },
      { Configuration: {} },
    ];
    const texts = changed.map((change) => JSON.stringify({ ...meta, ...change }));
    for (const text of ["", "[]", "null", '{"CRC":"x"}', ...texts]) {
      await platform.disk.makeDirectory(`/raft/snapshots/${bad.id}`);
      await platform.disk.replace(path, Buffer.from(text));
      expect((await openOnDisk()).newest?.id, text).toBe(good.id);
    }
  });

  test("have the layout of hashicorp/raft, and can be read from it", async () => {
    const { meta, state: bytes } = JSON.parse(
      await readFile(new URL("../testdata/consul-snapshot.json", import.meta.url), "utf8"),
    ) as { readonly meta: string; readonly state: string };
    const { ID: id } = JSON.parse(meta) as { readonly ID: string };
    const { disk } = platform;
    const directory = `/raft/snapshots/${id}`;
    await disk.makeDirectory(directory);
    await disk.replace(`${directory}/meta.json`, Buffer.from(meta));
    await disk.replace(`${directory}/state.bin`, Buffer.from(bytes, "base64"));
    const { newest } = await openOnDisk();
    const store = await openOnDisk();
    const found = newest as StoredSnapshot;
    expect((await concat(store.read(found))).toString("base64")).toBe(bytes);

    // Written by Rollcall, it differs only in its ID and its own checksum.
    const copy = await takeSnapshot(store, found, Buffer.from(bytes, "base64"));
    const own = await textOf(`/raft/snapshots/${copy.id}/meta.json`);
    expect(own.replace(/,"sum":\d+}/, "}")).toBe(meta.replace(id, copy.id));
  });
});

test("Slicer returns slices of one length for any input", () => {
  const slicer = new Slicer();
  const lengths = [1, SLICE_BYTES, SLICE_BYTES - 1, 3 * SLICE_BYTES, 0, 5];
  const full = lengths.flatMap((length) => slicer.push(new Uint8Array(length)));
  const total = lengths.reduce((sum, length) => sum + length, 0);
  expect(full.map(({ byteLength }) => byteLength)).toEqual(full.map(() => SLICE_BYTES));
  expect(full).toHaveLength(Math.floor(total / SLICE_BYTES));
  expect(slicer.flush().map(({ byteLength }) => byteLength)).toEqual([total % SLICE_BYTES]);
});

test("a snapshot with an unreadable meta.json stays on disk", async () => {
  const snapshot = await takeSnapshot(await openOnDisk(), metaOf(2, 9), state("the only copy"));
  const directory = `/raft/snapshots/${snapshot.id}`;
  await platform.disk.replace(`${directory}/meta.json`, state("{ corrupt"));
  const store = await openOnDisk();
  expect(store.newest).toBeUndefined();
  expect(await textOf(`/raft/damaged/${snapshot.id}.state.bin`)).toBe("the only copy");
});

test("keeps the content of a meta.json that could not be read, because the error can pass", async () => {
  const { id } = await takeSnapshot(await openOnDisk(), metaOf(1, 5), Uint8Array.of(1));
  const { disk } = platform;
  const metaPath = `/raft/snapshots/${id}/meta.json`;
  const meta = await disk.read(metaPath);
  const delay = disk.delay.bind(disk);
  const failure = new Error("input/output error", { cause: { code: "EIO" } });
  disk.delay = (operation, path) =>
    operation === "read" && path === metaPath ? Promise.reject(failure) : delay(operation, path);
  expect((await openOnDisk()).all).toEqual([]);
  expect(await disk.read(`/raft/damaged/${id}.meta.json`)).toEqual(meta);
});

test.each(["meta.json", "state.bin"])(
  "a snapshot whose %s is deleted fails its check",
  async (file) => {
    const store = await openOnDisk();
    const snapshot = await takeSnapshot(store, metaOf(2, 9), state("one"));
    await platform.disk.remove(`/raft/snapshots/${snapshot.id}/${file}`);
    expect(await store.verify(snapshot)).toBe(false);
    expect(store.newest).toBeUndefined();
    expect(await store.verify(snapshot)).toBe(false);
  },
);

test("a snapshot whose state is shorter than its metadata says fails its check", async () => {
  const store = await openOnDisk();
  const snapshot = await takeSnapshot(store, metaOf(2, 9), state("one"));
  await platform.disk.replace(`/raft/snapshots/${snapshot.id}/state.bin`, state("o"));
  expect(await store.verify(snapshot)).toBe(false);
});

test("a snapshot with a negative size is damaged", async () => {
  const { id } = await takeSnapshot(await openOnDisk(), metaOf(2, 9), state("one"));
  const path = `/raft/snapshots/${id}/meta.json`;
  const { sum: _sum, ...meta } = JSON.parse(await textOf(path)) as Record<string, unknown>;
  await platform.disk.replace(path, state(JSON.stringify({ ...meta, Size: -1 })));
  expect((await openOnDisk()).newest).toBeUndefined();
});

test("a store in memory removes only the snapshot that it is asked to", async () => {
  const store = memorySnapshotStore();
  const older = await takeSnapshot(store, metaOf(2, 8));
  const newer = await takeSnapshot(store, metaOf(2, 9));
  await store.remove(older);
  expect(store.newest).toEqual(newer);
  await store.remove(newer);
  expect(store.newest).toBeUndefined();
});

test("an intact snapshot stays in the store if the state machine fails to restore it", async () => {
  const snapshots = await openOnDisk();
  const snapshot = await takeSnapshot(snapshots, metaOf(2, 9), state("one"));
  const stateMachine = { restore: () => Promise.reject(new Error("out of memory")) };
  const restoring = restoreNewestSnapshot({
    snapshots,
    stateMachine,
    scheduler: platform.scheduler,
  });
  await expect(restoring).rejects.toThrow("out of memory");
  expect(snapshots.newest).toEqual(snapshot);
});

test("an old snapshot is deleted together with a temporary file in its directory", async () => {
  const store = await openOnDisk();
  const { id } = await takeSnapshot(store, metaOf(2, 1), state("one"));
  await platform.disk.replace(`/raft/snapshots/${id}/meta.json.1.tmp`, state("{"));
  for (const index of [2, 3, 4]) await takeSnapshot(store, metaOf(2, index), state("one"));
  await platform.clock.run(100);
  expect(await platform.disk.list(`/raft/snapshots/${id}`)).toBeUndefined();
});
