/**
 * Compares large clusters of Rollcall and Consul: memory, rates, and the longest response times while the leader saves and
 * restores snapshots, and while one write ends 10,000 blocking queries. Each cluster has three durable servers.
 *
 *     node bench/scale.mjs [--sizes 1000/10000,10000/100000,50000/500000] [--only rollcall] [--consul PATH] [--rollcall PATH]
 *
 * A size is a number of service instances and a number of keys. Needs `npm run build:exe`, and 12,000 open files (`ulimit -n`). The
 * load comes from the same machine, so its own work is part of the times. `scale-probe.mjs` measures the longest ones.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { Agent, request } from "node:http";
import { connect } from "node:net";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { percentile, residentMiB, sleep, startCluster } from "./cluster.mjs";

const { values } = parseArgs({
  options: {
    sizes: { type: "string", default: "1000/10000,10000/100000,50000/500000" },
    only: { type: "string" },
    consul: { type: "string", default: "consul" },
    rollcall: {
      type: "string",
      default: fileURLToPath(new URL("../dist/rollcall", import.meta.url)),
    },
  },
});
const PROGRAMS = {
  consul: { command: [values.consul], subnet: 23 },
  rollcall: { command: [values.rollcall], subnet: 24 },
};
const CONNECTIONS = 16;
const INSTANCES_PER_NODE = 50;
const SERVICES = 500;
const OPERATIONS = 64;
const VALUE = Buffer.alloc(256, "x").toString("base64");
const WATCHERS = 10_000;
const WATCHED_WRITES = 5;
const SAVES = 3;
const RATE_MS = 4000;

const keepAlive = new Agent({ keepAlive: true, maxSockets: CONNECTIONS });

/** Sends a request, and resolves with its body when the response is complete. */
function send(host, method, path, body, type = "text") {
  return new Promise((resolve, reject) => {
    const outgoing = request({ host, port: 8500, method, path, agent: keepAlive }, (response) => {
      const parts = [];
      response.on("data", (part) => parts.push(part));
      response.on("end", () => {
        const bytes = Buffer.concat(parts);
        if (response.statusCode !== 200)
          reject(new Error(`${method} ${path}: ${bytes.toString()}`));
        else resolve(type === "text" ? bytes.toString() : bytes);
      });
      response.on("error", reject);
    });
    outgoing.on("error", reject);
    outgoing.end(body);
  });
}

/** Calls `step` with 0, 1 and so on over several connections, while `isWanted`. Returns the calls per second. */
async function repeatWhile(isWanted, step) {
  const startedAt = performance.now();
  let next = 0;
  const worker = async () => {
    while (isWanted(next)) await step(next++);
  };
  await Promise.all(Array.from({ length: CONNECTIONS }, worker));
  return (1000 * next) / (performance.now() - startedAt);
}
const repeat = (count, step) => repeatWhile((next) => next < count, step);
function measureRate(step) {
  const end = performance.now() + RATE_MS;
  return repeatWhile(() => performance.now() < end, step);
}

/** Applies the operations in transactions. */
function transact(host, count, operationOf) {
  return repeat(Math.ceil(count / OPERATIONS), (at) => {
    const from = at * OPERATIONS;
    const length = Math.min(OPERATIONS, count - from);
    const operations = Array.from({ length }, (_, i) => operationOf(from + i));
    return send(host, "PUT", "/v1/txn", JSON.stringify(operations));
  });
}

const nodeName = (i) => `node-${i}`;
const nodeOperation = (i) => ({
  Node: { Verb: "set", Node: { Node: nodeName(i), Address: `10.1.${i >> 8}.${i & 255}` } },
});
const serviceOperation = (i, port = 8080) => {
  const Service = {
    ID: `instance-${i}`,
    Service: `service-${i % SERVICES}`,
    Tags: ["v1"],
    Port: port,
  };
  return { Service: { Verb: "set", Node: nodeName(Math.floor(i / INSTANCES_PER_NODE)), Service } };
};
const checkOperation = (i) => {
  const Check = {
    CheckID: `check-${i}`,
    Name: "alive",
    Status: "passing",
    ServiceID: `instance-${i}`,
  };
  return {
    Check: { Verb: "set", Check: { ...Check, Node: nodeName(Math.floor(i / INSTANCES_PER_NODE)) } },
  };
};
const keyName = (i) => `app/${i % 1000}/key-${i}`;
const keyOperation = (i) => ({ KV: { Verb: "set", Key: keyName(i), Value: VALUE } });

/** Returns the median time of a read that follows a write, which makes its earlier result invalid. */
async function readAfterWrite(host, path) {
  const times = [];
  for (let i = 0; i < 20; i += 1) {
    await send(host, "PUT", "/v1/txn", JSON.stringify([serviceOperation(i, 9000 + times.length)]));
    const startedAt = performance.now();
    await send(host, "GET", path);
    times.push(performance.now() - startedAt);
  }
  return percentile(times, 0.5);
}

const indexOf = (text) => Number(/^x-consul-index: (\d+)/im.exec(text)?.[1]);

/** A client that repeats a blocking query for one key. */
class Watcher {
  static told = 0;
  static onAll = () => {};

