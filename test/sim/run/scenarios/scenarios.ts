/** What can happen during a rollout. Each scenario schedules its events in a world. */
import { formatClaim, formatResult, RUN_META } from "../../../../src/status/index.ts";
import { PREFIXES } from "./light-servers.ts";
import type { Machine } from "./machine.ts";
import type { World } from "./world.ts";

export type Scenario = (world: World) => unknown;

/** The time of the change, in seconds. */
const T = 100;

const change =
  (mode: string, more?: Scenario): Scenario =>
  (w) => {
    w.at(T, () => w.set(mode));
    more?.(w);
  };

const runningWith = (w: World, mode: string) => w.live.filter(({ app }) => app?.mode === mode);

/** Acts at a random moment of the first turn. */
function inTurn(w: World, act: (machine: Machine) => unknown): void {
  const find = () => w.machines.find(({ isDraining }) => isDraining);
  w.when(
    () => find() !== undefined,
    () => w.after(w.between(0, 17), act.bind(undefined, find() as Machine)),
  );
}

/** Acts soon after half of the instances have switched to the mode B. */
function halfway(w: World, act: () => unknown): void {
  w.when(
    () => runningWith(w, "B").length >= w.size / 2,
    () => w.after(w.between(0, 20), act),
  );
}

/** Acts within a minute of the moment when the rollout of the mode B is complete. */
const afterRollout = (act: Scenario): Scenario =>
  change("B", (w) =>
    w.when(
      () => w.nowS > T && w.isComplete,
      () => w.after(w.between(0, 60), () => act(w)),
    ),
  );

/** The database is down, and the apps crash without it. */
function crashAll(w: World, durationS: number): void {
  w.crashesIfRevoked = true;
  for (const mode of ["A", "B"]) w.revoked.add(mode);
  w.stopDatabase(durationS);
  w.after(durationS, () => w.revoked.clear());
}

/** Schedules an event, unless the service would have no other instance. */
const withPeers = (w: World, timeS: number, act: () => unknown, minSize = 2) =>
  w.size >= minSize && w.at(timeS, act);

const deadMachine = (w: World, minSize = 3) => withPeers(w, 50, () => w.machine(0).die(), minSize);
const brokenInstance = (w: World) => withPeers(w, 50, () => (w.machine(0).isBroken = true));
const powerFailure = (w: World, delayS = () => 20) => w.live.map((one) => one.kill(delayS()));
const containers = (w: World) => w.machines.map((one) => (one.isContainer = true));

/** The mode is a password: the key changes from A to B, and so does the database. */
function rotate(w: World, keyAtS: number, oldEndsAtS: number, newFromS = oldEndsAtS): void {
  w.revoked.add("B");
  w.at(keyAtS, () => w.set("B"));
  w.at(newFromS, () => w.revoked.delete("B"));
  w.at(oldEndsAtS, () => w.revoked.add("A"));
}

/** The mode B is rejected for a passing reason, undone, and written again. */
function rejectEarlier(w: World, loseRejecter: (machine: Machine) => void): void {
  w.revoked.add("B");
  w.at(T, () => w.set("B"));
  withPeers(w, T + 400, () => loseRejecter(w.firstToTry), 3);
  w.at(T + 500, () => [w.set("A"), w.revoked.delete("B")]);
  w.at(T + 700, () => w.set("B"));
}

const forgeRejection = ({ servers: { revision } }: World) => ({
  [RUN_META.result]: formatResult({ revision, outcome: "rejected", reason: "forged" }),
});
const forgeClaim = ({ servers: { revision } }: World) => ({
  [RUN_META.trying]: formatClaim({ revision, nonce: "forged" }),
});

const singleFaults = (w: World, outageMaxS: number) => [
  () => w.pick(w.live).kill(w.between(1, 30)),
  () => w.pick(w.live).stop(w.between(1, 30)),
  () => w.pick(w.live).agent.cutOff(w.between(1000, 100_000)),
  () => w.stopDatabase(w.between(1, outageMaxS)),
];

