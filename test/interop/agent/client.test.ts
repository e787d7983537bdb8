/**
 * @rollcall/client with a Rollcall agent and with a Consul agent.
 *
 * @module-tag ci
 */
import { beforeAll, describe, expect, test } from "vitest";
import { ApiError, Client, LockLostError, NoAnswerError, type Watch } from "@rollcall/client";
import { systemRuntime } from "../../../client/src/runtime.ts";
import { eventually, nextAddress, startDevAgent, tagsOf } from "../harness/index.ts";

async function next<T>(watch: Watch<T>): Promise<T> {
  const { value, done } = await watch.next();
  if (done === true) throw new Error("the watch has ended");
  return value;
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(`with ${implementation}`, { tags: tagsOf(implementation) }, () => {
    const host = nextAddress();
    const client = new Client({ address: `http://${host}:8500` });
    beforeAll(async () => {
      const agent = await startDevAgent({ implementation, address: host });
      const read = () => client.health.state("passing");
      await eventually("the agent is in the catalog", read, ({ length }) => length > 0);
      return () => agent[Symbol.asyncDispose]();
    });

    test("registers, finds, watches and resolves services", async () => {
      await using watch = client.health.watch("web", { passing: true });
      expect(watch.staleMs).toBe(Infinity);
      expect(await next(watch)).toEqual([]);

      const Check = { CheckID: "web-1-up", Name: "up", TTL: "1h", Status: "passing" };
      const beganMs = systemRuntime.nowMs();
      await client.agent.register({ ID: "web-1", Name: "web", Port: 8080, Tags: ["v1"], Check });
      const [instance] = await next(watch);
      expect(instance?.Service).toMatchObject({ ID: "web-1", Port: 8080, Tags: ["v1"] });
      expect(watch.staleMs).toBeLessThanOrEqual(systemRuntime.nowMs() - beganMs);
      expect(await client.resolve("web")).toMatchObject({ host, port: 8080 });
      expect(await client.resolve("web", { tag: "v2" })).toBeUndefined();
      expect(await client.catalog.services()).toEqual({ consul: [], web: ["v1"] });
      expect((await client.catalog.service("web"))[0]).toMatchObject({ ServicePort: 8080 });
      expect((await client.agent.service("web-1"))?.Service).toBe("web");
      expect(await client.agent.service("web-2")).toBeUndefined();
      expect(await client.agent.serviceHealth("web")).toMatchObject([
        { AggregatedStatus: "passing" },
      ]);

      await client.agent.updateCheck("web-1-up", "critical", "out of paper");
      expect(await next(watch)).toEqual([]);
      expect((await client.health.checks("web"))[0]).toMatchObject({ Output: "out of paper" });
      expect(await client.agent.serviceHealth("web")).toMatchObject([
        { AggregatedStatus: "critical" },
      ]);
      expect(await client.resolve("web")).toBeUndefined();

      await client.agent.deregister("web-1");
      expect(await client.health.service("web")).toEqual([]);
    });

    test("registers nodes without an agent", async () => {
      const Service = { Service: "search", Port: 80 };
      await client.catalog.register({ Node: "google", Address: "8.8.8.8", Service });
      expect(await client.resolve("search")).toMatchObject({ host: "8.8.8.8", port: 80 });
      expect((await client.catalog.nodes()).map(({ Node }) => Node)).toContain("google");
      expect((await client.catalog.node("google"))?.Services).toMatchObject([
        { Service: "search" },
      ]);
      expect(await client.catalog.node("nobody")).toBeUndefined();
      await client.catalog.deregister({ Node: "google" });
      expect(await client.catalog.datacenters()).toEqual(["dc1"]);
    });

    test("enables and disables maintenance mode", async () => {
      await client.agent.beginMaintenance("new disk");
      expect((await client.agent.checks())["_node_maintenance"]).toMatchObject({
        Notes: "new disk",
      });
      await client.agent.endMaintenance();
      expect(await client.agent.checks()).toEqual({});
    });

    test("reads and writes text and bytes in the KV store", async () => {
      await client.kv.put("app/color", "grün");
      const entry = await client.kv.get("app/color");
      expect(entry?.text()).toBe("grün");
      expect(await client.kv.cas("app/color", "blue", entry)).toBe(true);
      expect(await client.kv.cas("app/color", "red", entry)).toBe(false);
      expect(await client.kv.cas("app/color", "red", undefined)).toBe(false);
      const bytes = Uint8Array.from({ length: 256 }, (_, at) => at);
      await client.kv.put("app/a b/%?#", bytes, { flags: 42 });
      expect(await client.kv.list("app/")).toMatchObject([
        { Key: "app/a b/%?#", Value: bytes, Flags: 42 },
        { Key: "app/color" },
      ]);
      expect(await client.kv.keys("app/", { separator: "/" })).toEqual(["app/a b/", "app/color"]);
      await client.kv.delete("app/color");
      expect(await client.kv.get("app/color")).toBeUndefined();
      await client.kv.deleteTree("app/");
      expect(await client.kv.keys("")).toEqual([]);
      await expect(client.kv.put("a/../b", "")).rejects.toThrow(
        'not allowed in a URL path: "a/../b"',
      );
    });

    test("watches a key before it exists and after it is deleted", async () => {
      await using watch = client.kv.watch("seen");
      expect(await next(watch)).toBeUndefined();
      for (const text of ["one", "two"]) {
        await client.kv.put("seen", text);
        expect((await next(watch))?.text()).toBe(text);
      }
      await client.kv.delete("seen");
      expect(await next(watch)).toBeUndefined();
    });

    test("a watch ends after return(), and throws the abort reason", async () => {
      const controller = new AbortController();
      const aborted = client.kv.watch("quiet", { signal: controller.signal });
      await next(aborted);
      const waiting = next(aborted);
      controller.abort(new Error("enough"));
      await expect(waiting).rejects.toThrow("enough");

      const returned = client.kv.watch("quiet");
      await next(returned);
      const last = returned.next();
      await returned.return();
      expect(await last).toEqual({ done: true, value: undefined });
    });

    test("applies or rejects a transaction as a whole", async () => {
      const done = await client.txn([
        { KV: { Verb: "set", Key: "t/../a", Value: "ä" } },
        { KV: { Verb: "get", Key: "t/../a" } },
      ]);
      expect(done.kind === "done" && done.results[1]?.KV?.text()).toBe("ä");
      const rejected = await client.txn([
        { KV: { Verb: "delete-tree", Key: "t" } },
        { KV: { Verb: "get", Key: "t/none" } },
      ]);
      expect(rejected).toMatchObject({ kind: "refused", errors: [{ OpIndex: 1 }] });
      expect(await client.txn([{ KV: { Verb: "delete-tree", Key: "t" } }])).toMatchObject({
        kind: "done",
      });
    });

    test("calls the session, query, event, coordinate, operator, status and agent endpoints", async () => {
      const id = await client.session.create({ Name: "s", TTL: "3600s" });
      await client.session.renew(id);
      expect(await client.session.info(id)).toMatchObject({ Name: "s", TTL: "3600s" });
      expect(await client.session.list()).toHaveLength(1);
      await client.session.destroy(id);
      expect(await client.session.info(id)).toBeUndefined();

      const query = await client.query.create({ Name: "q", Service: { Service: "consul" } });
      expect((await client.query.execute("q"))?.Nodes).toHaveLength(1);
      expect((await client.query.get(query))?.Name).toBe("q");
      await client.query.delete(query);
      expect(await client.query.execute("q")).toBeUndefined();
      expect(await client.query.list()).toEqual([]);

      await client.event.fire("deploy", "v2");
      await eventually(
        "the agent lists the event",
        () => client.event.list({ name: "deploy" }),
        ([event]) => event?.Payload === btoa("v2"),
      );

      expect(await client.coordinate.datacenters()).toMatchObject([{ Datacenter: "dc1" }]);
      expect(await client.coordinate.node("nobody")).toEqual([]);
      expect(await client.operator.raftServers()).toMatchObject([{ Leader: true }]);
      expect(await client.operator.autopilot()).toMatchObject({ CleanupDeadServers: true });
      expect(await client.status.leader()).toBe(`${host}:8300`);
      expect(await client.status.peers()).toEqual([`${host}:8300`]);
      expect(await client.agent.members()).toMatchObject([{ Addr: host }]);
      expect(await client.agent.members("wan")).toMatchObject([{ Addr: host }]);
      expect(await client.agent.self()).toHaveProperty("Config.Datacenter", "dc1");
      // Consul returns the metrics of the last complete 10-second interval, which can be empty just
      // after the start.
      await eventually(
        "the agent returns gauges",
        () => client.agent.metrics(),
        ({ Gauges }) => (Gauges?.length ?? 0) > 0,
      );
    });

    test("monitor yields log lines", async () => {
      const lines = client.agent.monitor({ loglevel: "debug" });
      let first: string | undefined;
      void lines.next().then(({ value }) => (first = value ?? undefined));
      // Each request logs a line. Lines logged before the monitor is connected are not sent.
      await eventually(
        "a log line arrives",
        () => client.kv.get("noise"),
        () => first !== undefined,
      );
      expect(first).toMatch(/\[(DEBUG|INFO)\]/);
      await lines.return();
    });

    test("errors contain the status and text of the response", async () => {
      const rejected = client.session.create({ TTL: "1s" });
      await expect(rejected).rejects.toThrow(ApiError);
      await expect(rejected).rejects.toMatchObject({
        status: 500,
        message: expect.stringMatching(
          /^Invalid Session TTL '1000000000', must be between/,
        ) as string,
        endpoint: "PUT /v1/session/create",
      });
      const watch = client.health.watch("web", { filter: "((" });
      await expect(watch.next()).rejects.toThrow("Failed to create boolean expression evaluator");
      await expect(client.kv.get("a", { dc: "dc9" })).rejects.toThrow("No path to datacenter");
    });

    test("a lock has one holder, and reports its loss", async () => {
      const first = await client.lock("lock", { value: "one", ttl: "10m" });
      const second = client.lock("lock", { value: "two", ttl: "10m" });
      expect((await client.kv.get("lock"))?.text()).toBe("one");
      await first.release();
      expect(first.signal.aborted).toBe(true);
      const lock = await second;
      expect(lock.signal.aborted).toBe(false);
      expect(lock.fence.number).toBeGreaterThan(first.fence.number);
      expect(await client.kv.get("lock")).toMatchObject({ Session: lock.fence.session });
      await client.session.destroy(lock.fence.session);
      await eventually("the lock's signal is aborted", async () => lock.signal.aborted, Boolean);
      expect(lock.signal.reason).toBeInstanceOf(LockLostError);
      await lock.release();
    });

    test("aborting the wait for a lock destroys its session", async () => {
      // Neither session expires during the test.
      await using _holder = await client.lock("busy", { ttl: "1h" });
      const controller = new AbortController();
      const abortSoonAfterAcquire: typeof systemRuntime.fetch = (url, init) => {
        if (url.includes("acquire=")) setTimeout(() => controller.abort(new Error("enough")), 100);
        return fetch(url, init);
      };
      const runtime = { ...systemRuntime, fetch: abortSoonAfterAcquire };
      const waiter = new Client({ address: `http://${host}:8500`, runtime });
      await expect(waiter.lock("busy", { ttl: "1h", signal: controller.signal })).rejects.toThrow(
        "enough",
      );
      await eventually(
        "only the holder's session is left",
        () => client.session.list(),
        ({ length }) => length === 1,
      );
    });

    test("election yields each leader's terms in turn", async () => {
      const terms: string[] = [];
      const worker = async (name: string): Promise<void> => {
        for await (const term of client.election("leader", { value: name })) {
          terms.push(name);
          expect((await client.kv.get("leader"))?.text()).toBe(name);
          expect(term.signal.aborted).toBe(false);
          if (terms.filter((one) => one === name).length === 2) break;
        }
      };
      await Promise.all([worker("a"), worker("b")]);
      expect(terms.toSorted()).toEqual(["a", "a", "b", "b"]);
    });

    test("register sends heartbeats, reports failures, and restores a lost registration", async () => {
      let failure = "";
      const check = (): void => {
        if (failure !== "") throw new Error(failure);
      };
      const registration = await client.register({ Name: "kept", Port: 1 }, { ttl: "3s", check });
      // On a busy machine, the TTL can expire between two heartbeats.
      const waitUntilPassing = () =>
        expect.poll(() => client.resolve("kept")).toMatchObject({ port: 1 });
      await waitUntilPassing();
      failure = "database is gone";
      await expect
        .poll(() => client.health.checks("kept"))
        .toMatchObject([{ CheckID: "kept-1:heartbeat", Status: "critical", Output: failure }]);
      failure = "";
      await waitUntilPassing();
      // An agent that restarts without its data directory loses the registration in the same way.
      await client.agent.deregister("kept-1");
      await expect.poll(() => client.agent.service("kept-1")).toBeDefined();
      await waitUntilPassing();
      await registration.deregister();
      expect(await client.health.service("kept")).toEqual([]);
    });

    test("saves and restores a snapshot", async () => {
      await client.kv.put("kept", "before");
      const archive = new Uint8Array(
        await new Response(await client.snapshot.save()).arrayBuffer(),
      );
      await client.kv.put("kept", "after");
      await client.snapshot.restore(archive);
      expect((await client.kv.get("kept"))?.text()).toBe("before");
    });
  });
}

test("reports an unreachable agent", async () => {
  const address = `${nextAddress()}:8500`;
  const client = new Client({ address, attempts: 2 });
  const rejected = client.kv.put("a", "b");
  await expect(rejected).rejects.toThrow(NoAnswerError);
  await expect(rejected).rejects.toMatchObject({
    reason: "unreachable",
    message: `no answer from http://${address}: connect ECONNREFUSED ${address}`,
  });
});
