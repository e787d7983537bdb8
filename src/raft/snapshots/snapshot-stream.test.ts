/** Snapshots that another host sends: what they may use of the disk. */
import { expect, test } from "vitest";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { InstallSnapshotRequest } from "../core/messages.ts";
import { SnapshotGate } from "./snapshot-gate.ts";
import { openSnapshotStore } from "./snapshot-store.ts";
import { SnapshotReceiver } from "./snapshot-stream.ts";

const requestOf = (sizeBytes: number): InstallSnapshotRequest => ({
  kind: "installSnapshot",
  term: 1,
  leader: "a",
  lastIndex: 5,
  lastTerm: 1,
  configuration: { servers: [] },
  configurationIndex: 1,
  sizeBytes,
});

async function start() {
  const { clock, disk, scheduler } = simPlatform({ seed: 1 });
  disk.capacityBytes = 1_000_000;
  const options = { disk, clock, scheduler, logger: noLogger, directory: "/raft" };
  const snapshots = await openSnapshotStore(options);
  const gate = new SnapshotGate(snapshots, { holdUntil: () => {} });
  const real = new SnapshotReceiver({ ...options, snapshots, gate, stateMachine: {} });
  const receiver = {
    store: (request: InstallSnapshotRequest, body: AsyncIterable<Uint8Array>) =>
      real.store(request, body, { isWanted: () => true, install: () => {} }),
  };
  const stored = async () => (await disk.list("/raft/snapshots")) ?? [];
  return { receiver, snapshots, stored };
}

async function* bytes(...parts: readonly (Uint8Array | Promise<Uint8Array>)[]) {
  yield* parts;
}

test("a snapshot that does not fit on the disk is refused before anything is written", async () => {
  const { receiver, stored } = await start();
  const body = bytes(new Uint8Array(1000));
  await expect(receiver.store(requestOf(1_000_001), body)).rejects.toThrow(
    "the snapshot needs 1000001 bytes, and 1000000 are free",
  );
  expect(await stored()).toEqual([]);
});

test("an incomplete snapshot leaves no files", async () => {
  const { receiver, snapshots, stored } = await start();
  const body = bytes(new Uint8Array(1000));
  await expect(receiver.store(requestOf(2000), body)).rejects.toThrow("short read");
  expect(await stored()).toEqual([]);
  expect(snapshots.newest).toBeUndefined();
});

test("snapshots that arrive at the same time share the free space, and are limited", async () => {
  const { receiver, snapshots } = await start();
  let finish: ((bytes: Uint8Array) => void) | undefined;
  const rest = new Promise<Uint8Array>((resolve) => (finish = resolve));
  const first = receiver.store(requestOf(600_000), bytes(rest));
  await expect(receiver.store(requestOf(500_000), bytes())).rejects.toThrow("are free");
  const second = receiver.store(requestOf(1000), bytes(rest.then(() => new Uint8Array(1000))));
  await expect(receiver.store(requestOf(1000), bytes())).rejects.toThrow("other snapshots");
  finish?.(new Uint8Array(600_000));
  await Promise.all([first, second]);
  expect(snapshots.newest?.index).toBe(5);
  await receiver.store(requestOf(1000), bytes(new Uint8Array(1000)));
});
