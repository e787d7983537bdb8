import { describe, expect, test } from "vitest";
import { settingsOf } from "../../status/index.ts";
import { RolloutMachine } from "./machine.ts";
import type { AppStatus, Input, RunningApp } from "./messages.ts";
import type { Progress } from "./progress.ts";
import type { Peer } from "./rules.ts";

const TIMINGS = { drainMs: 5000, settleMs: 10_000, timeoutMs: 30_000, stopTimeoutMs: 30_000 };
const START_MS = 1_000_000;
const PEER: Peer = {
  name: "peer",
  isHealthy: true,
  isServing: true,
  isNodeFailed: false,
  version: undefined,
  isNewcomer: false,
  trying: undefined,
  result: undefined,
};
const NEWCOMER = { isNewcomer: true, isHealthy: false, isServing: false };
const ON_A = { version: "rA" };
const ENDED: AppStatus = { state: "ended", reason: "it exited", isFinished: false };

/** Settings whose version is their name. */
const settings = (version: string) => ({ ...settingsOf([], `r${version}`), version });
const SAVED: Progress = { good: settings("A"), running: settings("A") };

const running = (more: Partial<RunningApp> = {}): RunningApp => ({
  state: "running",
  health: "passing",
  reason: "503",
  hasPassed: true,
  ageMs: 20_000,
  passingMs: 10_000,
  failingMs: 0,
  ...more,
});
const failing = (failingMs: number, hasPassed = true) =>
  running({ health: "failing", passingMs: 0, failingMs, hasPassed });

/** Steps a machine. Each step returns its effects without the log, as in "launch B". */
function script(saved: Progress) {
  let [now, drawCount] = [START_MS, 0];
  // The draws are small, so that pauses are short, and differ, so that nonces do.
  const machine = new RolloutMachine(saved, TIMINGS, () => (drawCount += 1) / 1e12, now);
  let app: AppStatus = { state: "absent" };

  function step(input: Input): string {
    const effects = machine.step(input, app, now).filter(({ kind }) => kind !== "log");
    if (effects.some(({ kind }) => kind === "launch")) app = { state: "absent" };
    return effects
      .map((one) => ("settings" in one ? `launch ${one.settings.version}` : one.kind))
      .join();
  }
  return {
    machine,
    step,
    tick(afterMs: number, status = app): string {
      [now, app] = [now + afterMs, status];
      return step({ kind: "tick" });
    },
    keys: (version: string, revision = `r${version}`) =>
      step({ kind: "keys", keys: { revision, settings: settings(version), note: "" } }),
    /** Answers a read. The instance's own entry has this claim. */
    catalog: (peers: readonly Partial<Peer>[] = [{}], trying = machine.published.trying) =>
      step({
        kind: "catalog",
        view: { own: { ...PEER, trying }, peers: peers.map((peer) => ({ ...PEER, ...peer })) },
      }),
  };
}

type Script = ReturnType<typeof script>;

/** Returns an instance that is healthy with A, and has seen a peer. */
function healthy(): Script {
  const s = script(SAVED);
  expect([s.keys("A"), s.tick(1000, running()), s.catalog()]).toEqual([
    "launch A",
    "read-catalog",
    "",
  ]);
  return s;
}

function claim(s: Script, afterMs = 1000): void {
  expect([s.tick(afterMs, running()), s.catalog(), s.tick(250)]).toEqual([
    "read-catalog",
    "",
    "read-catalog",
  ]);
}

/** Returns an instance that has begun its turn with B. */
function inTurn(): Script {
  const s = healthy();
  s.keys("B");
  claim(s);
  expect(s.catalog()).toBe("launch B");
  return s;
}

