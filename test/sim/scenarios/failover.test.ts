// One server has a fault. Each kind of request has a client agent of its own, so that no other
// request can move it to another server.
import { expect, test } from "vitest";
import { pause } from "../../../src/platform/index.ts";
import { kvs } from "../../../src/server/endpoints/testkit.ts";
import { changeIn, startSteeredCluster, type SteeredCluster } from "./steered-cluster.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const LIMIT_MS = 15_000;
/** A session ends after twice its TTL. */
const RUN_MS = 33_000;
const INTERVAL_MS = 1000;
const RPC_PORT = 8300;
const HEALTH = "GET /v1/health/service/db";

type Fault = (server: SimAgent, cluster: SteeredCluster) => unknown;

const cut =
  (side: "servers" | "clients", direction: "both" | "to" | "from"): Fault =>
  (server, cluster) => {
    const others = cluster[side].filter((one) => one !== server).map(({ host }) => host);
    if (direction !== "from") cluster.links.cut([server.host], others, RPC_PORT);
    if (direction !== "to") cluster.links.cut(others, [server.host], RPC_PORT);
  };

const FAULTS: Readonly<Record<string, Fault>> = {
  "a crash": (server) => server.crash(),
  "a pause": (server) => server.pause(),
  "a hung disk": (server) => server.disk.hang(),
  "a failing disk": (server) => (server.disk.failSyncs = () => true),
  "a full heap": (server) => server.fillHeap(),
  "an exception in apply": (server) => server.failApply("once"),
  "a verdict": (server, { send, healthy }) => {
    server.store?.apply(server.store.lastIndex, kvs("set", "planted", {}));
    void send(healthy, "PUT /v1/operator/verify");
  },
  "port 8300 cut to and from the servers": cut("servers", "both"),
  "port 8300 cut to the servers": cut("servers", "to"),
  "port 8300 cut from the servers": cut("servers", "from"),
  "port 8300 cut to and from the clients": cut("clients", "both"),
  "port 8300 cut to the clients": cut("clients", "to"),
  "port 8300 cut from the clients": cut("clients", "from"),
};

/**
 * Makes one request.
 *
 * @returns the number of the latest change that it shows; undefined after an error
 */
type Request = () => Promise<number | undefined>;
type Program = (agent: SimAgent, cluster: SteeredCluster, latest: () => number) => Request;

const read =
  (query: string, headers = {}): Program =>
  (agent, { send }) =>
  async () => {
    const { status, body } = await send(agent, `${HEALTH}${query}`, "", headers);
    return status === 200 ? changeIn(body) : undefined;
  };

const watch =
  (query: string): Program =>
  (agent, { send }) => {
    let index = "0";
    return async () => {
      const { status, body, header } = await send(agent, `${HEALTH}?index=${index}${query}`);
      if (status !== 200) return undefined;
      index = header("X-Consul-Index");
      return changeIn(body);
    };
  };

const PROGRAMS: Readonly<Record<string, Program>> = {
  read: read(""),
  cache: read("?cached&stale", { "Cache-Control": "max-age=5" }),
  watch: watch(""),
  staleWatch: watch("&stale"),
  // The events of the watched feed still arrive if only the requests of the agent are lost.
  readBesideWatch: (...call) => {
    const [watching, reading] = [watch("")(...call), read("")(...call)];
    return async () => (await Promise.all([watching(), reading()]))[1];
  },
  dns: (agent, cluster) => async () => {
    const addresses = await cluster.resolve(agent);
    return addresses === undefined ? undefined : changeIn(addresses);
  },
  write: (agent, cluster, latest) => async () =>
    (await cluster.send(agent, "PUT /v1/kv/a")).body.trim() === "true" ? latest() : undefined,
};

const ROWS = Object.keys(FAULTS).flatMap((fault) => [
  { fault, faulty: "leader", used: "leader" } as const,
  { fault, faulty: "follower", used: "follower" } as const,
  { fault, faulty: "replica", used: "replica" } as const,
  ...(fault.endsWith("clients") ? [] : [{ fault, faulty: "leader", used: "follower" } as const]),
]);

test.each(ROWS)(
  "clients of a $used are current within 15 s, and keep their sessions, after $fault on the $faulty",
  { tags: "nightly" },
  async ({ fault, faulty, used }) => {
    const programs = Object.entries(PROGRAMS);
    await using cluster = await startSteeredCluster({ used, clientCount: programs.length + 1 });
    const { clock, clients, send, call } = cluster;
    const stopping = new AbortController();
    const { signal } = stopping;
    /** @param act returns the pause before its next call */
    const repeat = async (act: () => Promise<number>): Promise<void> => {
      while (!signal.aborted) await pause(clock, await act(), signal);
    };

    let latest = 1;
    const seen = new Map<string, number>();
    const errors: unknown[] = [];
    for (const [at, [name, program]] of programs.entries()) {
      const request = program(clients[at] as SimAgent, cluster, () => latest);
      repeat(async () => {
        const number = await request();
        if (number !== undefined) seen.set(name, number);
        return INTERVAL_MS;
      }).catch((error: unknown) => errors.push(error));
    }
    const holder = clients.at(-1) as SimAgent;
    const created = await call(holder, "PUT /v1/session/create", '{"TTL":"15s"}');
    const { ID } = JSON.parse(created.body) as { ID: string };
    // As Consul's Go client: after half of the TTL, and a second after an error.
    void repeat(async () =>
      (await send(holder, `PUT /v1/session/renew/${ID}`)).status === 200 ? 7500 : 1000,
    );
    await clock.run(1500);

    FAULTS[fault]?.(faulty === used ? cluster.used : cluster.leader, cluster);
    const faultAt = clock.now();
    /**
     * The last time after the fault at which each program lacked a change that was started two
     * intervals before.
     */
    const outdatedMs: Record<string, number> = {};
    for (let started = 1; clock.now() - faultAt < RUN_MS; started += 1) {
      void cluster.change().then((number = 0) => (latest = Math.max(latest, number)));
      await clock.run(INTERVAL_MS);
      for (const [name] of programs) {
        if ((seen.get(name) ?? 0) < started) outdatedMs[name] = Math.round(clock.now() - faultAt);
      }
    }
    stopping.abort();
    expect(errors).toEqual([]);
    expect(Object.entries(outdatedMs).filter(([, ms]) => ms >= LIMIT_MS)).toEqual([]);
    expect((await call(cluster.healthy, `GET /v1/session/info/${ID}`)).body).toContain(ID);
  },
);