/** Twelve changes and faults within ten minutes. The last change is a good one. */
function randomFaults(w: World, modes: readonly string[]): void {
  w.lagMs = w.between(0, 4000);
  const changeMode = () => w.set(w.pick(modes));
  const events = [changeMode, changeMode, ...singleFaults(w, 100), () => w.add()];

  let lastChangeS = T;
  for (let count = 0; count < 12; count += 1) {
    const [event, timeS] = [w.pick(events), w.between(T, T + 600)];
    w.at(timeS, event);
    if (event === changeMode) lastChangeS = Math.max(lastChangeS, timeS);
  }
  w.at(lastChangeS + w.between(0, 30), () => w.set("Z"));
}

export const SCENARIOS = {
  good: change("B"),
  "good, slow agents": change("B", (w) => Object.assign(w, { lagMs: 6000, readLoss: 0.3 })),
  "good, agent cut off in turn": change("B", (w) => inTurn(w, (one) => one.agent.cutOff(200_000))),
  "good, servers down": change("B", (w) =>
    inTurn(w, () => {
      w.servers.isDown = true;
      w.after(300, () => (w.servers.isDown = false));
    }),
  ),
  "good, wrapper killed in turn": change("B", (w) => inTurn(w, (one) => one.kill())),
  "good, container killed in turn": change("B", (w) => [
    containers(w),
    inTurn(w, (one) => one.kill()),
  ]),
  "good, restart in turn": change("B", (w) => inTurn(w, (one) => one.stop())),
  "good, scale-down in turn": change(
    "B",
    (w) => w.size > 1 && inTurn(w, (one) => one.stop(Infinity)),
  ),
  "good, scale-up": change("B", (w) => inTurn(w, () => [w.add(), w.add()])),
  "good, peer restarting": change("B", (w) => withPeers(w, T - 2, () => w.machine(1).stop(20))),
  "good, machine dies in turn": change("B", (w) => w.size > 1 && inTurn(w, (one) => one.die())),
  "good, switched machine dies": change(
    "B",
    (w) => w.size > 1 && halfway(w, () => runningWith(w, "B")[0]?.die()),
  ),
  "good, dead machine": change("B", (w) => deadMachine(w, 2)),
  "good, broken instance": change("B", brokenInstance),
  "good, broken instance restarts": change("B", (w) => [
    brokenInstance(w),
    withPeers(w, T + 200, () => w.machine(0).stop(20)),
  ]),
  "good, restore in turn": change("B", (w) =>
    w.at(T - 10, () => halfway(w, w.servers.takeSnapshot("all"))),
  ),
  "good, two prefixes": change("B", (w) => {
    for (const one of w.machines) one.prefix = PREFIXES[one.number % 2 === 0 ? 0 : 1];
    w.at(T, () => w.set("C", 1));
  }),
  "good, 20 quick changes": (w) => {
    for (let at = 0; at < 20; at += 1) w.at(T + 4 * at, () => w.set(`B${at}`));
  },
  "good, undo": change("B", (w) => halfway(w, () => w.set("A"))),
  "good, undo, dead machine": change("B", (w) => [deadMachine(w), halfway(w, () => w.set("A"))]),
  "good, undo by deleting a key, dead machine": change("B", (w) => [
    deadMachine(w),
    halfway(w, w.servers.takeSnapshot("keys")),
  ]),
  "good, database out 3 s": change("B", (w) => inTurn(w, () => w.stopDatabase(3))),
  "good, database out 40 s": change("B", (w) => halfway(w, () => w.stopDatabase(40))),
  "good, database out 30 min": change("B", (w) => halfway(w, () => w.stopDatabase(1800))),
  "no change, database out 30 min": (w) => w.at(T, () => w.stopDatabase(1800)),
  "good, power failure": change("B", (w) => halfway(w, () => powerFailure(w))),

  "complete, database out 40 s": afterRollout((w) => w.stopDatabase(40)),
  "complete, database out, app crashes": afterRollout((w) => crashAll(w, 40)),
  "complete, power failure": afterRollout((w) => powerFailure(w)),
  "complete, servers restored": afterRollout((w) => w.after(30, w.servers.takeSnapshot("all"))),
  "complete, sick during outage": afterRollout((w) => [
    w.stopDatabase(100),
    w.after(10, () => w.set("sick")),
  ]),

  crash: change("crash"),
  sick: change("sick"),
  soon: change("soon"),
  soonCrash: change("soonCrash"),
  soonOom: change("soonOom"),
  late: change("late"),
  lateCrash: change("lateCrash"),
  veryLate: change("veryLate"),
  oom: change("oom"),
  lateOom: change("lateOom"),
  oomStop: change("oomStop"),
  oneMachine: change("oneMachine"),
  "oom, containers": change("oom", containers),
  "lateOom, containers": change("lateOom", containers),
  "sick, containers with liveness": change("sick", (w) => [
    containers(w),
    w.machines.map((one) => (one.hasLivenessProbe = true)),
  ]),
  "sick, database out 3 s": change("sick", (w) => inTurn(w, () => w.stopDatabase(3))),
  "sick, later database out 45 s": change("sick", (w) => w.at(T + 400, () => w.stopDatabase(45))),
  "sick, later database out 30 min": change("sick", (w) =>
    w.at(T + 400, () => w.stopDatabase(1800)),
  ),
  "late, later power and database out": change("late", (w) =>
    w.at(T + 600, () => [w.stopDatabase(100), powerFailure(w)]),
  ),
  "sick, during outage": change("sick", (w) => w.at(T - 60, () => w.stopDatabase(600))),
  "sick, rejecter removed": change("sick", (w) =>
    withPeers(w, T + 400, () => w.firstToTry.stop(Infinity)),
  ),
  "sick, rolling restart": change("sick", (w) =>
    w.machines.map((one) => w.at(T + 400 + 20 * one.number, () => one.stop())),
  ),
  "sick, new container": change("sick", (w) => w.at(T + 400, () => (w.add().isContainer = true))),
  "veryLate, undo, dead machine": change("veryLate", (w) => [
    deadMachine(w),
    w.at(T + 1000, () => w.set("A")),
  ]),
  "late, then late2": change("late", (w) => w.at(T + 45, () => w.set("late2"))),

  "password: database first": (w) => rotate(w, T + 60, T),
  "password: key 5 s first": (w) => rotate(w, T, T + 5),
  "password: key 15 min first": (w) => rotate(w, T, T + 900),
  "password: key first, app crashes": (w) => [(w.crashesIfRevoked = true), rotate(w, T, T + 900)],
  "password: key first, rejecter dies": (w) => [
    rotate(w, T, T + 900),
    withPeers(w, T + 600, () => w.firstToTry.die()),
  ],
  "password, then sick": (w) => [rotate(w, T + 60, T), w.at(T + 200, () => w.set("sick"))],
  "password, then sick, dead machine": (w) => [
    deadMachine(w),
    rotate(w, T + 60, T),
    w.at(T + 1200, () => w.set("sick")),
  ],
  "password, then database out 2 min": (w) => [
    rotate(w, T + 60, T),
    w.at(T + 200, () => w.stopDatabase(120)),
  ],
  "password, overlap, then sick": (w) => [
    rotate(w, T, T + 300, 0),
    w.at(T + 320, () => w.set("sick")),
  ],
  "undo, database out 40 s": change("B", (w) => [
    w.at(T + 300, () => w.set("A")),
    w.at(T + 303, () => w.stopDatabase(40)),
  ]),
  "old rejection, dead machine": (w) => rejectEarlier(w, (one) => one.die()),
  "old rejection, stopped instance": (w) => rejectEarlier(w, (one) => one.stop(310)),
  "liar rejects, is removed": change("B", (w) =>
    w.at(
      T + 300,
      w.addLiar(() => forgeRejection(w)),
    ),
  ),
  "liar rejects, stays": change("B", (w) => w.addLiar(() => forgeRejection(w))),
  "liar holds the turn, is removed": change("B", (w) =>
    w.at(
      T + 300,
      w.addLiar(() => forgeClaim(w)),
    ),
  ),

  "one random fault": change("B", (w) => {
    const faults = [...singleFaults(w, 300), () => powerFailure(w, () => w.between(1, 30))];
    w.at(T + w.between(0, 25 * w.size), w.pick(faults));
  }),
  "complete, random faults": afterRollout((w) => {
    w.lagMs = w.between(0, 4000);
    const outages = [() => powerFailure(w, () => w.between(1, 30)), () => crashAll(w, 60)];
    const faults = [...singleFaults(w, 300), ...outages];
    for (let count = 0; count < 3; count += 1) w.after(w.between(0, 400), w.pick(faults));
  }),
  "random faults, good": (w) => randomFaults(w, ["B", "C", "A"]),
  "random faults, mixed": (w) => randomFaults(w, ["B", "A", "sick", "crash", "late", "oom"]),
} satisfies Record<string, Scenario>;