describe("a starting instance", () => {
  test("waits two seconds for the keys, and then runs its saved settings", () => {
    const s = script(SAVED);
    expect([s.tick(0), s.machine.dueAt, s.tick(1999)]).toEqual(["", START_MS + 2000, ""]);
    expect(s.tick(1)).toBe("launch A");
  });

  test("without saved settings waits for the keys, and then always tries them", () => {
    const s = script({});
    expect([s.tick(60_000), s.keys("B")]).toEqual(["", "launch B"]);
    expect([s.tick(60_000, failing(60_000)), s.machine.published.trying?.revision]).toEqual([
      "",
      "rB",
    ]);
    expect([s.keys("C"), s.tick(1000)]).toEqual(["", "launch C"]);
    expect([s.tick(1, ENDED), s.machine.published.trying?.revision]).toEqual(["exit", "rC"]);
  });

  test.each([
    [undefined, "launch B"],
    [{ revision: "rB", outcome: "failed", reason: "" } as const, "launch A"],
  ])("with new keys and a peer's result %j does: %s", (result, expected) => {
    const s = script(SAVED);
    expect([s.keys("B"), s.catalog([{ result }])]).toEqual(["read-catalog", expected]);
  });

  test("runs its saved settings if the catalog is silent", () => {
    const s = script(SAVED);
    expect([s.keys("B"), s.tick(1999), s.tick(1)]).toEqual(["read-catalog", "", "launch A"]);
  });

  test("that was left behind without a state keeps its claim for ten minutes", () => {
    const s = script({});
    s.step({ kind: "left-behind" });
    s.keys("A");
    const claimAt = (ageMs: number) => (s.tick(1, running({ ageMs })), s.machine.published.trying);
    expect([claimAt(20_000), claimAt(599_999), claimAt(600_000)]).toMatchObject([
      {},
      {},
      undefined,
    ]);
  });

  test("counts an interrupted turn as a failure", () => {
    const s = script(inTurn().machine.progress);
    expect([s.keys("B"), s.machine.published.result?.outcome]).toEqual(["launch A", "failed"]);
  });

  test("continues its probation after an orderly stop", () => {
    const first = inTurn();
    first.tick(1, running());
    first.machine.noteOrderlyStop();
    const s = script(first.machine.progress);
    expect([s.keys("B"), s.tick(1, ENDED)]).toEqual(["launch B", "read-catalog"]);
    expect(s.catalog([ON_A])).toBe("launch A");
  });
});

test("other values count as a change, although a rebuilt cluster has the same indexes", () => {
  const s = healthy();
  expect(s.machine.published.result?.outcome).toBe("applied");

  s.keys("B", "rA");
  expect(s.machine.published.result).toBeUndefined();
  claim(s);
  expect(s.catalog()).toBe("launch B");
});

describe("a claim", () => {
  test("waits until the catalog shows its own nonce, for ten seconds", () => {
    const s = healthy();
    s.keys("B");
    claim(s);
    expect(s.catalog([{}], { revision: "rB", nonce: "earlier" })).toBe("");
    expect([s.tick(9749), s.machine.published.trying]).toMatchObject(["read-catalog", {}]);
    expect([s.tick(1), s.machine.published.trying]).toEqual(["", undefined]);
  });

  test.each<[string, (s: Script) => unknown]>([
    ["a rival's claim", (s) => s.catalog([{}, { trying: { revision: "rB", nonce: "x" } }])],
    ["new keys", (s) => s.keys("C")],
    ["a failed probe", (s) => s.tick(1, failing(0))],
  ])("is withdrawn after %s", (_, act) => {
    const s = healthy();
    s.keys("B");
    claim(s);
    expect([act(s), s.machine.published.trying]).toEqual(["", undefined]);
  });

  test("is not made while the keys are changing or unreadable", () => {
    const s = healthy();
    expect([s.keys("B"), s.tick(999)]).toEqual(["", ""]);
    s.step({ kind: "unreadable-keys", reason: "too large" });
    expect([s.tick(5000), s.machine.published.problem?.reason]).toEqual(["", "too large"]);
  });

  test("without a peer waits until the instance has been alone for two minutes", () => {
    const s = healthy();
    s.keys("B");
    const claimAfter = (ms: number) => (s.tick(ms), s.catalog([]), s.machine.published.trying);
    expect([1000, 119_999, 1].map(claimAfter)).toMatchObject([undefined, undefined, {}]);
  });

  test.each<[Partial<Peer>[]]>([[[]], [[NEWCOMER]]])(
    "doesn't wait for a peer that was never healthy: %j",
    (peers) => {
      const s = script(SAVED);
      s.keys("A");
      s.tick(1000, running());
      s.catalog([NEWCOMER]);
      s.keys("B");
      expect([s.tick(1000), s.catalog(peers)]).toEqual(["read-catalog", ""]);
      expect(s.machine.published.trying).toBeDefined();
    },
  );

  test.each([
    ["its own record", PEER.name, true],
    ["a peer that then leaves", "other", false],
  ])("after it has seen %s before it knew its node", (_, name, isAtOnce) => {
    const s = script(SAVED);
    s.keys("A");
    s.tick(1000, running());
    s.step({ kind: "catalog", view: { own: undefined, peers: [{ ...PEER, name }] } });
    s.keys("B");
    expect([s.tick(1000), s.catalog([])]).toEqual(["read-catalog", ""]);
    expect(s.machine.published.trying !== undefined).toBe(isAtOnce);
  });

  test("of a peer is a problem once it has outlasted a turn, also if it is renewed", () => {
    const s = healthy();
    s.keys("B");
    const culpritAfter = (ms: number) => {
      s.tick(ms);
      s.catalog([{ trying: { revision: "rB", nonce: String(ms) } }]);
      return s.machine.published.problem?.peer?.name;
    };
    expect([1000, 84_999, 1].map(culpritAfter)).toEqual([undefined, undefined, "peer"]);
  });
});

