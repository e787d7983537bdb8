/**
 * The import of Consul's data directory, with real files, locks and programs. src/server/import/
 * has the tests of formats and crashes.
 *
 * @module-tag ci
 */
import { closeSync, ftruncateSync, mkdirSync, openSync, readdirSync } from "node:fs";
import { readFileSync, rmSync, statSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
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
  ["BoltDB", []],
  ["the WAL", [WAL]],
] as const)("Consul with %s", (_, storeFlags) => {
  const implementation = "consul-1.16";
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
      for (const backend of [[], [WAL]]) {
        server.start({ implementation, flags: [...FLAGS, ...backend] });
        expect(await outputAtExit(server)).toMatch(/Failed to start Raft: (invalid|file size)/);
        // Consul can exit while it rewrites this file, and would refuse its next start for that.
        rmSync(join(dataDirectory, "server_metadata.json"), { force: true });
      }
      expect(readFileSync(join(dataDirectory, "raft", "raft.db"))).toEqual(record);
    },
  );
});

const GIB = 1024 ** 3;
const MB = 1_000_000;
const HOUR_MS = 3_600_000;

function readPeakMb({ program }: AgentProcess): number {
  const status = readFileSync(`/proc/${program.child.pid}/status`, "utf8");
  return Math.round((1024 * Number(/VmHWM:\s*(\d+)/.exec(status)?.[1])) / MB);
}

test.for([
  ["a million small entries", 1_000_000, 750, 0],
  ["large entries", 2200, 500_000, 0],
  ["mostly free pages", 10_000, 750, GIB / 4096],
] as const)(
  "a raft.db of 1 GB with %s needs at most 200 MB more memory than the next start",
  { tags: ["nightly", "linux"], timeout: HOUR_MS },
  async ([name, count, valueBytes, freePages], { annotate }) => {
    // Loads the code of servers, which the other tests do not need.
    const { manyWrites, SERVER_ID, writeBoltLog } =
      await import("../../../src/server/import/testkit.ts");
    const dataDirectory = createDirectory();
    const path = join(dataDirectory, "raft", "raft.db");
    writeFileSync(join(dataDirectory, "node-id"), SERVER_ID);
    mkdirSync(join(dataDirectory, "raft"));
    const file = openSync(path, "w");
    const write = (offset: number, bytes: Uint8Array): void =>
      void writeSync(file, bytes, 0, bytes.length, offset);
    ftruncateSync(file, writeBoltLog(write, manyWrites(count, valueBytes), { freePages }));
    closeSync(file);
    expect(statSync(path).size).toBeGreaterThan(1000 * MB);

    // Without a snapshot, both starts apply the whole log.
    const flags = ['-hcl=raft_snapshot_interval = "10h"'];
    await using server = new AgentProcess("server", { dataDirectory, flags });
    const measurePeak = async (): Promise<number> => {
      await readKey(server, "last", HOUR_MS);
      const peakMb = readPeakMb(server);
      await server.kill("SIGKILL");
      return peakMb;
    };
    const isImported = async () => server.output.includes("imported Consul's data");
    await eventually("the import ends", isImported, Boolean, HOUR_MS);
    const duringImport = readPeakMb(server);
    const withImport = await measurePeak();
    server.start();
    const without = await measurePeak();
    await annotate(
      `${name}: ${duringImport} MB during the import, ${withImport} MB after it, ${without} MB at the next start`,
    );
    expect(withImport - without).toBeLessThanOrEqual(200);
  },
);
