/**
 * Tests HAProxy's service discovery over DNS (`resolvers`, `server-template`): SRV and address
 * records, over UDP and TCP, with the policy of docs/develop/integrations.md. HAProxy's stats
 * socket lists the servers of each backend, and requests to its frontend reach them.
 *
 * @module-tag haproxy
 * @module-tag nightly
 */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createDirectory, eventually, nextAddress, Program } from "../harness/index.ts";
import { putAsRoot, startAgentWithAcls, ToolToken } from "./tool-policies.ts";

const AGENT = nextAddress();
const HAPROXY = nextAddress();
const FRONTEND_PORT = 18_134;
const FIRST = { ID: "web-1", Address: nextAddress(), Port: 18_135 };
const SECOND = { ID: "web-2", Address: nextAddress(), Port: 18_136 };
const API_PORT = 18_137;
/** Each at its own address, since HAProxy ignores further instances at the same address. */
const INSTANCE_COUNT = 60;

let statsSocket: string;
/** The agent uses it for DNS queries. */
let token: ToolToken;
let haproxy: Program;
const servers: Server[] = [];

const resolvers = (name: string, nameserver: string): string => `
resolvers ${name}
  nameserver agent ${nameserver}
  accepted_payload_size 8192
  timeout resolve 200ms
  timeout retry 200ms
  hold valid 200ms
  hold nx 200ms
  hold obsolete 200ms
`;
const createConfig = (): string => `
global
  stats socket ${statsSocket} mode 600 level admin
defaults
  mode http
  timeout connect 2m
  timeout client 2m
  timeout server 2m
  default-server init-addr none resolve-prefer ipv4
${resolvers("udp", `${AGENT}:8600`)}
${resolvers("tcp", `tcp@${AGENT}:8600`)}
frontend front
  bind ${HAPROXY}:${FRONTEND_PORT}
  default_backend by_srv
backend by_srv
  balance roundrobin
  server-template web 4 _web._tcp.service.consul resolvers udp
backend by_address
  server-template api 4 api.service.consul:${API_PORT} resolvers udp
backend by_tcp
  server-template many ${INSTANCE_COUNT} _many._tcp.service.consul resolvers tcp
`;

