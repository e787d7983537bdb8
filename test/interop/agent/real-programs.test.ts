/**
 * Tests service discovery with real processes: the agent loads service definitions from a
 * directory, and removes services that fail their checks from its DNS and HTTP responses. The DNS
 * client is an independent implementation.
 *
 * @module-tag ci
 */
import { createSocket } from "node:dgram";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as dnsPacket from "dns-packet";
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  createDirectory,
  eventually,
  http,
  nextAddress,
  Program,
  startDevAgent,
  type AgentProcess,
} from "../harness/index.ts";

const ADDRESS = nextAddress();
const WEB_PORT = 18_080;
const TCP_PORT = 18_081;

let config: string;
/** The script check passes while this file exists. */
let flag: string;
let agent: AgentProcess;

const webServer = (): Program =>
  new Program([
    process.execPath,
    "-e",
    `require("http").createServer((q, r) => r.end("ok")).listen(${WEB_PORT}, "${ADDRESS}")`,
  ]);
const tcpServer = (): Program =>
  new Program([
    process.execPath,
    "-e",
    `require("net").createServer((s) => s.end()).listen(${TCP_PORT}, "${ADDRESS}")`,
  ]);

beforeAll(async () => {
  config = createDirectory();
  flag = join(createDirectory(), "healthy");
  writeFileSync(
    join(config, "web.hcl"),
    `service {
      name = "web"
      port = ${WEB_PORT}
      address = "${ADDRESS}"
      tags = ["v1"]
      check {
        http     = "http://${ADDRESS}:${WEB_PORT}/"
        interval = "1s"
        timeout  = "1m"
      }
    }`,
  );
  writeFileSync(
    join(config, "more.json"),
    JSON.stringify({
      services: [
        {
          name: "queue",
          port: TCP_PORT,
          check: { tcp: `${ADDRESS}:${TCP_PORT}`, interval: "1s" },
        },
        { name: "job", check: { args: ["test", "-e", flag], interval: "1s" } },
      ],
    }),
  );
  const flags = ["-enable-local-script-checks", `-config-dir=${config}`];
  agent = await startDevAgent({ name: "local", address: ADDRESS, flags });
});

afterAll(async () => {
  const code = await agent.kill("SIGTERM");
  // On SIGTERM a server exits without leaving the cluster. Consul's exit code for that is 1.
  expect(code).toBe(1);
});

async function dig(name: string, type: "A" | "SRV" = "A") {
  const socket = createSocket("udp4");
  try {
    return await new Promise<dnsPacket.DecodedMessage>((resolve, reject) => {
      socket.on("message", (bytes) => resolve(dnsPacket.decode(bytes)));
      socket.on("error", reject);
      socket.send(
        dnsPacket.encode({
          type: "query",
          id: 7,
          flags: 0,
          additionals: [],
          questions: [{ name, type, class: "IN" }],
        }),
        8600,
        ADDRESS,
      );
    });
  } finally {
    socket.close();
  }
}
const addresses = async (name: string): Promise<unknown[]> =>
  ((await dig(name)).answers ?? []).map((record) => ("data" in record ? record.data : undefined));

const passing = async (service: string): Promise<{ index: string; count: number }> => {
  const response = await http(ADDRESS, `/v1/health/service/${service}?passing`);
  return {
    index: String(response.headers["x-consul-index"]),
    count: (response.json() as unknown[]).length,
  };
};