test("a peer that blocks a rollout stays a problem while it tries the settings itself", () => {
  const s = healthy();
  s.keys("B");
  const sick = { isHealthy: false, isServing: false };
  const culpritAfter = (ms: number, peer: Partial<Peer>) => {
    s.tick(ms);
    s.catalog([peer]);
    return s.machine.published.problem?.peer?.name;
  };
  expect([culpritAfter(1000, sick), culpritAfter(30_000, sick)]).toEqual([undefined, "peer"]);
  expect(culpritAfter(1000, { ...sick, trying: { revision: "rB", nonce: "x" } })).toBe("peer");
  expect(culpritAfter(1000, {})).toBeUndefined();
});

describe("a trial", () => {
  test.each<[string, AppStatus, string]>([
    ["an exit", ENDED, "launch A"],
    ["a slow start", failing(29_999, false), ""],
    ["no health within the timeout", failing(30_000, false), "launch A"],
    ["a short relapse", failing(2999), ""],
    ["a relapse of three seconds", failing(3000), "launch A"],
    ["a silent agent", running({ health: "unknown", ageMs: 1e7 }), ""],
  ])("after %s", (_, app, expected) => {
    expect(inTurn().tick(1, app)).toBe(expected);
  });

  test("ends with the settle time, and its probation after ten minutes", () => {
    const s = inTurn();
    s.tick(1, running({ passingMs: 9999 }));
    expect(s.machine.published).toMatchObject({ trying: {}, result: undefined });
    s.tick(1, running());
    expect(s.machine.published).toMatchObject({
      trying: undefined,
      result: { outcome: "applied" },
    });

    s.tick(1, running({ ageMs: 599_999 }));
    expect(s.machine.isOnTrial).toBe(true);
    s.tick(1, running({ ageMs: 600_000 }));
    expect([s.machine.isOnTrial, s.tick(1, ENDED)]).toEqual([false, "exit"]);
  });

  test("is repeated once after a minute, and then rejected", () => {
    const s = inTurn();
    s.tick(1, ENDED);
    expect([s.machine.isOnTrial, s.tick(59_999, running())]).toEqual([true, ""]);
    expect(s.machine.isOnTrial).toBe(false);

    claim(s, 2);
    expect([s.catalog(), s.tick(1, ENDED)]).toEqual(["launch B", "launch A"]);
    expect([s.tick(1e7, running()), s.machine.published.problem?.kind]).toEqual(["", "rejected"]);
  });

  test("goes back to settings that were on probation, and from there to the good ones", () => {
    const s = inTurn();
    s.tick(1, running());
    s.keys("C");
    claim(s);
    expect([s.catalog(), s.tick(1, ENDED)]).toEqual(["launch C", "launch B"]);
    expect([s.tick(1, ENDED), s.catalog([ON_A])]).toEqual(["read-catalog", "launch A"]);
  });

  test("of a failing instance needs no turn, and its failure is no evidence", () => {
    const s = healthy();
    s.keys("B");
    expect([s.tick(1000, failing(29_999)), s.tick(1, failing(30_000))]).toEqual([
      "",
      "read-catalog",
    ]);
    expect([s.catalog(), s.tick(1, ENDED)]).toEqual(["launch B", "launch A"]);
    expect(s.machine.published).toEqual(ON_A);
  });
});

