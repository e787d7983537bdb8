import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { simPlatform } from "../platform/sim/index.ts";
import { measureHeap } from "../platform/testkit.ts";
import { decisiveChecks, evaluateAlias, retryDelayMs } from "./alias.ts";
import type { AliasedCheck, AliasedChecks, CheckContext } from "./check-context.ts";
import { show, start } from "./testkit.ts";

/** Parses `id@service status output`. A check of the node has no service. */
function check(text: string): AliasedCheck {
  const [, id = "", serviceId = "", status = "", output = ""] =
    /^(\w+)@(\w*) (\w+) ?(.*)$/.exec(text) ?? [];
  return {
    CheckID: id,
    Name: id.toUpperCase(),
    ServiceID: serviceId,
    Status: status,
    Output: output,
  };
}

const aliased = (checks: readonly string[], services: readonly string[]): AliasedChecks => ({
  checks: checks.map(check),
  hasService: (id) => services.includes(id),
  isReadable: ({ Name }) => Name !== "HIDDEN",
});

describe("evaluateAlias", () => {
  test.each<[string, string[], string]>([
    ["no checks", [], "passing: No checks found."],
    ["checks of another service", ["a@web critical"], "passing: No checks found."],
    ["all passing", ["a@db passing", "b@db passing"], "passing: All checks passing."],
    [
      "a warning first",
      ["a@db warning hm", "b@db passing"],
      'warning: Aliased check "A" failing: hm',
    ],
    [
      "a warning last",
      ["a@db passing", "b@db warning hm"],
      'warning: Aliased check "B" failing: hm',
    ],
    ["two warnings", ["a@db warning x", "b@db warning y"], 'warning: Aliased check "B" failing: y'],
    [
      "critical and warning",
      ["a@db critical x", "b@db warning y"],
      'critical: Aliased check "A" failing: x',
    ],
    [
      "two critical",
      ["a@db critical x", "b@db critical y"],
      'critical: Aliased check "A" failing: x',
    ],
    [
      "a critical check of the node",
      ["a@db passing", "n@ critical x"],
      'critical: Aliased check "N" failing: x',
    ],
    [
      "a check that the alias may not quote",
      ["hidden@db critical x"],
      "critical: Aliased check failing",
    ],
    ["only the alias itself", ["self@db critical x"], "passing: No checks found."],
  ])("%s", (_name, checks, expected) => {
    const target = {
      checkId: "self",
      definition: { AliasService: "db", AliasNode: "" },
      outputMaxLength: 100,
    };
    expect(show(evaluateAlias(aliased(checks, ["db"]), target))).toBe(expected);
  });

  test.each([
    ["", "Service db could not be found on node "],
    ["n1", "Service db could not be found on node n1"],
  ])("is critical if node %j does not have the service", (node, output) => {
    const target = {
      checkId: "self",
      definition: { AliasService: "db", AliasNode: node },
      outputMaxLength: 100,
    };
    expect(show(evaluateAlias(aliased([], ["web"]), target))).toBe(`critical: ${output}`);
  });

  test("ignores the checks of services if the alias has no service", () => {
    const target = {
      checkId: "self",
      definition: { AliasService: "", AliasNode: "n1" },
      outputMaxLength: 100,
    };
    const checks = aliased(["n@ passing", "a@db critical"], []);
    expect(show(evaluateAlias(checks, target))).toBe("passing: All checks passing.");
  });
});

test("a few checks decide the status of all aliases", () => {
  const status = fc.constantFrom("passing", "warning", "critical");
  fc.assert(
    fc.property(fc.array(status, { maxLength: 8 }), (statuses) => {
      const all = aliased(
        statuses.map((name, i) => `c${i}@db ${name} ${i}`),
        ["db"],
      );
      const few = { ...all, checks: decisiveChecks(all.checks) };
      for (const checkId of ["other", ...statuses.map((_, i) => `c${i}`)]) {
        const definition = { AliasService: "db", AliasNode: "" };
        const target = { checkId, definition, outputMaxLength: 100 };
        expect(evaluateAlias(few, target)).toEqual(evaluateAlias(all, target));
      }
    }),
  );
});

