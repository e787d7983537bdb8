/**
 * The resolver of @rollcall/client and what builds on it, and live configurations, with Rollcall
 * and with Consul.
 *
 * @module-tag extended
 */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { propagation, context, ROOT_CONTEXT, SpanStatusCode, trace } from "@opentelemetry/api";
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-base";
import { Client, InvalidConfigError, NoInstanceError, type Runtime } from "@rollcall/client";
import { beforeAll, describe, expect, expectTypeOf, onTestFinished, test } from "vitest";
import { z } from "zod";
import { systemRuntime } from "../../../client/src/runtime.ts";
import {
  eventually,
  IS_FULL_SIZE,
  nextAddress,
  startCluster,
  startDevAgent,
  tagsOf,
  type Cluster,
} from "../harness/index.ts";

const CALLS = IS_FULL_SIZE ? 10_000 : 2000;
/**
 * The address of all service instances. No port is used twice, so that nothing else responds for a
 * killed instance.
 */
const INSTANCES = nextAddress();
let lastPort = 9000;

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  describe(`with ${implementation}`, { tags: tagsOf(implementation) }, () => {
    const address = nextAddress();
    const client = new Client(`${address}:8500`);
    let cluster: Cluster;
    beforeAll(async () => {
      cluster = await startCluster({ servers: [{ implementation, address }] });
      const read = () => client.health.state("passing");
      await eventually("the server is in the catalog", read, ({ length }) => length > 0);
      return () => cluster[Symbol.asyncDispose]();
    });
    const startAgent = async (): Promise<void> => {
      cluster.agent("s1").start();
      await cluster.waitForLeader();
    };

    async function register(Name: string, Port: number, Passing = 1): Promise<string> {
      const ID = `${Name}-${Port}`;
      const Weights = { Passing, Warning: 0 };
      await client.agent.register({ ID, Name, Address: INSTANCES, Port, Weights });
      return ID;
    }

    async function startInstance(name: string, handle?: RequestListener) {
      const server = createServer(handle ?? ((_, response) => response.end(String(port))));
      const port = (lastPort += 1);
      await once(server.listen(port, INSTANCES), "listening");
      const kill = (): void => server.close().closeAllConnections();
      return { id: await register(name, port), port, kill, [Symbol.dispose]: kill };
    }

    test("thousands of calls by name succeed while instances and the agent are killed", async () => {
      let answered = 0;
      const runtime: Runtime = {
        ...systemRuntime,
        fetch: async (url, init) => {
          const response = await fetch(url, init);
          if (url.includes(":8500/")) answered += 1;
          return response;
        },
      };
      await using byName = new Client({ address: `${address}:8500`, runtime }).serviceFetch();
      const instances = [await startInstance("prices"), await startInstance("prices")];
      const used = new Set<number>();
      const call = async (): Promise<void> => {
        const response = await byName("http://prices/item?a=1", { method: "PUT", body: "x" });
        used.add(Number(await response.text()));
      };
      const replaceInstance = async (): Promise<void> => {
        const added = await startInstance("prices");
        instances.push(added);
        await eventually("the new instance gets calls", call, () => used.has(added.port));
        instances.shift()?.kill();
      };
      const killed = instances.map(({ id }) => id);
      const faults = [
        replaceInstance,
        replaceInstance,
        () => Promise.all(killed.map((id) => client.agent.deregister(id))),
        () => cluster.agent("s1").kill("SIGKILL"),
        async () => instances.shift()?.kill(),
        startAgent,
        replaceInstance,
        replaceInstance,
      ];
      for (const fault of faults) {
        const caller = async (): Promise<void> => {
          for (let i = 0; i < CALLS / faults.length / 5; i += 1) await call();
        };
        await Promise.all([fault(), ...Array.from({ length: 5 }, caller)]);
      }
      for (const { kill } of instances) kill();
      expect(used.size).toBe(6);
      expect(answered).toBeLessThan(50);
    });

    test("a request that may have had an effect is not repeated", async () => {
      const seen: string[] = [];
      const reset: RequestListener = ({ method = "", socket }) =>
        void (seen.push(method), socket.destroy());
      using _first = await startInstance("flaky", reset);
      using _second = await startInstance("flaky", reset);
      await using byName = client.serviceFetch();
      await expect(byName("http://flaky/", { method: "POST", body: "x" })).rejects.toThrow(
        "fetch failed",
      );
      await expect(byName(new Request("http://flaky.service.consul/"))).rejects.toThrow(
        "fetch failed",
      );
      expect(seen).toEqual(["POST", "GET", "GET", "GET", "GET"]);
      await expect(byName("http://unknown/")).rejects.toThrow(NoInstanceError);
      expect((await byName(`http://${address}:8500/v1/status/leader`)).status).toBe(200);
    });

    test("a name can have a tag and a datacenter, as in DNS", async () => {
      using untagged = await startInstance("tagged");
      using tagged = await startInstance("tagged");
      const { id: ID, port: Port } = tagged;
      await client.agent.register({ ID, Name: "tagged", Address: INSTANCES, Port, Tags: ["V2.1"] });
      await using byName = client.serviceFetch();
      const portOf = async (host: string) => Number(await (await byName(`http://${host}/`)).text());
      for (const host of ["v2.1.tagged.service.consul", "v2.1.tagged.service.dc1.dc.consul."]) {
        await eventually(
          host,
          () => portOf(host).catch(() => 0),
          (port) => port === Port,
        );
      }
      expect([untagged.port, Port]).toContain(await portOf("tagged.service.dc1.consul"));
      await expect(portOf("v3.tagged.service.consul")).rejects.toThrow(NoInstanceError);
      await using impatient = new Client({ address: `${address}:8500`, attempts: 1 }).serviceFetch({
        timeoutMs: 2000,
      });
      await expect(impatient("http://tagged.service.dc9.consul/")).rejects.toThrow(
        "No path to datacenter",
      );
    });

    test("the watch of a service that is no longer called ends", async () => {
      let nowMs = 0;
      const waiting = new Set<string>();
      const runtime: Runtime = {
        ...systemRuntime,
        nowMs: () => nowMs,
        fetch: (url, init) => {
          const { pathname } = new URL(url);
          waiting.add(pathname);
          return fetch(url, init).finally(() => waiting.delete(pathname));
        },
      };
      await using byName = new Client({ address: `${address}:8500`, runtime }).serviceFetch();
      for (const name of ["a", "b"]) {
        await expect(byName(`http://${name}/`)).rejects.toThrow(NoInstanceError);
        const watched = async (): Promise<string> => [...waiting].join();
        await eventually(
          `only ${name} is watched`,
          watched,
          (paths) => paths === `/v1/health/service/${name}`,
        );
        nowMs += 600_000;
      }
    });

    test("a resolver respects weights, and avoids an instance that has failed", async () => {
      await register("db", 1, 9);
      await register("db", 2, 1);
      let [draws, nowMs] = [0, 0];
      const runtime = { ...systemRuntime, random: () => (draws++ % 10) / 10, nowMs: () => nowMs };
      await using resolver = new Client({ address: `${address}:8500`, runtime }).resolver("db");
      const picks = async (): Promise<string> => {
        const all = await Promise.all(Array.from({ length: 10 }, () => resolver.pick()));
        return all
          .map((one) => String(one?.port))
          .toSorted()
          .join("");
      };
      expect(await picks()).toBe("1111111112");
      const [first, second] = await resolver.instances();
      if (first === undefined || second === undefined) return expect.fail("no instances");
      resolver.markFailed(first);
      expect(await picks()).toBe("2222222222");
      resolver.markFailed(second);
      expect(await picks()).toBe("1111111111");
      nowMs += 15_000;
      expect(await picks()).toBe("1111111112");
      for (const id of ["db-1", "db-2"]) await client.agent.deregister(id);
      await eventually(
        "no instance is left",
        () => resolver.pick(),
        (one) => one === undefined,
      );
    });

    test("a resolver reports why it has no first result", async () => {
      await using invalid = client.resolver("db", { filter: "nonsense" });
      await expect(invalid.pick()).rejects.toThrow("boolean expression");
      await using absent = new Client({ address: `${address}:1234`, timeoutMs: 500 }).resolver(
        "db",
      );
      await expect(absent.pick()).rejects.toThrow(`no answer from http://${address}:1234`);
    });

    test("a gRPC channel spreads its calls over the instances, and follows them", async () => {
      client.registerGrpcResolver(grpc);
      const toBytes = (text: string): Buffer => Buffer.from(text);
      const startServer = async (name: string) => {
        const server = new grpc.Server();
        const reply: grpc.handleUnaryCall<string, string> = (_, send) => send(null, name);
        server.register("/a.B/C", reply, toBytes, String, "unary");
        const bind = promisify(server.bindAsync.bind(server));
        const port = await bind(
          `${INSTANCES}:${(lastPort += 1)}`,
          grpc.ServerCredentials.createInsecure(),
        );
        return {
          id: await register("stock", port),
          [Symbol.dispose]: () => server.forceShutdown(),
        };
      };
      const channel = new grpc.Client("rollcall:///stock", grpc.credentials.createInsecure());
      const call = (): Promise<string> =>
        new Promise((resolve) =>
          channel.makeUnaryRequest("/a.B/C", toBytes, String, "x", (error, reply) =>
            resolve(reply ?? String(error)),
          ),
        );
      const expectReplies = (expected: string) =>
        eventually(
          `the replies are ${expected}`,
          async () => (await Promise.all([call(), call(), call(), call()])).toSorted().join(""),
          (replies) => replies === expected,
        );
      for (const _ of [1, 2]) expect(await call()).toContain("stock has no healthy instance");
      using first = await startServer("a");
      await expectReplies("aaaa");
      using _second = await startServer("b");
      await expectReplies("aabb");
      await client.agent.deregister(first.id);
      await expectReplies("bbbb");
      channel.close();
    });

    test("a gRPC channel follows a prepared query, and ignores weights", async () => {
      client.registerGrpcResolver(grpc);
      await client.query.create({ Name: "any-till", Service: { Service: "till" } });
      const toBytes = (text: string): Buffer => Buffer.from(text);
      for (const weight of [1, 9000]) {
        const server = new grpc.Server();
        onTestFinished(() => server.forceShutdown());
        const reply: grpc.handleUnaryCall<string, string> = (_, send) => send(null, `${weight}`);
        server.register("/a.B/C", reply, toBytes, String, "unary");
        const bind = promisify(server.bindAsync.bind(server));
        const port = await bind(
          `${INSTANCES}:${(lastPort += 1)}`,
          grpc.ServerCredentials.createInsecure(),
        );
        await register("till", port, weight);
      }

      const channel = new grpc.Client(
        "rollcall:///any-till.query.consul",
        grpc.credentials.createInsecure(),
      );
      onTestFinished(() => channel.close());
      const call = (): Promise<string> =>
        new Promise((resolve) =>
          channel.makeUnaryRequest("/a.B/C", toBytes, String, "x", (error, reply) =>
            resolve(reply ?? String(error)),
          ),
        );
      await eventually(
        "both instances get an equal share",
        () => Promise.all([call(), call(), call(), call()]),
        (replies) => replies.toSorted().join() === "1,1,9000,9000",
      );
    });

    test("a live configuration keeps its last valid value", async () => {
      const schema = z.object({ name: z.string(), db: z.object({ port: z.number() }) });
      await expect(client.liveConfig("shop", schema)).rejects.toThrow(/shop\/name: .*; shop\/db: /);
      const keys = { "shop/": "", "shop/name": "corner", "shop/db/port": "1", "shop2/name": "x" };
      for (const [key, value] of Object.entries(keys)) await client.kv.put(key, value);
      const events: unknown[] = [];
      const onFailure = (error: Error): void =>
        void events.push(error instanceof InvalidConfigError && error.issues);
      await using config = await client.liveConfig("shop", schema, { onFailure });
      expectTypeOf(config.value).toEqualTypeOf<{ name: string; db: { port: number } }>();
      config.subscribe((value) => events.push(value));
      const change = async (key: string, value: string): Promise<unknown> => {
        await client.kv.put(key, value);
        return eventually(
          `${key} is reported`,
          async () => events.shift(),
          (event) => event !== undefined,
        );
      };
      expect(await change("shop/db/port", "many")).toEqual([
        expect.stringMatching(/^shop\/db\/port: /),
      ]);
      expect(config.value).toEqual({ name: "corner", db: { port: 1 } });
      expect(config.error).toBeInstanceOf(InvalidConfigError);
      expect(await change("shop/db/port", "2")).toEqual({ name: "corner", db: { port: 2 } });
      expect(config.error).toBeUndefined();
      expect(await change("shop/db", "3")).toEqual(["shop/db: is a key and a folder"]);
    });

    test("two programs can register one name", async () => {
      await using first = await client.register({ Name: "twin", Port: 1 });
      await using second = await client.register({ Name: "twin", Port: 2 });
      expect([first.serviceId, second.serviceId]).toEqual(["twin-1", "twin-2"]);
      expect(await client.health.service("twin")).toHaveLength(2);
    });

    test("reads and writes config entries", async () => {
      const entry = { Kind: "service-defaults", Name: "api", Protocol: "http" } as const;
      expect(await client.config.get(entry.Kind, "api")).toBeUndefined();
      expect(await client.config.set(entry, { cas: 0 })).toBe(true);
      expect(await client.config.set({ ...entry, Protocol: "tcp" }, { cas: 0 })).toBe(false);
      expect((await client.config.get(entry.Kind, "api"))?.Protocol).toBe("http");
      expect(await client.config.list(entry.Kind)).toMatchObject([entry]);
      expect(await client.config.delete(entry.Kind, "api")).toBe(true);
      expect(await client.config.list(entry.Kind)).toEqual([]);
    });

    if (implementation !== "rollcall") return;

    test("a live configuration does not take hidden keys for missing ones", async () => {
      const token = "11111111-2222-3333-4444-555555555555";
      const acl = `-hcl=acl { enabled = true default_policy = "deny" tokens { initial_management = "${token}" } }`;
      await using agent = await startDevAgent({ flags: [acl], token });
      await expect.poll(async () => (await agent.request("/v1/acl/token/self")).status).toBe(200);
      const admin = new Client({ address: `${agent.address}:8500`, token });
      await admin.kv.put("shop/limit", "8");
      const { value } = await admin.call("PUT /v1/acl/token", { body: {} });
      const schema = z.object({ limit: z.number().default(100) });
      await expect(
        admin.liveConfig("shop", schema, { token: value.SecretID ?? "" }),
      ).rejects.toThrow("shop/: the token cannot read all keys");
    });

    test("reads and writes intentions", async () => {
      expect(await client.intention.get("web", "*")).toBeUndefined();
      await client.intention.set("web", "*", { Action: "deny" });
      expect(await client.intention.get("web", "*")).toMatchObject({ Action: "deny" });
      expect(await client.intention.check("web", "db")).toBe(false);
      await client.intention.delete("web", "*");
      expect(await client.intention.list()).toEqual([]);
      expect(await client.intention.check("web", "db")).toBe(true);
    });

    test("creates and deletes a peering", async () => {
      await using others = await startCluster({ dc: "other" });
      const other = new Client(`${others.agent("other-s1").address}:8500`);
      expect(await client.peering.get("east")).toBeUndefined();
      const PeeringToken = await client.peering.generateToken({ PeerName: "east" });
      await other.peering.establish({ PeerName: "west", PeeringToken });
      await eventually(
        "it is active",
        () => client.peering.get("east"),
        (one) => one?.State === "ACTIVE",
      );
      const Services = [{ Name: "db", Consumers: [{ Peer: "east" }] }];
      await client.config.set({ Kind: "exported-services", Name: "default", Services });
      expect(await client.peering.exportedServices()).toMatchObject([{ Service: "db" }]);
      await client.peering.delete("east");
      await eventually(
        "it is deleted",
        () => client.peering.list(),
        ({ length }) => length === 0,
      );
    });

    test("calls have spans once a program has registered an SDK", async () => {
      const exporter = new InMemorySpanExporter();
      trace.setGlobalTracerProvider(
        new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }),
      );
      context.setGlobalContextManager({
        active: () => ROOT_CONTEXT,
        with: (_: unknown, run: () => unknown, self: unknown, ...args: []) => run.apply(self, args),
        disable: () => {},
      } as never);
      propagation.setGlobalPropagator({
        inject: (_, carrier, setter) => setter.set(carrier, "traceparent", "marked"),
        extract: (given) => given,
        fields: () => [],
      });
      using _sdk = {
        [Symbol.dispose]: () => [trace, context, propagation].forEach((api) => api.disable()),
      };
      using _instance = await startInstance("traced", ({ headers }, response) =>
        response.end(headers["traceparent"]),
      );
      await using byName = client.serviceFetch();
      expect(await (await byName("http://traced/")).text()).toBe("marked");
      await expect(client.session.create({ TTL: "1s" })).rejects.toThrow("TTL");
      const spans = exporter.getFinishedSpans().map(({ name, status }) => [name, status.code]);
      expect(spans).toEqual([
        ["PUT /v1/agent/service/register", SpanStatusCode.UNSET],
        ["GET /v1/health/service/:service", SpanStatusCode.UNSET],
        ["GET traced", SpanStatusCode.UNSET],
        ["PUT /v1/session/create", SpanStatusCode.ERROR],
      ]);
    });
  });
}

test.each([2 ** 31, Infinity])(
  "a timeout of %d ms does not end a call at once",
  async (delayMs) => {
    let hasFired = false;
    const timer = systemRuntime.after(delayMs, () => (hasFired = true));
    await new Promise<void>((resolve) => systemRuntime.after(5, resolve));
    timer.cancel();
    expect(hasFired).toBe(false);
  },
);
