/**
 * A single server with a damaged file in `raft/` starts with all its data, or refuses to start with
 * advice that works.
 *
 * @module-tag extended
 */
import { cpSync, readdirSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { AgentProcess, createDirectory, eventually, ROLLCALL } from "../harness/index.ts";
import { findLostKeys, LOAD_PREFIX } from "./key-load.ts";
import { runOrThrow } from "./previous-release.ts";
import {
  ALL_DAMAGES,
  DAMAGES,
  FREQUENT_SNAPSHOTS,
  putKeys,
  RAFT_FILES,
  snapshotsOf,
  waitForSnapshot,
  type Damage,
  type RaftFile,
} from "./raft-damage.ts";

let server: AgentProcess;
let original: string;
/** Keys in the snapshots, and keys after them. */
const keys = { early: [] as string[], late: [] as string[] };

beforeAll(async () => {
  server = new AgentProcess("server", { flags: [FREQUENT_SNAPSHOTS] }, ["-bootstrap"]);
  await eventually("a leader", () => server.fetchLeader(), Boolean);
  for (const name of ["a", "b"]) {
    keys.early.push(...(await putKeys(server, LOAD_PREFIX + name, 30)));
    await waitForSnapshot(server);
  }
  await server.kill("SIGKILL");
  server.start({ flags: [] });
  await eventually("a leader", () => server.fetchLeader(), Boolean);
  keys.late = await putKeys(server, `${LOAD_PREFIX}c`, 40);
  await server.kill("SIGTERM");
  expect(snapshotsOf(server)).toHaveLength(2);
  original = server.dataDirectory;
});

/**
 * Starts the server on a damaged copy of its directory.
 *
 * @returns whether it runs
 */
async function startWith(damage: Damage, file: RaftFile): Promise<boolean> {
  await server.kill("SIGKILL");
  const dataDirectory = createDirectory();
  cpSync(original, dataDirectory, { recursive: true, filter: (path) => !path.endsWith(".lock") });
  DAMAGES[damage](RAFT_FILES[file]({ dataDirectory }));
  server.start({ dataDirectory });
  await eventually(
    "a leader or a refusal",
    async () => (server.isRunning ? await server.fetchLeader().catch(() => "") : server.output),
    (text) => (server.isRunning ? text !== "" : text.includes("[ERROR]")),
  );
  return server.isRunning;
}

async function expectAllKeys(): Promise<void> {
  expect(await findLostKeys([...keys.early, ...keys.late], server.address)).toEqual([]);
}

test("starts from its older snapshot if the newer one is damaged", async () => {
  expect(await startWith("a flipped bit", "state.bin")).toBe(true);
  await expectAllKeys();
});

test(
  "refuses to start with a truncated log, and starts after the command that it names",
  { tags: ["nightly"] },
  async () => {
    expect(await startWith("a truncation", "segment")).toBe(false);
    expect(server.output).toContain("rollcall recover");
    await runOrThrow([ROLLCALL, "recover", "-apply", "-yes", server.dataDirectory]);
    server.start();
    expect(await findLostKeys(keys.early, server.address)).toEqual([]);
    await putKeys(server, "new", 1);
  },
);

test.for(ALL_DAMAGES)(
  "has all keys or refuses to start after %s of %s",
  { tags: ["nightly"] },
  async ([damage, file]) => {
    const isRunning = await startWith(damage, file);
    // Only the end of the log has no second copy.
    expect(isRunning, server.output).toBe(file !== "segment");
    if (isRunning) await expectAllKeys();
    else expect(server.output).toContain("a backup on an empty data directory");
  },
);

test("refuses a truncated log also after a cleanup tool has deleted all temporary files", async () => {
  await using other = new AgentProcess("server", {}, ["-bootstrap"]);
  await eventually("a leader", () => other.fetchLeader(), Boolean);
  for (let at = 0; at < 100; at += 1) {
    await fetch(`http://${other.address}:8500/v1/kv/${at}`, {
      method: "PUT",
      body: "x".repeat(500),
    });
  }
  await other.kill("SIGKILL");
  const wal = join(other.dataDirectory, "raft/wal");
  for (const name of readdirSync(wal)) {
    if (name.endsWith(".wal")) truncateSync(join(wal, name), 32 * 1024);
    if (name.endsWith(".tmp")) rmSync(join(wal, name));
  }
  other.start();
  const outcome = await eventually(
    "a leader or a refusal",
    async () => (other.isRunning ? await other.fetchLeader().catch(() => "") : other.output),
    (text) => (other.isRunning ? text !== "" : text.includes("[ERROR]")),
  );
  expect(outcome).toContain("the log is corrupt from entry");
});
