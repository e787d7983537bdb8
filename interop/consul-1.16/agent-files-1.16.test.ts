/**
 * Consul starts on the data directory of a Rollcall client agent, and ignores the checksums and lists that Rollcall adds.
 * @module-tag consul-1_16
 */
import { expect, test } from "vitest";
import { readWhenAvailable } from "../cluster/release-records.ts";
import { AgentProcess } from "../harness/index.ts";
import { send } from "./move-workload.ts";

const KEY = "pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";

test("Consul reads the keyring, the services, the checks and their states", async () => {
  await using agent = new AgentProcess("client", { flags: [`-encrypt=${KEY}`] });
  const { address } = agent;
  await readWhenAvailable(address, "/v1/agent/self");
  await send(address, "PUT", "/v1/agent/service/register", { Name: "web", Check: { TTL: "1h" } });
  await send(address, "PUT", "/v1/agent/check/pass/service:web");
  await agent.kill("SIGKILL");

  agent.start({ implementation: "consul-1.16", flags: [] });
  expect(await readWhenAvailable(address, "/v1/agent/checks")).toMatchObject({
    "service:web": { ServiceName: "web", Status: "passing" },
  });
  expect(await readWhenAvailable(address, "/v1/agent/self")).toMatchObject({
    Stats: { serf_lan: { encrypted: "true" } },
  });
});