/** The agent's checks, with a service `db`. */
function localChecks(checks: readonly string[]) {
  const listeners = new Set<() => void>();
  let current = aliased(checks, ["db"]);
  let reads = 0;
  const changed = (): void => {
    for (const listener of listeners) listener();
  };
  return {
    listeners,
    reads: () => reads,
    set(to: readonly string[], services = ["db"]) {
      current = aliased(to, services);
      changed();
    },
    changed,
    read() {
      reads += 1;
      return current;
    },
    onChange(listener: () => void): Disposable {
      listeners.add(listener);
      return { [Symbol.dispose]: () => void listeners.delete(listener) };
    },
  };
}

describe("an alias of a local service", () => {
  test("reports at the start, after every change, and every minute", async () => {
    const { clock, ...platform } = simPlatform({ seed: 1 });
    const local = localChecks(["a@db passing"]);
    using run = start({ ...platform, clock }, { AliasService: "db" }, { localChecks: local });
    expect(run.reports).toStrictEqual([]);
    await clock.run(0);
    local.set(["a@db critical x"]);
    await clock.run(0);
    local.set([], []);
    await clock.run(59_999);
    expect(run.reports).toStrictEqual([
      "passing: All checks passing.",
      'critical: Aliased check "A" failing: x',
      "critical: Service db could not be found on node ",
    ]);
    await clock.run(1);
    expect(run.reports).toHaveLength(4);
  });

  test("evaluates a burst of changes once", async () => {
    const platform = simPlatform({ seed: 1 });
    const local = localChecks(["a@db passing"]);
    using _run = start(platform, { AliasService: "db" }, { localChecks: local });
    for (let i = 0; i < 100; i += 1) local.changed();
    await platform.clock.run(0);
    expect(local.reads()).toBe(1);
  });

  test("stops changing when two aliases refer to each other", async () => {
    const platform = simPlatform({ seed: 1 });
    const local = localChecks([]);
    const state = new Map<string, AliasedCheck>([
      ["x", check("x@a critical")],
      ["y", check("y@b critical")],
    ]);
    let changes = 0;
    const contextOf = (id: string): Partial<CheckContext> => ({
      checkId: id,
      outputMaxBytes: 512,
      localChecks: {
        ...local,
        read: () => ({ ...aliased([], ["a", "b"]), checks: state.values() }),
      },
      report: ({ status, output }) => {
        const before = state.get(id);
        if (before === undefined || (before.Status === status && before.Output === output)) return;
        changes += 1;
        state.set(id, { ...before, Status: status, Output: output });
        local.changed();
      },
    });
    using _x = start(platform, { AliasService: "b" }, contextOf("x"));
    using _y = start(platform, { AliasService: "a" }, contextOf("y"));
    await platform.clock.run(1_000);
    const changesThen = changes;
    expect(changes).toBeLessThanOrEqual(10);
    await platform.clock.run(600_000);
    expect(changes).toBe(changesThen);
    expect(changes).toBeLessThan(200);
    expect(state.get("x")?.Output.length).toBeLessThanOrEqual(512 + 1024);
  });

  test("removes its listener and timer when disposed", async () => {
    const platform = simPlatform({ seed: 1 });
    const local = localChecks([]);
    const run = start(platform, { AliasService: "db" }, { localChecks: local });
    run[Symbol.dispose]();
    await platform.clock.run(120_000);
    expect(local.listeners.size).toBe(0);
    expect(platform.clock.timerCount).toBe(0);
    expect(run.reports).toStrictEqual([]);
  });
});

