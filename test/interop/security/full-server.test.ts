/**
 * A server with 512 MB of memory, filled until it refuses. `FULL_SIZE=1` keeps the default quota, a
 * quarter of the memory limit, and takes minutes.
 *
 * @module-tag extended
 */
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import {
  AGENT_NODE,
  AgentProcess,
  eventually,
  IS_FULL_SIZE,
  nextAddress,
  ROLLCALL,
  type Program,
} from "../harness/index.ts";

const MEMORY_BYTES = 512 * 2 ** 20;
const SMALL_QUOTA_BYTES = 4 * 2 ** 20;
const ADDRESS = nextAddress();
const WRITERS = 8;

interface Limited extends Disposable {
  readonly command: readonly string[];
  readonly method: string;
}

/**
 * Uses a control group below that of this process. Without the permission for one, limits only the
 * heap, as the group would.
 */
function limitMemory(): Limited {
  const groups = readFileSync("/proc/self/cgroup", "utf8");
  const [, v1] = /^\d+:memory:(.*)/m.exec(groups) ?? [];
  const own = v1 === undefined ? /^0::(.*)/m.exec(groups)?.[1] : `/memory${v1}`;
  const group = `/sys/fs/cgroup${own}/rollcall-${process.pid}`;
  let remove = (): void => {};
  try {
    mkdirSync(group);
    remove = () => rmdirSync(group);
    const limit = v1 === undefined ? "memory.max" : "memory.limit_in_bytes";
    writeFileSync(join(group, limit), String(MEMORY_BYTES), { flag: "r+" });
    const command = ["sh", "-c", `echo $$ >${group}/cgroup.procs && exec "$@"`, "sh", ROLLCALL];
    return { command, method: "control group", [Symbol.dispose]: remove };
  } catch {
    const flags = [`--max-old-space-size=${0.75 * 512}`, "--max-semi-space-size=8"];
    const command = [AGENT_NODE, ...flags, join(dirname(ROLLCALL), "launch.cjs")];
    return { command, method: "heap flags", [Symbol.dispose]: remove };
  }
}

async function send(method: string, path: string, body?: unknown) {
  const sent = body instanceof ArrayBuffer ? body : (JSON.stringify(body) ?? null);
  const response = await fetch(`http://${ADDRESS}:8500/v1/${path}`, { method, body: sent });
  return { status: response.status, text: await response.text() };
}

const listOf = <T>(length: number, create: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => create(at));
const deleteNode = (i: number) => send("PUT", "catalog/deregister", { Node: `node-${i}` });

/** Writes and deletes a batch of records. */
const KINDS = {
  keys: {
    write: (i: number) => {
      const Value = btoa("x".repeat(100));
      const set = (at: number) => ({ KV: { Verb: "set", Key: `app/${i}/key-${at}`, Value } });
      return send("PUT", "txn", listOf(64, set));
    },
    remove: (i: number) => send("DELETE", `kv/app/${i}/?recurse`),
  },
  "large values": {
    write: (i: number) => send("PUT", `kv/app/${i}/value`, "x".repeat(100_000)),
    remove: (i: number) => send("DELETE", `kv/app/${i}/value`),
  },
  instances: {
    write: (i: number) => {
      const Node = `node-${i}`;
      const instances = listOf(30, (at) => {
        const ID = `service-${(i + at) % 1000}`;
        const Service = { ID, Service: ID, Port: 80, Tags: ["v1", "http"], Meta: { zone: "a" } };
        const Check = { Node, CheckID: ID, Name: "HTTP", ServiceID: ID, Status: "passing" };
        return [{ Service: { Verb: "set", Node, Service } }, { Check: { Verb: "set", Check } }];
      });
      const node = { Node: { Verb: "set", Node: { Node, Address: "10.0.0.1" } } };
      return send("PUT", "txn", [node, ...instances.flat()]);
    },
    remove: deleteNode,
  },
  intentions: {
    write: (i: number) => {
      const Sources = listOf(50, (at) => ({ Name: `source-${at}`, Action: "allow" }));
      return send("PUT", "config", { Kind: "service-intentions", Name: `service-${i}`, Sources });
    },
    remove: (i: number) => send("DELETE", `config/service-intentions/service-${i}`),
  },
  "proxy settings": {
    // Empty maps need the most memory for their JSON.
    write: (i: number) => {
      const Proxy = { DestinationServiceName: "web", Config: { maps: listOf(500, () => ({})) } };
      const Service = { Kind: "connect-proxy", Service: "proxy", Port: 80, Proxy };
      return send("PUT", "catalog/register", { Node: `node-${i}`, Address: "10.0.0.1", Service });
    },
    remove: deleteNode,
  },
};
type Kind = (typeof KINDS)[keyof typeof KINDS];