/** Returns the `address:port` of the backend's active servers, sorted. */
async function activeServers(backend: string): Promise<readonly string[]> {
  const socket = connect(statsSocket);
  socket.write("show stat\n");
  const [header = "", ...lines] = (await text(socket)).replace(/^# /, "").trim().split("\n");
  const names = header.split(",");
  const rows = lines.map((line) => {
    const fields = line.split(",");
    return (name: string): string => fields[names.indexOf(name)] ?? "";
  });
  return rows
    .filter((field) => field("pxname") === backend && field("svname") !== "BACKEND")
    .filter((field) => !field("status").startsWith("MAINT"))
    .map((field) => field("addr"))
    .sort();
}
const waitForServers = (backend: string, expected: readonly string[]): Promise<readonly string[]> =>
  eventually(
    `the servers of ${backend} are ${expected.join(" ")}`,
    () => activeServers(backend),
    (found) => found.join(" ") === expected.join(" "),
  );
const addressOf = ({ Address, Port }: { Address: string; Port: number }): string =>
  `${Address}:${Port}`;

const put = (path: string, body?: object): Promise<void> => putAsRoot(AGENT, path, body);
const register = (Name: string, instance: { ID: string; Address: string; Port: number }) =>
  put("/v1/agent/service/register", {
    Name,
    ...instance,
    Check: { CheckID: instance.ID, TTL: "1h", Status: "passing" },
  });

/**
 * Sends a request through the frontend. Returns the ID of the instance that responded, or the error
 * status.
 */
async function requestThroughProxy(): Promise<string> {
  const response = await fetch(`http://${HAPROXY}:${FRONTEND_PORT}/`);
  return response.status === 200 ? response.text() : String(response.status);
}

beforeAll(async () => {
  const directory = createDirectory();
  statsSocket = join(directory, "stats");
  await startAgentWithAcls({ address: AGENT, name: "local" });
  token = await ToolToken.create(AGENT, "dns");
  await put("/v1/agent/token/dns", { Token: token.secret });
  for (const { ID, Address, Port } of [FIRST, SECOND]) {
    const server = createServer((_request, response) => response.end(ID));
    server.listen(Port, Address);
    await once(server, "listening");
    servers.push(server);
  }
  writeFileSync(join(directory, "haproxy.cfg"), createConfig());
  haproxy = new Program(["haproxy", "-db", "-f", join(directory, "haproxy.cfg")]);
  await eventually(
    "HAProxy responds",
    () => activeServers("by_srv"),
    () => true,
  );
});
afterAll(async () => {
  await haproxy[Symbol.asyncDispose]();
  for (const server of servers) {
    server.closeAllConnections();
    server.close();
  }
});

test("adds and removes servers by SRV record, and forwards requests to them", async () => {
  expect(await activeServers("by_srv")).toEqual([]);
  expect(await requestThroughProxy()).toBe("503");

  await register("web", FIRST);
  await waitForServers("by_srv", [addressOf(FIRST)]);
  expect(await requestThroughProxy()).toBe(FIRST.ID);

  await register("web", SECOND);
  await waitForServers("by_srv", [addressOf(FIRST), addressOf(SECOND)]);
  const both = [await requestThroughProxy(), await requestThroughProxy()];
  expect(both.sort()).toEqual([FIRST.ID, SECOND.ID]);

  await put(`/v1/agent/check/fail/${FIRST.ID}`);
  await waitForServers("by_srv", [addressOf(SECOND)]);
  expect([await requestThroughProxy(), await requestThroughProxy()]).toEqual([
    SECOND.ID,
    SECOND.ID,
  ]);

  await put(`/v1/agent/check/pass/${FIRST.ID}`);
  await waitForServers("by_srv", [addressOf(FIRST), addressOf(SECOND)]);

  await put(`/v1/agent/service/deregister/${SECOND.ID}`);
  await waitForServers("by_srv", [addressOf(FIRST)]);
  await put(`/v1/agent/service/deregister/${FIRST.ID}`);
  await waitForServers("by_srv", []);
});

test("adds and removes servers by address record", async () => {
  const [one, two] = ["10.9.1.1", "10.9.1.2"].map((Address, i) => ({
    ID: `api-${i}`,
    Address,
    Port: API_PORT,
  })) as [typeof FIRST, typeof FIRST];
  await register("api", one);
  await register("api", two);
  // The template has four servers, so some have the same address.
  await eventually(
    "both addresses are used",
    () => activeServers("by_address"),
    (found) =>
      new Set(found).size === 2 &&
      [one, two].every((instance) => found.includes(addressOf(instance))),
  );
  await put(`/v1/agent/service/deregister/${one.ID}`);
  await eventually(
    "one address is left",
    () => activeServers("by_address"),
    (found) => found.length > 0 && found.every((address) => address === addressOf(two)),
  );
  await put(`/v1/agent/service/deregister/${two.ID}`);
  await waitForServers("by_address", []);
});

test("adds and removes 60 servers over TCP", async () => {
  const instances = Array.from({ length: INSTANCE_COUNT }, (_, i) => ({
    ID: `many-${i}`,
    Address: `10.9.0.${i}`,
    Port: 80,
  }));
  for (const instance of instances) await register("many", instance);
  await waitForServers("by_tcp", instances.map(addressOf).sort());
  for (const { ID } of instances.slice(1)) await put(`/v1/agent/service/deregister/${ID}`);
  await waitForServers("by_tcp", instances.slice(0, 1).map(addressOf));
});

test("needs every rule of the policy for DNS", async () => {
  await register("web", FIRST);
  for (const rule of token.rules) {
    await waitForServers("by_srv", [addressOf(FIRST)]);
    await token.without(rule, () => waitForServers("by_srv", []).then(() => {}));
  }
});
