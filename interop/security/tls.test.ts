/**
 * Mutual TLS and access control in a datacenter of Rollcall and Consul: each program leads, follows, and is a client with a
 * certificate from the servers (`auto_encrypt`), and each calls the other in another datacenter. The certificates of the servers are
 * those of `consul tls`.
 */
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { connect as connectTls } from "node:tls";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Certificates } from "../harness/certificates.ts";
import {
  fetchLeader,
  ServerFleet,
  waitForLeader,
  waitForVoters,
  type Implementation,
} from "../harness/server-fleet.ts";
import { eventually, http, ROLLCALL, run } from "../harness/testkit.ts";

const CONSUL = "127.0.88.1";
const ROLLCALL_1 = "127.0.88.2";
const ROLLCALL_2 = "127.0.88.3";
const CLIENTS = { consul: "127.0.88.4", rollcall: "127.0.88.5" } as const;
/** Servers of other datacenters. */
const DC2_CONSUL = "127.0.88.6";
const DC3_ROLLCALL = "127.0.88.7";

const certificates = new Certificates();
const fleet = new ServerFleet([
  '-hcl=autopilot { server_stabilization_time = "1s" }',
  "-retry-interval-wan=1s",
]);
afterAll(async () => {
  await fleet[Symbol.asyncDispose]();
  certificates[Symbol.dispose]();
});

const TOKEN = "11111111-2222-4333-8444-555555555555";
const authorized = { headers: { "X-Consul-Token": TOKEN } };

/** Settings that require TLS for every connection, and a token for every request. */
const secure = (tokens: string): string => `${certificates.ca}
  verify_incoming = true verify_outgoing = true verify_server_hostname = true
  encrypt = "${Buffer.alloc(32, 7).toString("base64")}" ports { https = 8501 }
  acl { enabled = true default_policy = "deny" tokens { agent = "${TOKEN}" ${tokens} } }`;

/** Servers use the token also for requests without one, so that the test can wait for them. */
const server = (datacenter = "dc1"): string => `-hcl=datacenter = "${datacenter}"
  ${secure(`master = "${TOKEN}" default = "${TOKEN}"`)}
  ${certificates.files("server", datacenter)} auto_encrypt { allow_tls = true }`;
const client = (): string => `-hcl=${secure("")} auto_encrypt { tls = true }`;

function start(address: string, implementation: Implementation, flags: readonly string[]): void {
  fleet.start({ name: nameOf(address), address, implementation }, flags);
}
const nameOf = (address: string): string => `s${address.split(".")[3]}`;

/** Writes a key through an agent, and reads it through another one. */
async function expectWritable(by: string, readBy: string, query = ""): Promise<void> {
  const key = `/v1/kv/${by}-${readBy}`;
  await eventually(
    `${by} writes`,
    () => http(by, `${key}${query}`, { ...authorized, method: "PUT", body: "a" }),
    ({ body }) => body === "true",
    40_000,
  );
  const { body } = await http(readBy, `${key}?raw${query.replace("?", "&")}`, authorized);
  expect(body).toBe("a");
}

beforeAll(async () => {
  await certificates.createCa();
  for (const datacenter of ["dc1", "dc2", "dc3"]) await certificates.create("server", datacenter);
  start(CONSUL, "consul", [server(), "-bootstrap"]);
  const join1 = `-retry-join=${CONSUL}`;
  start(ROLLCALL_1, "rollcall", [server(), join1]);
  start(ROLLCALL_2, "rollcall", [server(), join1]);
  for (const implementation of ["consul", "rollcall"] as const) {
    const address = CLIENTS[implementation];
    const spec = { name: `c-${implementation}`, address, implementation };
    fleet.startClient(spec, [client(), join1, `-retry-join=${ROLLCALL_1}`]);
  }
  const joinWan = `-retry-join-wan=${ROLLCALL_1}`;
  start(DC2_CONSUL, "consul", [server("dc2"), "-bootstrap", joinWan]);
  start(DC3_ROLLCALL, "rollcall", [server("dc3"), "-bootstrap", joinWan]);
  await waitForLeader([CONSUL, ROLLCALL_1, ROLLCALL_2]);
}, 60_000);