describe("an alias of a node", () => {
  type QueryResult = AliasedChecks & { readonly index: number };

  /**
   * Returns the results in turn, then never responds. Records each query as `time node minIndex`.
   */
  function catalog(
    platform: ReturnType<typeof simPlatform>,
    results: readonly (QueryResult | Error)[],
  ) {
    const queries: string[] = [];
    const origin = platform.clock.now();
    return {
      queries,
      query: (node: string, minIndex: number, signal: AbortSignal): Promise<QueryResult> => {
        const result = results[queries.length];
        queries.push(`${platform.clock.now() - origin} ${node} ${minIndex}`);
        if (result instanceof Error) return Promise.reject(result);
        if (result !== undefined) return Promise.resolve(result);
        return new Promise((_resolve, reject) => {
          signal.addEventListener("abort", () => reject(signal.reason as Error));
        });
      },
    };
  }
  const result = (index: number, checks: readonly string[]): QueryResult => ({
    ...aliased(checks, ["db"]),
    index,
  });

  test("queries for changes after the last index", async () => {
    const platform = simPlatform({ seed: 1 });
    const { query, queries } = catalog(platform, [
      result(5, ["n@ passing"]),
      result(9, ["n@ critical x"]),
      result(3, ["n@ passing"]),
    ]);
    const run = start(platform, { AliasNode: "n1" }, { catalogChecks: query });
    await platform.clock.run(60_000);
    expect(run.reports).toStrictEqual([
      "passing: All checks passing.",
      'critical: Aliased check "N" failing: x',
      "passing: All checks passing.",
    ]);
    // The index decreased, for example after a snapshot was restored: start again at 0.
    expect(queries).toStrictEqual(["0 n1 0", "100 n1 5", "200 n1 9", "300 n1 0"]);
    run[Symbol.dispose]();
    await platform.clock.run(60_000);
    expect(queries).toHaveLength(4);
    expect(platform.clock.timerCount).toBe(0);
  });

  test("is critical from the second consecutive failure, and retries with increasing delays", async () => {
    const platform = simPlatform({ seed: 1 });
    const down = new Error("No cluster leader");
    const results = [down, result(1, []), down, down, down, down, down, down];
    const { query, queries } = catalog(platform, results);
    using run = start(platform, { AliasNode: "n1" }, { catalogChecks: query });
    await platform.clock.run(350);
    const text = "critical: Failure checking aliased node or service: No cluster leader";
    expect(run.reports).toStrictEqual(["passing: No checks found.", text]);
    await platform.clock.run(60_000);
    expect(run.reports.slice(1)).toStrictEqual([text, text, text, text, text]);
    const times = queries.map((line) => Number(line.split(" ")[0]));
    expect(times).toStrictEqual([0, 100, 200, 300, 400, 500, 2_500, 6_500, 14_500]);
  });

  test.each([
    [1, 100],
    [3, 100],
    [4, 2_000],
    [5, 4_000],
    [8, 32_000],
    [9, 60_000],
    [2_000, 60_000],
  ])("after %i failures, retries in %i ms", (failures, expected) => {
    expect(retryDelayMs(failures)).toBe(expected);
  });
});

test.each([
  [{ AliasService: "db" }, "an alias of a local service needs localChecks"],
  [{ AliasNode: "n1" }, "an alias of a node needs catalogChecks"],
])("throws for %j without the source of its checks", (fields, message) => {
  expect(() => start(simPlatform({ seed: 1 }), fields)).toThrow(message);
});

test.each(["Name", "Output"])(
  "keeps only the start of a long %s in memory",
  { tags: "ci" },
  (field) => {
    const checks = [{ ...check("a@ critical"), [field]: "x".repeat(500_000) }];
    const definition = { AliasService: "", AliasNode: "n1" };
    const target = { checkId: "alias", definition, outputMaxLength: 5000 };
    const before = measureHeap();
    const results = Array.from({ length: 200 }, () =>
      evaluateAlias({ ...aliased([], []), checks }, target),
    );
    expect(measureHeap() - before).toBeLessThan(10_000_000);
    expect(results[0]?.output).toHaveLength(5000);
  },
);