  static async open(host, index) {
    const socket = connect(8500, host);
    await once(socket, "connect");
    const wait = (from) =>
      socket.write(`GET /v1/kv/watched?index=${from}&wait=300s HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
    socket.on("data", (bytes) => {
      Watcher.told += 1;
      if (Watcher.told === WATCHERS) Watcher.onAll();
      wait(indexOf(bytes.toString("latin1")));
    });
    wait(index);
    return socket;
  }
}

/** Returns the time from a write until the last of the watchers has its response. */
async function measureWatchers(host) {
  await send(host, "PUT", "/v1/kv/watched", "0");
  const [{ ModifyIndex }] = JSON.parse(await send(host, "GET", "/v1/kv/watched"));
  const sockets = [];
  while (sockets.length < WATCHERS) {
    sockets.push(
      ...(await Promise.all(Array.from({ length: 100 }, () => Watcher.open(host, ModifyIndex)))),
    );
  }
  await sleep(1000);
  return {
    sockets,
    write: async (value) => {
      const isTold = new Promise((resolve) => Object.assign(Watcher, { told: 0, onAll: resolve }));
      const startedAt = performance.now();
      await send(host, "PUT", "/v1/kv/watched", String(value));
      const answeredAt = performance.now();
      await isTold;
      return { answered: answeredAt - startedAt, told: performance.now() - startedAt };
    },
  };
}

async function measure({ command, subnet }, [instances, keys]) {
  const config = {
    limits: { http_max_conns_per_client: WATCHERS + 1000 },
    performance: { raft_multiplier: 1 },
  };
  const cluster = await startCluster({ command, subnet, config });
  const { leader } = cluster;
  const host = leader.address;
  const probe = fork(fileURLToPath(new URL("scale-probe.mjs", import.meta.url)), [host]);
  const startedAt = performance.now();
  /** Prints each result at once, because a large size takes minutes. */
  const results = new Proxy(
    {},
    {
      set: (target, metric, value) => {
        const seconds = Math.round((performance.now() - startedAt) / 1000);
        console.error(`${seconds} s: ${metric}: ${value.toPrecision(3)}`);
        return Reflect.set(target, metric, value);
      },
    },
  );
  const stalls = async () => {
    probe.send("longest");
    return (await once(probe, "message"))[0];
  };
  const termOf = async () =>
    Number(JSON.parse(await send(host, "GET", "/v1/agent/self")).Stats.raft.term);
  /** Records the longest response times, and the elections, during `run`. */
  const phase = async (name, run) => {
    const term = await termOf();
    await sleep(1000);
    await stalls();
    await run();
    const longest = await stalls();
    results[`${name}: longest response, ms`] = longest.open;
    results[`${name}: longest on a new connection, ms`] = longest.new;
    results[`${name}: elections`] = (await termOf()) - term;
  };
  try {
    await transact(host, Math.ceil(instances / INSTANCES_PER_NODE), nodeOperation);
    results["load instances, transactions/s"] = await transact(host, instances, serviceOperation);
    await transact(host, instances, checkOperation);
    results["load keys, transactions/s"] = await transact(host, keys, keyOperation);
    await sleep(5000);
    results["memory of the leader, MiB"] = residentMiB(leader);
    const pathOf = (i) => `/v1/kv/${keyName(i % keys)}`;
    await phase("writes after a pause", async () => {
      results["write a key, 1/s"] = await measureRate((i) =>
        send(host, "PUT", pathOf(i), String(i)),
      );
    });
    results["read a key, 1/s"] = await measureRate((i) => send(host, "GET", pathOf(i)));
    results["read healthy instances, 1/s"] = await measureRate((i) =>
      send(host, "GET", `/v1/health/service/service-${i % SERVICES}?passing`),
    );
    results["catalog/services after a write, ms"] = await readAfterWrite(
      host,
      "/v1/catalog/services",
    );
    results["catalog/nodes after a write, ms"] = await readAfterWrite(host, "/v1/catalog/nodes");
    let archive;
    const savedAt = performance.now();
    await phase("save", async () => {
      for (let i = 0; i < SAVES; i += 1)
        archive = await send(host, "GET", "/v1/snapshot", undefined, "bytes");
    });
    results["save, s"] = (performance.now() - savedAt - 1000) / SAVES / 1000;
    await phase("restore", () => send(host, "PUT", "/v1/snapshot", archive));
    const watchers = await measureWatchers(host);
    const times = [];
    await phase("10,000 watchers", async () => {
      for (let i = 1; i <= WATCHED_WRITES; i += 1) {
        times.push(await watchers.write(i));
        await sleep(500);
      }
    });
    results["10,000 watchers: response to the write, ms"] = percentile(
      times.map(({ answered }) => answered),
      0.5,
    );
    results["10,000 watchers: last one told, ms"] = percentile(
      times.map(({ told }) => told),
      0.5,
    );
    for (const socket of watchers.sockets) socket.destroy();
  } finally {
    probe.kill();
    await cluster.stop();
  }
  return results;
}

const names = values.only === undefined ? ["consul", "rollcall"] : [values.only];
for (const size of values.sizes.split(",")) {
  const results = {};
  for (const name of names)
    results[name] = await measure(PROGRAMS[name], size.split("/").map(Number));
  const [instances, keys] = size.split("/").map((count) => Number(count).toLocaleString("en"));
  console.log(`\n| ${instances} instances, ${keys} keys | ${names.join(" | ")} |`);
  console.log(`|---|${names.map(() => "--:|").join("")}`);
  for (const metric of Object.keys(results[names[0]])) {
    const cells = names.map((name) => {
      const value = results[name][metric];
      return value.toLocaleString("en", { maximumSignificantDigits: 3 });
    });
    console.log(`| ${metric} | ${cells.join(" | ")} |`);
  }
}
process.exit();
