import { expect, test } from "vitest";
import { noLogger, type Clock, type Instant } from "../../platform/index.ts";
import { afterPromises, yieldToEventLoop } from "../../platform/node/event-loop.ts";
import { Scheduler } from "../../platform/scheduler.ts";
import { simPlatform, SimRandom } from "../../platform/sim/index.ts";
import { memorySnapshotStore, type StateMachine, type StoredSnapshot } from "../index.ts";
import { Snapshotter, type SnapshotterOptions } from "./snapshotter.ts";

/**
 * A clock that advances only by `work`. Timers without delay run as soon as the event loop is free.
 */
class BusyClock implements Clock {
  /** Duration of each iteration of the event loop. */
  readonly blockedMs: number[] = [];
  readonly scheduler = new Scheduler({
    now: () => this.#now,
    afterEvents: (run) => void this.after(0, run),
    afterPromises,
  });
  #now = 0;
  #iterationStart = 0;

  now(): Instant {
    return this.#now as Instant;
  }

  wallMs(): number {
    return 0;
  }

  work(durationMs: number): void {
    this.#now += durationMs;
  }

  after(delayMs: number, fire: () => void): Disposable {
    if (delayMs === 0) {
      void yieldToEventLoop().then(() => {
        this.blockedMs.push(this.#now - this.#iterationStart);
        this.#iterationStart = this.#now;
        fire();
      });
    }
    return { [Symbol.dispose]: () => {} };
  }
}

const SLICES = 1000;
const YIELD_INTERVAL_MS = 10;
const SLICE_MS = 0.3;

function machine(clock: BusyClock): StateMachine<void> {
  return {
    apply: () => {},
    reset: () => {},
    *snapshot() {
      for (let at = 0; at < SLICES; at += 1) {
        clock.work(SLICE_MS);
        yield Uint8Array.of(at % 256);
      }
    },
    async restore(slices) {
      for await (const slice of slices) clock.work(SLICE_MS * slice.byteLength);
    },
  };
}

function snapshotterOf(
  clock: BusyClock,
  onTaken: (snapshot: StoredSnapshot) => void,
  options: Partial<SnapshotterOptions> = {},
) {
  const configuration = { servers: [] };
  const snapshots = memorySnapshotStore();
  const snapshotter = new Snapshotter({
    clock,
    scheduler: clock.scheduler,
    random: new SimRandom(1),
    logger: noLogger,
    snapshots,
    stateMachine: machine(clock),
    intervalMs: 1000,
    threshold: 1,
    takesEarly: false,
    applied: () => ({ index: 5, term: 2 }),
    log: { configurationIndex: 1, configurationAt: () => ({ index: 1, configuration }) },
    onTaken,
    ...options,
  });
  return { snapshots, snapshotter };
}

test("taking a snapshot blocks the event loop only for a few milliseconds at a time", async () => {
  const clock = new BusyClock();
  const taken: StoredSnapshot[] = [];
  using snapshotter = snapshotterOf(clock, (snapshot) => taken.push(snapshot)).snapshotter;
  await snapshotter.take();
  expect(taken).toMatchObject([{ index: 5, term: 2, sizeBytes: SLICES }]);
  expect(clock.blockedMs.length).toBeGreaterThan((SLICES * SLICE_MS) / YIELD_INTERVAL_MS / 2);
  expect(Math.max(...clock.blockedMs)).toBeLessThanOrEqual(YIELD_INTERVAL_MS + 2 * SLICE_MS);
});

test("a server that stops aborts its snapshot", async () => {
  const clock = new BusyClock();
  const { snapshots, snapshotter } = snapshotterOf(clock, () => expect.unreachable());
  const taking = snapshotter.take();
  snapshotter[Symbol.dispose]();
  await expect(taking).rejects.toMatchObject({ reason: "shutdown" });
  expect(snapshots.newest).toBeUndefined();
});

test("concurrent calls share one snapshot, and a later one is refused if there is nothing new", async () => {
  using snapshotter = snapshotterOf(new BusyClock(), () => {}).snapshotter;
  const [first, second] = await Promise.all([snapshotter.take(), snapshotter.take()]);
  expect(second).toBe(first);
  await expect(snapshotter.take()).rejects.toMatchObject({ reason: "nothingToSnapshot" });
});

test.each([
  // size of the state in bytes, and the indexes of the first snapshots
  [100, [256, 512, 768]],
  [256 * 512, [256, 768, 1280]],
  [256 * 5000, [256, 1280, 2304]],
])("a state of %i bytes gets early snapshots at %j", async (sizeBytes, expected) => {
  const { clock, scheduler } = simPlatform({ seed: "early", hostname: "n1" });
  const taken: number[] = [];
  let index = 0;
  using _snapshotter = snapshotterOf(new BusyClock(), (snapshot) => taken.push(snapshot.index), {
    clock,
    scheduler,
    stateMachine: { ...machine(new BusyClock()), snapshot: () => [new Uint8Array(sizeBytes)] },
    threshold: 1024,
    takesEarly: true,
    applied: () => ({ index, term: 2 }),
  }).snapshotter;

  for (; index <= 2304; index += 64) await clock.run(3000);
  expect(taken.slice(0, 3)).toEqual(expected);
});