describe("a peer's result or claim", () => {
  const FAILED = { result: { revision: "rB", outcome: "failed", reason: "why" } } as const;

  test("keeps a failing instance from a trial for eight minutes", () => {
    const s = healthy();
    s.keys("B");
    s.tick(1000, failing(0));
    expect([s.tick(479_999, failing(479_999)), s.catalog([FAILED])]).toEqual(["read-catalog", ""]);
    expect(s.tick(2)).toBe("launch B");
  });

  test("keeps an instance from a trial that was failing long ago, before an orderly stop", () => {
    const { machine } = script({ ...SAVED, failingSince: 0 });
    machine.noteOrderlyStop();
    const s = script(machine.progress);
    expect([s.keys("B"), s.catalog([FAILED])]).toEqual(["read-catalog", "launch A"]);
  });

  test("decides whether a crashed app gets the new settings, or ends the wrapper", () => {
    const outcomes = [{}, FAILED].map((peer) => {
      const s = healthy();
      s.keys("B");
      return [s.tick(1000, ENDED), s.catalog([peer])];
    });
    expect(outcomes).toEqual([
      ["read-catalog", "launch B"],
      ["read-catalog", "exit"],
    ]);
  });

  test("of a failure is passed on by a healthy instance, unless that has failed too", () => {
    const waiting = healthy();
    waiting.keys("B");
    waiting.tick(1000);
    waiting.catalog([FAILED]);
    const problem = { kind: "failed", peer: { ...PEER, ...FAILED }, reason: "why", patienceMs: 0 };
    expect(waiting.machine.published).toEqual({ ...ON_A, problem });

    const second = inTurn();
    second.tick(1, ENDED);
    second.tick(60_001, running());
    second.catalog([FAILED]);
    expect(second.machine.published.trying).toBeDefined();
  });

  test("for another revision counts for two minutes after the keys have changed", () => {
    const s = healthy();
    s.keys("B");
    const peers = [{}, { trying: { revision: "rA", nonce: "x" } }];
    const claimAfter = (ms: number) => (s.tick(ms), s.catalog(peers), s.machine.published.trying);
    expect([119_999, 1].map(claimAfter)).toMatchObject([undefined, {}]);
  });
});

test("a new revision with the same settings is applied without a restart, once they have settled", () => {
  const s = healthy();
  s.tick(1, running({ passingMs: 9999 }));
  expect([s.keys("A", "r2"), s.machine.published.result]).toEqual(["", undefined]);
  expect([s.tick(1, running()), s.machine.published.result?.revision]).toEqual(["", "r2"]);
});

test("a first trial drops its claim when it passes", () => {
  const s = script({});
  s.keys("A");
  s.tick(1, running());
  expect(s.machine.published.trying).toBeUndefined();
});

test("a stop in a trial that hasn't passed still counts at the next start", () => {
  const { machine } = inTurn();
  machine.noteOrderlyStop();
  expect(script(machine.progress).machine.published.result?.outcome).toBe("failed");
});

test("an instance without peers looks for one every five seconds", () => {
  const s = script(SAVED);
  s.keys("A");
  expect([s.tick(1, running()), s.catalog([])]).toEqual(["read-catalog", ""]);
  expect([s.tick(4999), s.tick(1)]).toEqual(["", "read-catalog"]);
});

describe("during probation", () => {
  function onProbation(): Script {
    const s = inTurn();
    s.tick(1, running());
    return s;
  }

  describe.each<[string, Partial<Peer>, boolean]>([
    ["is healthy with the earlier settings", ON_A, true],
    ["is healthy with them under 3.0.0", { version: "A" }, true],
    ["is failing with them", { ...ON_A, isHealthy: false }, false],
    ["is healthy with the new ones", { version: "rB" }, false],
    ["has no settings", {}, false],
  ])("with a peer that %s", (_, peer, goesBack) => {
    const [outcome, result] = goesBack
      ? ["goes back", "failed"]
      : ["keeps its settings", "applied"];

    test.each<[string, AppStatus, string]>([
      ["fails", failing(30_000), ""],
      ["crashes", ENDED, "exit"],
    ])(`an app that %s ${outcome}`, (_name, app, otherwise) => {
      const s = onProbation();
      expect(s.tick(30_000, app)).toBe("read-catalog");
      expect(s.catalog([peer])).toBe(goesBack ? "launch A" : otherwise);
      expect(s.machine.published.result?.outcome).toBe(result);
    });

    test(`a wrapper that was killed ${outcome}`, () => {
      const s = script(onProbation().machine.progress);
      expect(s.keys("B")).toBe("read-catalog");
      expect(s.catalog([peer])).toBe(goesBack ? "launch A" : "launch B");
    });
  });

  test("a wrapper that was killed keeps its settings if the catalog is silent", () => {
    const s = script(onProbation().machine.progress);
    expect([s.tick(0), s.tick(1999), s.tick(1)]).toEqual(["read-catalog", "", "launch B"]);
  });

  test("a healthy exit with 0 is no failure, and completes the probation", () => {
    const s = onProbation();
    expect(s.tick(1, { ...ENDED, isFinished: true })).toBe("exit");
    expect(s.machine.progress).toMatchObject({ good: settings("B"), trial: undefined });
  });
});

test("a healthy app causes no write of the state file unless something has changed", () => {
  const s = healthy();
  const before = s.machine.progress;
  s.tick(1000, running({ ageMs: 600_000 }));
  expect(s.machine.progress).toBe(before);
});
