import type { StateChange } from "@rollcall/client";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { formatTimeMs } from "../../browser.ts";
import { dropsOf, healthSteps } from "./health-steps.ts";
import { lanesOf } from "./instance-lanes.ts";

/**
 * The model: the status of each node `n`, instance `n/i` and check `n//c` or `n/i/c`. Only checks
 * have one.
 */
type Catalog = ReadonlyMap<string, string>;
const PATHS = ["a", "b"].flatMap((n) =>
  ["", "/1", "/2", "//x", "//y", "/1/x", "/1/y", "/2/x"].map((rest) => n + rest),
);
const write = fc.tuple(
  fc.constantFrom(...PATHS),
  fc.constantFrom("passing", "warning", "critical", "delete"),
);
const ownerOf = (path: string): string => path.replace(/\/+[^/]*$/, "");

function applied(catalog: Catalog, [path, status]: readonly [string, string]): Catalog {
  if (status === "delete") return new Map([...catalog].filter(([key]) => !key.startsWith(path)));
  const created = [ownerOf(ownerOf(path)), ownerOf(path), path];
  return new Map([
    ...catalog,
    ...created.map((key) => [key, key.split("/")[2] ? status : ""] as const),
  ]);
}

function recordOf(path: string) {
  const [Node = "", ServiceID = "", check] = path.split("/");
  const Kind = check ? "check" : ServiceID ? "service" : "node";
  return {
    Kind,
    Name: path,
    Node,
    ServiceID,
    Service: ServiceID && "web",
    CheckID: check ? path : "",
  };
}

/**
 * Like a server, it leaves out passing checks that come and go, and checks that come with their
 * owner.
 */
function changesOf(before: Catalog, after: Catalog, Index: number): StateChange[] {
  return PATHS.flatMap((path) => {
    const [Before, Status, record] = [before.get(path), after.get(path), recordOf(path)];
    const isQuiet = !before.has(ownerOf(path)) || (Before ?? "passing") === (Status ?? "passing");
    if (Before === Status || (record.Kind === "check" && isQuiet)) return [];
    const Action = Status === undefined ? "deleted" : Before === undefined ? "created" : "changed";
    return [{ ...record, Index, Time: formatTimeMs(Index), Action, Before: Before ?? "" }];
  });
}

const recordsOf = (catalog: Catalog) =>
  [...catalog].map(([path, status]) => ({ ...recordOf(path), status }));
const instancesOf = (catalog: Catalog) =>
  recordsOf(catalog).flatMap(({ Kind, Node, ServiceID }) =>
    Kind === "service" ? [{ node: Node, id: ServiceID }] : [],
  );
const criticalOf = (catalog: Catalog) =>
  recordsOf(catalog).filter(({ status }) => status === "critical");

function countsOf(catalog: Catalog) {
  const [instances, critical] = [instancesOf(catalog), criticalOf(catalog)];
  const healthy = instances.filter(
    ({ node, id }) =>
      !critical.some(({ Node, ServiceID }) => Node === node && ["", id].includes(ServiceID)),
  );
  return { healthy: healthy.length, total: instances.length };
}