/**
 * Writes batches until the server refuses.
 *
 * @returns the number of an unwritten batch
 */
async function fill({ write }: Kind): Promise<number> {
  let next = 0;
  const writeAll = async (): Promise<void> => {
    let response = await write(next++);
    while (response.status === 200) response = await write(next++);
    expect(response).toEqual({ status: 507, text: expect.stringContaining("(limit: storage)") });
  };
  await Promise.all(listOf(WRITERS, writeAll));
  // The estimates of pending writes are too high, so there can be room for a few more.
  await writeAll();
  return next;
}

const peakBytesOf = ({ child }: Program): number =>
  1024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))?.[1]);

/** Only the full size comes near the memory limit, so two kinds are enough for the small quota. */
const TESTED_KINDS = IS_FULL_SIZE ? KINDS : { keys: KINDS.keys, instances: KINDS.instances };

test.each(Object.entries<Kind>(TESTED_KINDS))(
  "a server that is full of %s warns, refuses, keeps its lead, restarts, and accepts writes after deletes",
  async (name, kind) => {
    using limited = limitMemory();
    const flags = [
      "-bootstrap",
      `-hcl=limits { storage_max_bytes = ${IS_FULL_SIZE ? 0 : SMALL_QUOTA_BYTES} }`,
      '-hcl=raft_snapshot_threshold = 200 raft_snapshot_interval = "5s"',
    ];
    const waitForLeader = () =>
      eventually(
        "the server leads",
        () => send("GET", "kv/none?consistent"),
        ({ status }) => status === 404,
      );

    await using server = new AgentProcess("server", {
      address: ADDRESS,
      command: limited.command,
      flags,
    });
    await waitForLeader();
    expect(Number(/Memory limit: bytes=(\d+)/.exec(server.output)?.[1])).toBeLessThan(MEMORY_BYTES);
    const unwritten = await fill(kind);
    const [, size, quota] = await eventually(
      "the server warns",
      async () => /nearly full.*size_bytes=(\d+) quota_bytes=(\d+)/.exec(server.output) ?? [],
      ({ length }) => length > 0,
    );
    expect(Number(size) / Number(quota)).toBeGreaterThanOrEqual(0.8);
    expect(Number(size) / Number(quota)).toBeLessThan(0.85);
    expect(server.output.match(/cluster leadership \w+/g)).toEqual(["cluster leadership acquired"]);
    const filledPeakBytes = peakBytesOf(server.program);
    await server.kill("SIGKILL");

    server.start();
    await waitForLeader();
    expect(await kind.write(unwritten)).toMatchObject({ status: 507 });
    for (let i = 0; i < 10; i += 1) expect(await kind.remove(i)).toMatchObject({ status: 200 });
    expect(await kind.write(unwritten)).toMatchObject({ status: 200 });
    // A restore holds two states.
    const archive = await (await fetch(`http://${ADDRESS}:8500/v1/snapshot`)).arrayBuffer();
    expect(await send("PUT", "snapshot", archive)).toEqual({ status: 200, text: "" });

    const peaks = [filledPeakBytes, peakBytesOf(server.program)];
    const peaksMb = peaks.map((bytes) => Math.round(bytes / 2 ** 20)).join(" and ");
    if (IS_FULL_SIZE) {
      console.log(
        `${name}, ${limited.method}: ${unwritten} batches in ${quota} bytes; peaks of ${peaksMb} MB`,
      );
    }
    expect(Math.max(...peaks)).toBeLessThan(MEMORY_BYTES);
  },
);