test("removes a failed service from DNS and HTTP, and returns it again after recovery", async () => {
  expect(await addresses("web.service.consul")).toEqual([]);
  let web = webServer();
  await eventually(
    "web passes",
    () => passing("web"),
    ({ count }) => count === 1,
  );
  expect(await addresses("web.service.consul")).toEqual([ADDRESS]);
  expect((await dig("_web._v1.service.consul", "SRV")).answers).toMatchObject([
    { data: { port: WEB_PORT } },
  ]);

  const { index } = await passing("web");
  const blockingQuery = http(ADDRESS, `/v1/health/service/web?passing&index=${index}&wait=10m`);
  await web.kill("SIGKILL");
  const response = await blockingQuery;
  expect(response.json()).toEqual([]);
  expect(Number(response.headers["x-consul-index"])).toBeGreaterThan(Number(index));
  expect(await addresses("web.service.consul")).toEqual([]);

  const explained = await http(ADDRESS, "/v1/health/service/web?passing&explain");
  expect(explained.json()).toMatchObject({
    Instances: [],
    Excluded: [
      {
        Node: "local",
        ServiceID: "web",
        Reasons: [{ Kind: "check", CheckID: "service:web", Status: "critical" }],
      },
    ],
  });

  web = webServer();
  await eventually(
    "web is back",
    () => addresses("web.service.consul"),
    (found) => found.length === 1,
  );
  await web.kill("SIGKILL");
});

test("applies the results of TCP and script checks", async () => {
  const queue = tcpServer();
  await eventually(
    "queue passes",
    () => passing("queue"),
    ({ count }) => count === 1,
  );
  await queue.kill("SIGKILL");
  await eventually(
    "queue fails",
    () => passing("queue"),
    ({ count }) => count === 0,
  );

  expect((await passing("job")).count).toBe(0);
  writeFileSync(flag, "");
  await eventually(
    "job passes",
    () => passing("job"),
    ({ count }) => count === 1,
  );
  rmSync(flag);
  await eventually(
    "job fails",
    () => passing("job"),
    ({ count }) => count === 0,
  );
});

test("resolves an external service that was registered in the catalog", async () => {
  const body = JSON.stringify({
    Node: "google",
    Address: "8.8.8.8",
    Service: { Service: "search", Port: 80 },
  });
  await http(ADDRESS, "/v1/catalog/register", { method: "PUT", body });
  expect(await addresses("search.service.consul")).toEqual(["8.8.8.8"]);
  expect(await addresses("google.node.consul")).toEqual(["8.8.8.8"]);
});

test("refuses a lock to a second session, and releases it when the TTL check of the first one fails", async () => {
  const put = (path: string, body = "") => http(ADDRESS, path, { method: "PUT", body });
  const registerCheck = (TTL: string) =>
    put("/v1/agent/check/register", JSON.stringify({ Name: "alive", TTL, Status: "passing" }));
  await registerCheck("1h");
  const create = async (body: object): Promise<string> => {
    const response = await put("/v1/session/create", JSON.stringify(body));
    return (response.json() as { ID: string }).ID;
  };
  const first = await create({ NodeChecks: ["serfHealth", "alive"], LockDelay: "0s" });
  const second = await create({});
  expect((await put(`/v1/kv/leader?acquire=${first}`, "first")).body.trim()).toBe("true");
  expect((await put(`/v1/kv/leader?acquire=${second}`, "second")).body.trim()).toBe("false");
  const { headers } = await http(ADDRESS, "/v1/kv/leader");
  await registerCheck("1s");
  const released = await http(
    ADDRESS,
    `/v1/kv/leader?index=${String(headers["x-consul-index"])}&wait=10m`,
  );
  expect(released.json()).toMatchObject([{ LockIndex: 1 }]);
  expect(released.body).not.toContain("Session");
  expect((await put(`/v1/kv/leader?acquire=${second}`, "second")).body.trim()).toBe("true");
  // This failed node check would exclude all services of the node from the tests below.
  await put("/v1/agent/check/deregister/alive");
});

test("reloads the service definitions on SIGHUP", async () => {
  writeFileSync(join(config, "new.hcl"), 'service { name = "new" port = 1 }');
  agent.program.child.kill("SIGHUP");
  await eventually(
    "the new service is registered",
    () => passing("new"),
    ({ count }) => count === 1,
  );
  rmSync(join(config, "new.hcl"));
  agent.program.child.kill("SIGHUP");
  await eventually(
    "the new service is removed",
    () => passing("new"),
    ({ count }) => count === 0,
  );
});
