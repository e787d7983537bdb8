/**
 * Runs each rollout scenario against the real wrapper, and compares the outcome with the design.
 *
 * @module-tag extended
 */
import { describe, expect, test } from "vitest";
import { testSeeds } from "../../harness/seed-tests.ts";
import { SCENARIOS } from "./scenarios.ts";
import { World, type Outcome } from "./world.ts";

type Name = keyof typeof SCENARIOS;

/** The limits of a scenario for one number of instances. An omitted one has the default. */
interface Limits {
  /** The outcomes that are allowed. Default: `done`. */
  readonly ends?: readonly string[];
  /** How long a service of two or more instances may be down, in seconds. Default: 0. */
  readonly downS?: number;
  /** Whether good settings may take out the last two instances together. Default: no. */
  readonly mayGap?: boolean;
  /** How many instances bad settings may reach, and how often each. Default: 0 and 2. */
  readonly reached?: number;
  readonly trialsEach?: number;
  /** The most restarts of one app. Default: any number. */
  readonly restarts?: number;
  /** How many instances may end up unhealthy. Default: 0. */
  readonly unhealthy?: number;
}

const ONCE = { restarts: 1 };
const REJECTED = { ends: ["rejected"], reached: 1 };
/** Settings that fail only after every instance has applied them stay. */
const final = (size: number): Limits => ({
  // The run can end while an app is between a crash and its next start.
  ends: ["done", "blocked"],
  reached: size,
  unhealthy: size,
  trialsEach: Infinity,
  downS: Infinity,
});
/** Settings that fail after their trial reach the instances whose turns began before that. */
const failsSoon = (size: number): Limits => {
  if (size > 2) return { ...REJECTED, reached: 2 };
  // With two instances, the failure races with the last turn.
  return { ...final(size), ends: ["done", "blocked", ...(size === 2 ? REJECTED.ends : [])] };
};
const failsLate = (size: number): Limits => (size > 3 ? { ...REJECTED, reached: 4 } : final(size));
/** Nothing reports an instance's death but the catalog, where it stays until someone acts. */
const lostInstance = (size: number) => [size === 2 ? "blocked>retry>remove" : "blocked>retry"];
const lastOfTwo = (size: number): Limits => ({ ends: size === 2 ? lostInstance(size) : ["done"] });
/** A container without a state file can only try the current settings, again and again. */
const stateless = (size: number, reached: number): Limits => ({
  ends: size > reached ? ["blocked"] : ["blocked", "done"],
  reached,
  unhealthy: reached,
  trialsEach: Infinity,
  downS: size > reached ? 0 : Infinity,
});
/** The instances need `-timeout` to notice that the old password has stopped working. */
const ROTATION = { downS: 40 };
const LATE_ROTATION = { downS: 70 };
const RANDOM_ENDS = ["done", "rejected>retry"];

