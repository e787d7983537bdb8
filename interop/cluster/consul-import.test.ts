/** The import of Consul's data directory, with real files, locks and programs. src/server/import/ has the tests of formats and crashes. */
import { closeSync, ftruncateSync, mkdirSync, openSync, readdirSync } from "node:fs";
import { readFileSync, statSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { Entry } from "../../src/raft/index.ts";
import { kvs } from "../../src/server/endpoints/testkit.ts";
import { entryAt, SERVER_ID, writeBoltLog } from "../../src/server/import/testkit.ts";
import { encodeCommand } from "../../src/server/state/index.ts";
import {
  AgentProcess,
  createDirectory,
  eventually,
  ROLLCALL,
  tagsOf,
  type AgentOptions,
} from "../harness/index.ts";

const WAL = '-hcl=raft_logstore { backend = "wal" wal { segment_size_mb = 1 } }';
const FLAGS = ["-bootstrap", "-hcl=disable_update_check = true"];

async function outputAtExit(agent: AgentProcess): Promise<string> {
  const { child } = agent.program;
  const hasEnded = async () => !agent.isRunning && child.stdout?.closed && child.stderr?.closed;
  await eventually(`${agent.name} exits`, hasEnded, Boolean);
  expect(child.exitCode).toBe(1);
  return agent.output;
}

const readKey = (agent: AgentProcess, key: string, deadlineMs?: number) =>
  eventually(
    `${agent.name} has ${key}`,
    () => agent.request(`/v1/kv/${key}?raw`),
    ({ status }) => status === 200,
    deadlineMs,
  );

describe.each([
  ["consul-1.8", "BoltDB", []],
  ["consul-1.16", "BoltDB", []],
  ["consul-1.16", "the WAL", [WAL]],
] as const)("%s with %s", (implementation, _, storeFlags) => {
  const tags = [...tagsOf(implementation), "root-namespaces"];

  test(
    "cannot share its directory with Rollcall, before or after the import",
    { tags },
    async () => {
      const flags = [...FLAGS, ...storeFlags];
      await using server = new AgentProcess("server", { implementation, flags });
      const put = () => server.request("/v1/kv/a", { method: "PUT", body: "kept" });
      await eventually("Consul accepts a write", put, ({ status }) => status === 200);

      // At another address, so that only the lock shows Consul.
      const { dataDirectory } = server;
      const container = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", ROLLCALL];
      const brokenFlock = createDirectory();
      writeFileSync(join(brokenFlock, "flock"), "#!/bin/sh\nexit 127\n", { mode: 0o755 });
      const others: AgentOptions[] = [
        { command: container },
        { env: { PATH: `${brokenFlock}:${process.env["PATH"]}` } },
      ];
      for (const options of others) {
        await using other = new AgentProcess("server", { ...options, dataDirectory, flags });
        expect(await outputAtExit(other)).toMatch(
          /a process has locked .*\.db\. Stop Consul first/,
        );
      }
      expect(readdirSync(dataDirectory)).not.toContain("agent.lock");
      expect(readdirSync(dataDirectory)).not.toContain("data-format");

      await server.kill("SIGKILL");
      server.start({ implementation: "rollcall" });
      expect((await readKey(server, "a")).body).toBe("kept");
      await server.kill("SIGKILL");

      const record = readFileSync(join(dataDirectory, "raft", "raft.db"));
      for (const backend of implementation === "consul-1.16" ? [[], [WAL]] : [[]]) {
        server.start({ implementation, flags: [...FLAGS, ...backend] });
        expect(await outputAtExit(server)).toMatch(/Failed to start Raft: (invalid|file size)/);
      }
      expect(readFileSync(join(dataDirectory, "raft", "raft.db"))).toEqual(record);
    },
  );
});

const GIB = 1024 ** 3;
const MB = 1_000_000;
const HOUR_MS = 3_600_000;

/** Yields writes to 100 keys, so that the state stays small, and then one to the key `last`. */
function* writes(count: number, valueBytes: number): Generator<Entry> {
  yield entryAt(1);
  const Value = Buffer.alloc(valueBytes, "value");
  for (let index = 2; index <= count + 2; index += 1) {
    const key = index === count + 2 ? "last" : `k/${index % 100}`;
    yield { index, term: 2, type: "command", data: encodeCommand(kvs("set", key, { Value })) };
  }
}

test.for([
  ["a million small entries", 1_000_000, 750, 0],
  ["large entries", 2200, 500_000, 0],
  ["mostly free pages", 10_000, 750, GIB / 4096],
] as const)(
  "a raft.db of 1 GB with %s needs at most 200 MB more memory than the next start",
  { tags: ["long", "linux"], timeout: HOUR_MS },
  async ([name, count, valueBytes, freePages], { annotate }) => {
    const dataDirectory = createDirectory();
    const path = join(dataDirectory, "raft", "raft.db");
    writeFileSync(join(dataDirectory, "node-id"), SERVER_ID);
    mkdirSync(join(dataDirectory, "raft"));
    const file = openSync(path, "w");
    const write = (offset: number, bytes: Uint8Array): void =>
      void writeSync(file, bytes, 0, bytes.length, offset);
    ftruncateSync(file, writeBoltLog(write, writes(count, valueBytes), { freePages }));
    closeSync(file);
    expect(statSync(path).size).toBeGreaterThan(1000 * MB);

    // Without a snapshot, both starts apply the whole log.
    const flags = ['-hcl=raft_snapshot_interval = "10h"'];
    await using server = new AgentProcess("server", { dataDirectory, flags });
    const measurePeak = async (): Promise<number> => {
      await readKey(server, "last", HOUR_MS);
      const status = readFileSync(`/proc/${server.program.child.pid}/status`, "utf8");
      await server.kill("SIGKILL");
      return Math.round((1024 * Number(/VmHWM:\s*(\d+)/.exec(status)?.[1])) / MB);
    };
    const withImport = await measurePeak();
    expect(server.output).toContain("imported the data of Consul");
    server.start();
    const without = await measurePeak();
    await annotate(`${name}: ${withImport} MB with the import, ${without} MB without`);
    expect(withImport - without).toBeLessThanOrEqual(200);
  },
);
