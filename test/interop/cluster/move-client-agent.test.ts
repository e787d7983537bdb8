/**
 * A client agent changes between Consul and Rollcall, with the same arguments and data directory.
 *
 * @module-tag consul-1_16
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { send, TOKEN } from "../consul-1.16/move-workload.ts";
import { AgentProcess, eventually, type Implementation } from "../harness/index.ts";
import { readWhenAvailable } from "./release-records.ts";

const ENCRYPT = "-encrypt=pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=";
/** The server never marks the restarting client as failed. */
const SETTINGS = `-hcl=connect { enabled = true } enable_script_checks = true
  gossip_lan { suspicion_mult = 300 }
  acl { enabled = true default_policy = "deny" enable_token_persistence = true tokens { master = "${TOKEN}" } }`;
const Interval = "100000h";

const CHECKS = [
  { TTL: "1h", Notes: "updated by the test", DeregisterCriticalServiceAfter: "90m" },
  { HTTP: "https://127.0.0.1:1/", Method: "POST", Header: { A: ["b"] }, Body: "c", Interval },
  { TCP: "127.0.0.1:1", Interval, Timeout: "3s", SuccessBeforePassing: 2 },
  { GRPC: "127.0.0.1:1/a", GRPCUseTLS: true, TLSSkipVerify: true, Interval },
  { Args: ["true"], Interval },
  { DockerContainerID: "a", Shell: "/bin/sh", Args: ["true"], Interval },
  { UDP: "127.0.0.1:1", Interval, FailuresBeforeWarning: 1, FailuresBeforeCritical: 2 },
  { H2PING: "127.0.0.1:1", H2PingUseTLS: false, Interval },
];
const SIDECAR = { Proxy: { Upstreams: [{ DestinationName: "db", LocalBindPort: 9000 }] } };

/** Returns the ID and the registrations of an agent. Only TTL checks keep their results. */
async function describeAgent(address: string): Promise<object> {
  type Checks = Record<string, { readonly Type: string }>;
  const checks = Object.values(await send<Checks>(address, "GET", "/v1/agent/checks"));
  const self = await send<{ Config: { NodeID: string } }>(address, "GET", "/v1/agent/self");
  return {
    id: self.Config.NodeID,
    services: await send(address, "GET", "/v1/agent/services"),
    checks: checks.map((one) => (one.Type === "ttl" ? one : { ...one, Status: "", Output: "" })),
  };
}

test("keeps its ID, members, keys, tokens, services and checks between Consul and Rollcall", async () => {
  const options = { implementation: "consul-1.16", flags: [SETTINGS, ENCRYPT] } as const;
  await using server = new AgentProcess("server", options, ["-bootstrap"]);
  await using client = new AgentProcess("client", options);
  const { address } = client;
  const put = (path: string, body?: unknown) => send(address, "PUT", `/v1/${path}`, body);
  const createToken = async (Name: string, Rules: string): Promise<string> => {
    await put("acl/policy", { Name, Rules });
    return ((await put("acl/token", { Policies: [{ Name }] })) as { SecretID: string }).SecretID;
  };
  await readWhenAvailable(server.address, "/v1/acl/token/self");
  // Later starts have neither retry_join nor encrypt, and so need the files in serf/.
  const join = () => send(server.address, "PUT", `/v1/agent/join/${address}`);
  await eventually("the client has joined", join, () => true);
  await readWhenAvailable(address, "/v1/acl/token/self");
  // The agent's token cannot write the checks of services, which need the tokens of their
  // files.
  const Token = await createToken("node", 'node_prefix "" { policy = "write" }');
  await put("agent/token/agent", { Token });
  await put("agent/token/default", { Token });
  const web = { Name: "web", Address: "127.0.0.1", Port: 80, Tags: ["a"], Meta: { b: "c" } };
  await put("agent/service/register", {
    ...web,
    Checks: CHECKS,
    Connect: { SidecarService: SIDECAR },
  });
  await put("agent/service/register", { Name: "gateway", Kind: "mesh-gateway", Port: 443 });
  await put("agent/check/register", { Name: "memory", TTL: "1h" });
  await put("agent/maintenance?enable=true&reason=move");
  await put("agent/service/maintenance/web?enable=true");

  const readCatalog = async (): Promise<unknown> =>
    send(server.address, "GET", `/v1/health/node/${client.name}`);
  const describe = () => describeAgent(address);
  let isPassing = false;
  async function changeTo(implementation: Implementation): Promise<void> {
    isPassing = !isPassing;
    await put(`agent/check/${isPassing ? "pass" : "warn"}/service:web:1?note=before`);
    const before = await describe();
    await client.kill("SIGKILL");
    client.start({ implementation, flags: [SETTINGS] });
    await expect.poll(describe).toEqual(before);
    const readWithDefaultToken = async () => (await client.request("/v1/catalog/nodes")).body;
    await expect.poll(readWithDefaultToken).toContain(server.address);
    await put(`agent/check/fail/service:web:1?note=${implementation}`);
    const updated = { CheckID: "service:web:1", Status: "critical", Output: implementation };
    await expect.poll(readCatalog).toContainEqual(expect.objectContaining(updated));
  }
  await eventually(
    "the client has stored the address of the server",
    async () => readFileSync(`${client.dataDirectory}/serf/local.snapshot`, "utf8"),
    (text) => text.includes(server.address),
  );
  await changeTo("rollcall");
  await put("agent/service/register", { Name: "added", Check: { TTL: "1h" } });
  await changeTo("consul-1.16");
  // Rollcall's lists of checks still name these.
  for (const id of ["memory", "service:added"]) await put(`agent/check/deregister/${id}`);
  await put("agent/maintenance?enable=false");
  await put("agent/service/maintenance/web?enable=false");
  await changeTo("rollcall");
});
