/**
 * Notifications from real servers with TLS and ACLs that deny, to a receiver with HTTPS. The tests
 * wait for the real delays of the product, so they take minutes.
 *
 * @module-tag nightly
 */
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import { expect, test } from "vitest";
import type { JsonMessage } from "../../../src/agent/notify/testkit.ts";
import {
  createDirectory,
  eventually,
  nextAddress,
  ROLLCALL,
  run,
  startCluster,
  tagsOf,
  type AgentProcess,
} from "../harness/index.ts";

const ROOT = "5e551011-0000-4000-8000-000000000001";
const READER = "5e551011-0000-4000-8000-000000000002";
const LEAST_RULES =
  'operator = "read" node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';

/** The default of `after`, and the time for which a problem must be absent. */
const [OPEN_MS, END_MS] = [15_000, 60_000];
const LATE_MAX_MS = 10_000;

/** Creates an authority, and certificates for the servers of both datacenters and the receiver. */
async function createCertificates(receiverAddress: string): Promise<string> {
  const directory = createDirectory();
  for (const args of [
    "ca create",
    "cert create -server -dc=dc1",
    "cert create -server -dc=dc2",
    `cert create -server -dc=chat -additional-ipaddress=${receiverAddress}`,
  ]) {
    const result = await run(["env", `--chdir=${directory}`, ROLLCALL, "tls", ...args.split(" ")]);
    expect(result.code, result.stderr).toBe(0);
  }
  return directory;
}

const secureFlag = (directory: string, datacenter: string): string => `-hcl=
  primary_datacenter = "dc1"
  # Consul would remove a killed server at once, which leaves only a warning.
  autopilot { cleanup_dead_servers = false }
  encrypt = "pUqJrVyVRj5jsiYEkM/tFQ=="
  tls {
    defaults {
      ca_file = "${directory}/consul-agent-ca.pem"
      cert_file = "${directory}/${datacenter}-server-consul-0.pem"
      key_file = "${directory}/${datacenter}-server-consul-0-key.pem"
    }
    internal_rpc { verify_incoming = true verify_outgoing = true verify_server_hostname = true }
  }
  acl {
    enabled = true default_policy = "deny" down_policy = "extend-cache" enable_token_replication = true
    tokens { initial_management = "${ROOT}" agent = "${ROOT}" replication = "${ROOT}" }
  }`;

async function startReceiver(directory: string, address: string) {
  const requests: { path: string; body: string; atMs: number }[] = [];
  const [cert, key] = ["", "-key"].map((suffix) =>
    readFileSync(`${directory}/chat-server-consul-0${suffix}.pem`),
  );
  const server = createServer({ cert, key }, (request, response) => {
    let body = "";
    request.setEncoding("utf8").on("data", (chunk: string) => (body += chunk));
    request.on("end", () => {
      requests.push({ path: request.url ?? "", body, atMs: performance.now() });
      response.end();
    });
  });
  await new Promise<void>((resolve) => server.listen(8443, address, resolve));

  const messagesOf = (path: string) =>
    requests
      .filter((request) => request.path === path)
      .map(({ body, atMs }) => ({ ...(JSON.parse(body) as JsonMessage), atMs }));
  return {
    requests,
    messagesOf,
    /** Waits for a message that arrives after this call, and returns how late it is, in ms. */
    async receive(path: string, text: RegExp, dueInMs: number): Promise<number> {
      const nowMs = performance.now();
      const isWanted = ({ Text, atMs }: JsonMessage & { atMs: number }): boolean =>
        atMs >= nowMs && text.test(Text);
      const all = await eventually(
        `a message with ${text}`,
        async () => messagesOf(path),
        (messages) => messages.some(isWanted),
      );
      return Math.round((all.find(isWanted)?.atMs ?? Infinity) - nowMs - dueInMs);
    },
    [Symbol.dispose]: () => void server.close(),
  };
}