const LIMITS: Record<Name, Limits | ((size: number) => Limits)> = {
  good: ONCE,
  "good, slow agents": ONCE,
  "good, agent cut off in turn": ONCE,
  "good, servers down": ONCE,
  "good, wrapper killed in turn": { restarts: 3 },
  "good, container killed in turn": { restarts: 2 },
  "good, restart in turn": { restarts: 3 },
  "good, scale-down in turn": (size) => ({
    ends: ["done", ...lostInstance(size)],
    downS: size === 2 ? 12 : 0,
  }),
  "good, scale-up": ONCE,
  "good, peer restarting": { restarts: 2 },
  "good, machine dies in turn": (size) => ({ ends: size === 1 ? ["done"] : lostInstance(size) }),
  "good, switched machine dies": (size) => ({
    ends: ["done", ...lostInstance(size)],
    downS: size === 2 ? 12 : 0,
  }),
  "good, dead machine": lastOfTwo,
  "good, broken instance": lastOfTwo,
  "good, broken instance restarts": lastOfTwo,
  // A restore can erase a claim from the catalog while its instance is out.
  "good, restore in turn": (size) => ({ mayGap: size === 2, downS: size === 2 ? 12 : 0 }),
  "good, two prefixes": ONCE,
  "good, 20 quick changes": { restarts: 5 },
  "good, undo": { restarts: 2 },
  "good, undo, dead machine": { restarts: 2 },
  "good, undo by deleting a key, dead machine": (size) => ({
    ends: size > 2 ? lostInstance(size) : ["done"],
  }),
  "good, database out 3 s": { restarts: 3 },
  "good, database out 40 s": { restarts: 3 },
  "good, database out 30 min": {},
  "no change, database out 30 min": { restarts: 0 },
  "good, power failure": { restarts: 3, downS: 30 },

  "complete, database out 40 s": ONCE,
  "complete, database out, app crashes": { downS: 10 },
  "complete, power failure": { restarts: 2, downS: 30 },
  "complete, servers restored": ONCE,
  "complete, sick during outage": (size) => ({ ...REJECTED, reached: size, trialsEach: 6 }),

  crash: REJECTED,
  sick: REJECTED,
  soon: failsSoon,
  soonCrash: failsSoon,
  soonOom: failsSoon,
  late: failsLate,
  lateCrash: failsLate,
  // After the probation, nothing goes back, but the first failure stops the turns.
  veryLate: (size) => ({
    ends: size > 12 ? ["blocked"] : ["done"],
    reached: Math.min(size, 45),
    unhealthy: Math.min(size, 45),
    downS: size > 12 ? 0 : Infinity,
    restarts: 1,
  }),
  oom: REJECTED,
  lateOom: failsLate,
  oomStop: REJECTED,
  oneMachine: (size) => (size === 1 ? {} : REJECTED),
  "oom, containers": (size) => stateless(size, 1),
  "lateOom, containers": (size) => stateless(size, 4),
  "sick, containers with liveness": (size) => stateless(size, 1),
  "sick, database out 3 s": REJECTED,
  "sick, later database out 45 s": { ...REJECTED, trialsEach: 3 },
  // All instances are failing, so each tries the settings that might be the fix.
  "sick, later database out 30 min": (size) => ({ ...REJECTED, reached: size, trialsEach: 6 }),
  "late, later power and database out": (size) =>
    size > 3 ? { ...failsLate(size), downS: 35, trialsEach: 3 } : final(size),
  "sick, during outage": (size) => ({ ...REJECTED, reached: size, trialsEach: 6 }),
  "sick, rejecter removed": (size) => ({ ...REJECTED, reached: 2, downS: size === 2 ? 90 : 0 }),
  "sick, rolling restart": { ...REJECTED, reached: 2 },
  "sick, new container": { ...REJECTED, reached: 2, unhealthy: 1 },
  "veryLate, undo, dead machine": (size) => ({ reached: size, restarts: 2, downS: 300 }),
  "late, then late2": (size) =>
    size > 3 ? { ...REJECTED, reached: 7, trialsEach: 4, downS: 45 } : final(size),

  "password: database first": { ...LATE_ROTATION, ...ONCE },
  "password: key 5 s first": { ...ROTATION, ...ONCE },
  "password: key 15 min first": ROTATION,
  "password: key first, app crashes": { downS: 10 },
  // The others wait for eight minutes for the instance that has rejected the password.
  "password: key first, rejecter dies": { downS: 490 },
  "password, then sick": { ...REJECTED, ...LATE_ROTATION },
  "password, then sick, dead machine": { ...REJECTED, ...LATE_ROTATION },
  "password, then database out 2 min": LATE_ROTATION,
  // In a large service, the old password ends before all instances have the new one.
  "password, overlap, then sick": (size) =>
    size < 12 ? REJECTED : { ...REJECTED, reached: size, trialsEach: 12, unhealthy: size - 9 },
  "undo, database out 40 s": { restarts: 4 },
  "old rejection, dead machine": {},
  "old rejection, stopped instance": {},
  "liar rejects, is removed": ONCE,
  "liar rejects, stays": { ends: ["rejected>retry>remove"], restarts: 0 },
  "liar holds the turn, is removed": ONCE,

  "one random fault": { downS: 40 },
  "complete, random faults": { downS: Infinity },
  "random faults, good": { ends: RANDOM_ENDS, downS: Infinity },
  "random faults, mixed": { ends: RANDOM_ENDS, downS: Infinity, reached: 99, trialsEach: 99 },
};

function simulate(name: Name, size: number, seed: number): Promise<Outcome> {
  const world = new World(size, seed);
  SCENARIOS[name](world);
  return world.run();
}

function findViolations(outcome: Outcome, size: number, limits: Limits): readonly string[] {
  const { ends = ["done"], downS = 0, reached = 0, trialsEach = 2, unhealthy = 0 } = limits;
  const maxima: Partial<Record<keyof Outcome, number>> = {
    downS: size === 1 ? Infinity : downS,
    gapS: limits.mayGap ? Infinity : 0,
    reachedCount: reached,
    badStartCount: outcome.reachedCount && outcome.reachedCount * trialsEach,
    restartCount: limits.restarts ?? Infinity,
    unhealthyCount: unhealthy,
    revertCount: 0,
  };

  const excesses = Object.entries(maxima)
    .map(([name, max]) => ({ name, max, value: Number(outcome[name as keyof Outcome]) }))
    .filter(({ value, max }) => value > max)
    .map(({ name, value, max }) => `${name} is ${value}, above ${max}`);
  return ends.includes(outcome.end) ? excesses : [`the end is ${outcome.end}`, ...excesses];
}

describe.each([
  { size: 3, seedCount: 1, tags: [] },
  { size: 1, seedCount: 3, tags: ["nightly"] },
  { size: 2, seedCount: 3, tags: ["nightly"] },
  { size: 12, seedCount: 1, tags: ["nightly"] },
  { size: 60, seedCount: 1, tags: ["nightly"] },
])("with $size instances", ({ size, seedCount, tags }) => {
  test.for(Object.keys(SCENARIOS) as Name[])("%s", { tags }, async (name) => {
    const limits = typeof LIMITS[name] === "function" ? LIMITS[name](size) : LIMITS[name];
    for (let seed = 1; seed <= seedCount; seed += 1) {
      const outcome = await simulate(name, size, seed);
      const report = `seed ${seed}\n${outcome.log.slice(0, 6000)}`;
      expect(findViolations(outcome, size, limits), report).toEqual([]);
    }
  });
});

const RANDOM_NAMES = ["random faults, good", "random faults, mixed", "complete, random faults"];

testSeeds(
  "good settings never take out the last healthy instance, and a rollout ends for good or is reported",
  { fixed: 10, random: 1000 },
  async ({ from, count }) => {
    for (let seed = from; seed < from + count; seed += 1) {
      const name = RANDOM_NAMES[seed % RANDOM_NAMES.length] as Name;
      const size = [2, 2, 3, 3, 5][seed % 5] as number;
      const outcome = await simulate(name, size, seed);
      const violations = findViolations(outcome, size, LIMITS[name] as Limits);
      expect(violations, `seed ${seed}\n${outcome.log}`).toEqual([]);
    }
  },
);