test("Consul leads, and all agents write through it", async () => {
  expect(await waitForLeader([CONSUL, ROLLCALL_1, ROLLCALL_2])).toBe(CONSUL);
  await waitForVoters(CONSUL, [CONSUL, ROLLCALL_1, ROLLCALL_2].map(nameOf));
  await expectWritable(ROLLCALL_1, CONSUL);
  await expectWritable(CLIENTS.consul, ROLLCALL_2);
  await expectWritable(CLIENTS.rollcall, CLIENTS.consul);
}, 90_000);

test("snapshots pass between the programs", async () => {
  for (const client of Object.values(CLIENTS)) {
    const file = certificates.path(`${client}.snap`);
    const flag = `-http-addr=${client}:8500`;
    // Between Consul's own agents, a response is lost at times: the server resets the connection.
    const attempt = (program: string, command: string) =>
      eventually(
        `${program} snapshot ${command} through ${client}`,
        () => run([program, "snapshot", command, flag, `-token=${TOKEN}`, file]),
        ({ code }) => code === 0,
      );
    await attempt(ROLLCALL, "save");
    await attempt("consul", "restore");
  }
});

test("calls to other datacenters use TLS in both directions", async () => {
  await expectWritable(ROLLCALL_1, DC2_CONSUL, "?dc=dc2");
  await expectWritable(CLIENTS.rollcall, DC3_ROLLCALL, "?dc=dc3");
  await expectWritable(DC2_CONSUL, DC3_ROLLCALL, "?dc=dc1");
  await expectWritable(DC3_ROLLCALL, DC2_CONSUL, "?dc=dc2");
});

test("a client without a certificate gets nowhere", async () => {
  for (const address of Object.values(CLIENTS)) {
    expect(await http(address, "/v1/kv/a")).toMatchObject({ status: 403 });
  }
  for (const address of [CONSUL, ROLLCALL_1, CLIENTS.rollcall]) {
    expect(await outcomeOf(address, 8501, "GET / HTTP/1.0\r\n\r\n")).toBe("closed");
  }
  for (const address of [CONSUL, ROLLCALL_1]) {
    // A multiplexed connection, and one for Raft.
    for (const first of ["\u0004", "\u0001"]) {
      const plaintext = connect({ host: address, port: 8300 });
      plaintext.write(first, "latin1");
      expect(await answerOf(plaintext)).toBe("closed");
    }
  }
});

/** Sends a text over TLS without a client certificate. */
function outcomeOf(host: string, port: number, text: string): Promise<string> {
  const stream = connectTls({ host, port, rejectUnauthorized: false });
  stream.write(text);
  return answerOf(stream);
}

function answerOf(stream: Duplex): Promise<string> {
  return new Promise((resolve) => {
    stream.on("error", () => {});
    stream.on("data", (bytes: Buffer) => resolve(bytes.toString("latin1")));
    stream.on("close", () => resolve("closed"));
  });
}

test("Rollcall leads, and Consul follows", async () => {
  await fleet.kill(nameOf(CONSUL), "SIGKILL");
  await eventually(
    "a Rollcall server leads",
    () => fetchLeader(ROLLCALL_1),
    (leader) => leader === ROLLCALL_1 || leader === ROLLCALL_2,
  );
  start(CONSUL, "consul", [server(), `-retry-join=${ROLLCALL_1}`]);
  await waitForLeader([CONSUL, ROLLCALL_1, ROLLCALL_2]);
  await expectWritable(CONSUL, ROLLCALL_1);
  await expectWritable(CLIENTS.consul, CLIENTS.rollcall);
});
