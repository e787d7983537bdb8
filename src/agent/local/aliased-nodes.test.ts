import { expect, test } from "vitest";
import { ZERO_CHECK, type HealthCheck } from "../../model/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { measureHeap } from "../../platform/testkit.ts";
import type { Delegate } from "../../rpc/index.ts";
import { AliasedNodes } from "./aliased-nodes.ts";

const check = (CheckID: string, ServiceID: string, Status: string): HealthCheck => ({
  ...ZERO_CHECK,
  CheckID,
  ServiceID,
  Status,
});

/** A catalog with a node that has the service `idle` without checks. */
function catalog(HealthChecks: readonly HealthCheck[]) {
  const calls: string[] = [];
  const signals: (AbortSignal | undefined)[] = [];
  const call = async (method: string, args: { readonly Token: string }, options?: object) => {
    calls.push(`${method} ${args.Token}`);
    signals.push((options as { readonly signal?: AbortSignal }).signal);
    const Services = { idle: {}, web: {} };
    const value =
      method === "Health.NodeChecks" ? { HealthChecks } : { NodeServices: { Services } };
    return Promise.resolve({ value, meta: { Index: 7 } });
  };
  return { nodes: new AliasedNodes({ call } as unknown as Delegate), calls, signals };
}

test("thousands of aliases share a query, and see only the checks that decide", async () => {
  const own = Array.from({ length: 5000 }, (_, i) => check(`c${i}`, "web", "passing"));
  const { nodes, calls } = catalog([check("n", "", "warning"), ...own]);
  const { signal } = new AbortController();
  const read = (serviceId: string, token = "a") =>
    nodes.read({ node: "n1", token, serviceId }, 3, signal);
  const found = await Promise.all(Array.from({ length: 1000 }, () => read("web")));
  expect(new Set(found.map(({ checks }) => checks)).size).toBe(1);
  expect([...(found[0]?.checks ?? [])].map(({ CheckID }) => CheckID)).toEqual(["n", "c0", "c1"]);
  expect(found[0]?.index).toBe(7);
  expect(calls).toEqual(["Health.NodeChecks a"]);
  await read("web", "b");
  expect(calls).toEqual(["Health.NodeChecks a", "Health.NodeChecks b"]);
});

test("looks up only services without checks", async () => {
  const { nodes, calls } = catalog([check("c", "web", "passing")]);
  const { signal } = new AbortController();
  const hasService = async (serviceId: string) =>
    (await nodes.read({ node: "n1", token: "", serviceId }, 0, signal)).hasService(serviceId);
  expect(await Promise.all([hasService("web"), hasService("")])).toEqual([true, true]);
  expect(calls).toHaveLength(1);
  expect(await Promise.all([hasService("idle"), hasService("other")])).toEqual([true, false]);
  expect(calls.slice(1)).toEqual([
    "Health.NodeChecks ",
    "Catalog.NodeServices ",
    "Health.NodeChecks ",
  ]);
});

test("a shared query ends with the last alias that waits for it", () => {
  const { nodes, signals } = catalog([]);
  const aliases = [new AbortController(), new AbortController()];
  for (const { signal } of aliases) {
    nodes.read({ node: "n1", token: "", serviceId: "" }, 0, signal).catch(() => {});
  }
  aliases[0]?.abort();
  expect(signals.map((signal) => signal?.aborted)).toEqual([false]);
  aliases[1]?.abort();
  expect(signals.map((signal) => signal?.aborted)).toEqual([true]);
});

test("keeps no checks in memory while it looks up a service", { tags: "ci" }, async () => {
  let answerLookup: ((answer: object) => void) | undefined;
  const call = (method: string): Promise<object> => {
    if (method !== "Health.NodeChecks") return new Promise((resolve) => (answerLookup = resolve));
    const ofNode = { ...check("n", "", "critical"), ServiceTags: "x".repeat(3_000_000).split("") };
    return Promise.resolve({ value: { HealthChecks: [ofNode] }, meta: { Index: 7 } });
  };
  const nodes = new AliasedNodes({ call } as Delegate);
  const { signal } = new AbortController();
  const before = measureHeap();
  const result = nodes.read({ node: "n1", token: "", serviceId: "idle" }, 0, signal);
  await simPlatform({ seed: 1 }).clock.run(1);
  expect(answerLookup).toBeDefined();
  expect(measureHeap() - before).toBeLessThan(10_000_000);
  answerLookup?.({ value: { NodeServices: null } });
  expect(await result).toMatchObject({ index: 7, checks: [{ CheckID: "n" }] });
});