async function put(agent: AgentProcess, path: string, body: object = {}): Promise<void> {
  await eventually(
    `${agent.name} accepts ${path}`,
    () => agent.request(`/v1/${path}`, { method: "PUT", body: JSON.stringify(body) }),
    ({ status }) => status === 200,
  );
}

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  const title = `a receiver learns of each failure in time, with a leader of ${implementation}`;
  test.concurrent(title, { tags: tagsOf(implementation) }, async () => {
    const address = nextAddress();
    const directory = await createCertificates(address);
    using receiver = await startReceiver(directory, address);
    // Consul cannot report these topics.
    const ignore = 'ignore = ["backups", "certificates", "disks", "quota"]';
    const notify = `-hcl=notify {
      token = "${READER}"
      heartbeat_url = "https://${address}:8443/beat"
      receiver "ops" { url = "https://${address}:8443/ops" ${ignore} }
      receiver "all" { url = "https://${address}:8443/all" ${ignore} level = "warning" }
    }`;
    const sending = { flags: [notify], env: { SSL_CERT_FILE: `${directory}/consul-agent-ca.pem` } };
    await using dc1 = await startCluster({
      servers: [implementation, sending, sending],
      bootstrap: "first",
      flags: [secureFlag(directory, "dc1")],
      token: ROOT,
    });
    await using dc2 = await startCluster({
      dc: "dc2",
      joinWan: dc1,
      flags: [secureFlag(directory, "dc2")],
      token: ROOT,
    });
    const [leader, sender, spare] = dc1.servers as [AgentProcess, AgentProcess, AgentProcess];
    await put(leader, "acl/policy", { Name: "status", Rules: LEAST_RULES });
    await put(leader, "acl/token", { SecretID: READER, Policies: [{ Name: "status" }] });
    await put(spare, "agent/service/register", {
      Name: "shop",
      Check: { TTL: "1h", Status: "passing" },
    });
    await dc1.waitForVoters();
    await receiver.receive("/ops", /no open problems \(from s2\)/, 0);

    const lateMs: Record<string, number> = {};
    await put(spare, "agent/check/fail/service:shop");
    lateMs["failure"] = await receiver.receive("/ops", /^CRITICAL shop: 0 of 1/m, OPEN_MS);

    await put(spare, "agent/check/pass/service:shop");
    const recovery = receiver.receive("/ops", /^RESOLVED shop: 1 of 1/m, END_MS);
    await dc2[Symbol.asyncDispose]();
    lateMs["datacenter"] = await receiver.receive("/all", /^WARNING dc2 is unreachable/m, OPEN_MS);
    lateMs["recovery"] = await recovery;

    const flags = [`-http-addr=${spare.address}:8500`, `-token=${ROOT}`];
    expect(await run([ROLLCALL, "notify", "test", ...flags])).toMatchObject({
      stdout: "ops: delivered by s2 (status 200)\nall: delivered by s2 (status 200)\n",
    });
    expect(await dc1.waitForLeader()).toBe(leader);

    // The next two problems exist from the moment at which the last server can know of them.
    await sender.kill("SIGKILL");
    await eventually(
      "gossip notices",
      async () => spare.output,
      (log) => log.includes("EventMemberFailed: s2 "),
    );
    lateMs["sender"] = await receiver.receive("/ops", /from s3\)\nCRITICAL s2 is/, OPEN_MS);

    await leader.kill("SIGKILL");
    await eventually(
      "the leader is lost",
      () => spare.fetchLeader(),
      (known) => known === "",
    );
    lateMs["quorum"] = await receiver.receive("/ops", /^CRITICAL Servers: No leader/m, OPEN_MS);

    const texts = receiver.messagesOf("/all").map(({ Text }) => Text);
    console.log(`${implementation}: late by ${JSON.stringify(lateMs)} ms\n${texts.join("\n")}`);
    expect(Math.max(...Object.values(lateMs))).toBeLessThanOrEqual(LATE_MAX_MS);
    expect(texts.join("\n").match(/^(RESOLVED|GONE) .*/gm)).toEqual([
      expect.stringContaining("RESOLVED shop"),
    ]);
    expect(receiver.requests.filter(({ path }) => path === "/beat").length).toBeGreaterThan(1);
  });
}