test(
  "has the counts of a forward model wherever the history is complete, and none elsewhere",
  { tags: "ci" },
  () => {
    const loss = fc.constantFrom("none", "gap", "gap of keys", "gap without times", "page", "time");
    const writes = fc.array(write, { minLength: 1, maxLength: 60, size: "max" });
    const property = fc.property(writes, loss, fc.nat(), fc.nat(3), (all, lost, place, lag) => {
      const states: Catalog[] = [new Map()];
      for (const one of all) states.push(applied(states.at(-1)!, one));
      // The index of a request is also its time.
      const rows = all
        .flatMap((_, at) => changesOf(states[at]!, states[at + 1]!, at + 1))
        .toReversed();
      const index = Math.max(0, all.length - lag);
      const cut = place % (index + 1);
      const [newer, older] = [
        rows.filter((row) => row.Index > cut),
        rows.filter((row) => row.Index <= cut),
      ];
      const gap = { FromIndex: cut, ToIndex: cut, From: null, To: formatTimeMs(cut), Reason: "" };
      const withGap = [...newer, ...older.filter((row) => row.Index < cut)];
      const page = [...newer, ...older.slice(0, 1)];
      const [damage, knownFrom = Infinity] = (
        {
          none: [{}, 0],
          gap: [{ changes: withGap, gaps: [gap] }, cut],
          "gap of keys": [{ gaps: [{ ...gap, Kinds: ["key"] }] }, 0],
          "gap without times": [
            { changes: withGap, gaps: [{ ...gap, To: null }] },
            newer.at(-1)?.Index,
          ],
          page: [{ changes: page, next: "more" }, page.at(-1)?.Index],
          time: [
            { changes: [...newer, ...older.map((row) => ({ ...row, Time: null }))] },
            older.length > 0 ? newer.at(-1)?.Index : 0,
          ],
        } as const
      )[lost];
      // The checks of nodes are read later than the instances.
      const critical = [
        ...criticalOf(states[index]!).filter((one) => one.ServiceID !== ""),
        ...criticalOf(states.at(-1)!).filter((one) => one.ServiceID === ""),
      ];
      const present = { service: "WEB", index, instances: instancesOf(states[index]!), critical };
      const steps = healthSteps(present, {
        server: "s1",
        sinceMs: 0,
        changes: rows,
        gaps: [],
        next: "",
        ...damage,
      });
      const drawn = states.map((_, atMs) => steps.findLast((step) => step.atMs <= atMs));
      expect(drawn).toMatchObject(
        states.map((_, at) =>
          at < knownFrom ? undefined : countsOf(states[Math.min(at, index)]!),
        ),
      );
    });
    fc.assert(property, { numRuns: 300 });
  },
);

test("gives each instance's lane the statuses of a forward model", () => {
  const property = fc.property(fc.array(write, { maxLength: 30, size: "max" }), (writes) => {
    const states: Catalog[] = [new Map()];
    for (const one of writes) states.push(applied(states.at(-1)!, one));
    const changes = writes.flatMap((_, at) => changesOf(states[at]!, states[at + 1]!, at + 1));
    const checks = recordsOf(states.at(-1)!)
      .filter(({ Kind }) => Kind === "check")
      .map((one) => ({ ...one, Status: one.status }));
    const present = {
      service: "WEB",
      index: writes.length,
      instances: instancesOf(states.at(-1)!),
      checks,
    };
    const lanes = lanesOf(present, changes.toReversed(), 0) ?? [];

    for (const [atMs, state] of states.entries()) {
      const drawn = lanes.flatMap(({ node, id, periods }) =>
        periods
          .filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs)
          .map(({ status }) => `${node}/${id} ${status}`),
      );
      const expected = instancesOf(state).map(({ node, id }) => {
        const own = recordsOf(state).filter(
          ({ Node, ServiceID }) => Node === node && ["", id].includes(ServiceID),
        );
        const worst = ["critical", "warning"].find((status) =>
          own.some((one) => one.status === status),
        );
        return `${node}/${id} ${worst ?? "passing"}`;
      });
      expect(drawn.toSorted()).toEqual(expected.toSorted());
    }
  });
  fc.assert(property);
});

test("joins the losses of one minute into a drop, unless instances recover between them", () => {
  const counts = [
    [0, 6],
    [100, 5],
    [130, 2],
    [140, 3],
    [150, 2],
    [300, 0],
  ] as const;
  const steps = counts.map(([second, healthy]) => ({
    atMs: second * 1000,
    index: second,
    healthy,
    total: 6,
  }));
  const drops = dropsOf(steps).map(
    ({ before, first, last }) => `${first.index}: ${before} to ${last.healthy}`,
  );
  expect(drops).toEqual(["300: 2 to 0", "150: 3 to 2", "100: 6 to 2"]);
});
