/**
 * A server starts on the data directory of a killed server of Consul 1.16.4, and returns the lists
 * that Consul returned. `RECORD=1` rewrites the recording.
 *
 * @module-tag ci
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { readEveryList, RECORD_SETTINGS, writeEveryRecord } from "../cluster/every-record.ts";
import { runOrThrow } from "../cluster/previous-release.ts";
import { readWhenAvailable } from "../cluster/release-records.ts";
import {
  AgentProcess,
  createDirectory,
  RECORDED_ADDRESSES,
  type AgentOptions,
} from "../harness/index.ts";
import { send, TOKEN } from "./move-workload.ts";

const ARCHIVE = fileURLToPath(new URL("../testdata/server-1.16.tgz", import.meta.url));
const LISTS = "lists";
const ADDRESS = RECORDED_ADDRESSES.consulServer;
/** Years later, the leader replaces certificates of the mesh. */
const AGING = "connect/ca/roots";

const startServer = (options: AgentOptions): AgentProcess =>
  new AgentProcess("server", { name: "s1", address: ADDRESS, ...options }, [
    "-bootstrap",
    `-hcl=${RECORD_SETTINGS} raft_trailing_logs = 20 encrypt = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="
      acl { enabled = true default_policy = "deny" enable_token_persistence = true tokens { master = "${TOKEN}" } }`,
  ]);

async function record(): Promise<void> {
  await using server = startServer({ implementation: "consul-1.16" });
  await readWhenAvailable(ADDRESS, "/v1/acl/token/self");
  await send(ADDRESS, "PUT", "/v1/agent/token/default", { Token: TOKEN });
  await writeEveryRecord(server);
  const lists = await readEveryList(server);
  await server.kill("SIGKILL");
  writeFileSync(join(server.dataDirectory, LISTS), JSON.stringify(lists));
  // With server_metadata.json, a server refuses to start after a week.
  const omitted = "--exclude=server_metadata.json";
  await runOrThrow(["tar", "-czf", ARCHIVE, omitted, "-C", server.dataDirectory, "."]);
}

test("a server returns the lists of Consul 1.16.4 from its data directory", async () => {
  if (process.env["RECORD"] === "1") await record();
  const dataDirectory = createDirectory();
  await runOrThrow(["tar", "-xzf", ARCHIVE, "-C", dataDirectory]);
  const recorded = JSON.parse(readFileSync(join(dataDirectory, LISTS), "utf8")) as object;
  // The recording has an external node, whose check must not leave this machine.
  await using server = startServer({ dataDirectory, flags: ["-hcl=external_check_targets = []"] });
  await expect
    .poll(() => readEveryList(server), { interval: 500 })
    .toEqual({ ...recorded, [AGING]: expect.any(Object) });
});
