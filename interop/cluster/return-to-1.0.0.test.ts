/** Release 1.0.0 and this build take turns on one data directory. A single server has no other copy that could hide a loss. */
import { expect, test } from "vitest";
import { send, TOKEN } from "../consul-1.16/move-workload.ts";
import { AgentProcess, ROLLCALL } from "../harness/index.ts";
import { buildPreviousRelease } from "./previous-release.ts";
import {
  readRoot,
  readWhenAvailable,
  ReleaseRecords,
  waitForRaftSnapshot,
} from "./release-records.ts";

const GOSSIP_KEY = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
const FLAGS = [
  "-bootstrap",
  `-hcl=connect { enabled = true }
    raft_snapshot_threshold = 1 raft_snapshot_interval = "1s" raft_trailing_logs = 2
    acl { enabled = true default_policy = "deny" enable_token_persistence = true tokens { initial_management = "${TOKEN}" } }`,
];

test(
  "a server returns to 1.0.0 after a clean stop and after a crash, and is upgraded again",
  { tags: ["previous-release", "long"] },
  async () => {
    const release = await buildPreviousRelease();
    const first = { command: [release], flags: [`-encrypt=${GOSSIP_KEY}`] };
    await using server = new AgentProcess("server", first, FLAGS);
    const { address } = server;
    const records: ReleaseRecords[] = [];

    /** Changes each kind of file. The server ends with entries after its last snapshot. */
    const write = async (name: string): Promise<void> => {
      await readRoot(address);
      await readWhenAvailable(address, "/v1/acl/token/self");
      await send(address, "PUT", "/v1/agent/token/default", { Token: TOKEN });
      const service = { Name: "local", Check: { CheckID: name, TTL: "1h" } };
      await send(address, "PUT", "/v1/agent/service/register?replace-existing-checks", service);
      for (let i = 0; i < 4; i += 1)
        await send(address, "PUT", "/v1/kv/large", "0".repeat(400_000));
      await waitForRaftSnapshot(address);
      records.push(new ReleaseRecords(name, "1.0.0"));
      await records.at(-1)?.write(address);
    };
    const restart = async (signal: NodeJS.Signals, command: string, check: string) => {
      await server.kill(signal);
      server.start({ command: [command], flags: [] });
      for (const written of records) await written.expectAt(address);
      // Without a token: the persisted default token applies.
      const checks = (await server.request("/v1/agent/checks")).json() as object;
      expect(Object.keys(checks)).toEqual([check]);
      expect(server.output).toContain("Gossip: true");
      expect(server.output).not.toMatch(/damage|corrupt|unreadable|Failed to restore/);
    };

    await write("first");
    await restart("SIGKILL", ROLLCALL, "first");
    await write("second");
    await restart("SIGTERM", release, "second");
    await write("third");
    await restart("SIGKILL", ROLLCALL, "third");
    await write("fourth");
    await restart("SIGKILL", release, "fourth");
    await restart("SIGKILL", ROLLCALL, "fourth");
  },
);
