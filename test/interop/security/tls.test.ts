/**
 * Mutual TLS and access control in a datacenter of Rollcall and another program, which is Consul or
 * Rollcall again: each leads, follows, and is a client with a certificate from the servers
 * (`auto_encrypt`), and each calls the other in another datacenter.
 *
 * @module-tag extended
 */
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { connect as connectTls } from "node:tls";
import { beforeAll, describe, expect, test } from "vitest";
import {
  Certificates,
  Cluster,
  eventually,
  http,
  PROGRAMS,
  ROLLCALL,
  run,
  tagsOf,
  type AgentProcess,
  type Implementation,
} from "../harness/index.ts";
import { MANAGEMENT } from "./send-with-token.ts";
import { waitForCa } from "./wait-for-ca.ts";

for (const other of ["rollcall", "consul-1.16"] as const) {
  describe(`the other program is ${other}`, { tags: tagsOf(other) }, () => defineTests(other));
}

function defineTests(other: Implementation): void {
  const certificates = new Certificates();
  let dc1: Cluster;
  /** The agents of all datacenters. */
  let agents: readonly AgentProcess[];

  const agent = (name: string): AgentProcess =>
    agents.find((one) => one.name === name) as AgentProcess;

  /** Settings that require TLS for every connection, and a token for every request. */
  const secure = (tokens: string): string => `${certificates.ca}
  verify_incoming = true verify_outgoing = true verify_server_hostname = true
  encrypt = "${Buffer.alloc(32, 7).toString("base64")}" ports { https = 8501 }
  acl { enabled = true default_policy = "deny" tokens { agent = "${MANAGEMENT}" ${tokens} } }`;

  const serverFlags = (datacenter: string): string[] => [
    `-hcl=${secure(`master = "${MANAGEMENT}"`)} ${certificates.files("server", datacenter)} auto_encrypt { allow_tls = true }`,
  ];

  /** Waits until these agents can call the leader of a datacenter. */
  async function waitForRoute(names: readonly string[], datacenter: string): Promise<void> {
    for (const name of names) {
      await eventually(
        `${name} reaches ${datacenter}`,
        () => agent(name).request(`/v1/kv/none?consistent&dc=${datacenter}`),
        ({ status }) => status === 404,
      );
    }
  }

  /** Writes a key through an agent, and reads it through another one. */
  async function expectWritable(by: string, readBy: string, datacenter = "dc1"): Promise<void> {
    await waitForRoute([by, readBy], datacenter);
    const key = `/v1/kv/${by}-${readBy}?dc=${datacenter}`;
    expect((await agent(by).request(key, { method: "PUT", body: "a" })).body).toBe("true");
    expect((await agent(readBy).request(`${key}&raw`)).body).toBe("a");
  }

  beforeAll(async () => {
    await certificates.createCa();
    for (const datacenter of ["dc1", "dc2", "dc3"]) await certificates.create("server", datacenter);
    dc1 = new Cluster({
      servers: [
        { name: "other", implementation: other },
        { name: "rollcall-1" },
        { name: "rollcall-2" },
      ],
      bootstrap: "first",
      serverFlags: [
        ...serverFlags("dc1"),
        // The leader stays on a busy machine, and a restarted server stays a voter.
        "-hcl=performance { raft_multiplier = 5 }",
        '-hcl=autopilot { server_stabilization_time = "1s" cleanup_dead_servers = false }',
      ],
      clientFlags: [`-hcl=${secure("")} auto_encrypt { tls = true }`],
      token: MANAGEMENT,
    });
    const others = (
      [
        ["dc2", "dc2-other", other],
        ["dc3", "dc3-rollcall", "rollcall"],
      ] as const
    ).flatMap(([datacenter, name, implementation]) => {
      return new Cluster({
        dc: datacenter,
        servers: [{ name, implementation }],
        serverFlags: serverFlags(datacenter),
        joinWan: dc1,
        token: MANAGEMENT,
      }).servers;
    });
    for (const server of dc1.servers) await waitForCa(server);
    dc1.addClient({ name: "other-client", implementation: other });
    dc1.addClient({ name: "rollcall-client" });
    agents = [...dc1.agents, ...others];
    await dc1.waitForVoters();
    return () => Promise.all(agents.map((one) => one.kill("SIGKILL")));
  });

  test("the other program leads, and all agents write through it", async () => {
    expect((await dc1.waitForLeader()).name).toBe("other");
    await expectWritable("rollcall-1", "other");
    await expectWritable("other-client", "rollcall-2");
    await expectWritable("rollcall-client", "other-client");
  });

  test("snapshots pass between the programs", async () => {
    for (const { name, address, implementation } of dc1.clients) {
      const args = [
        `-http-addr=${address}:8500`,
        `-token=${MANAGEMENT}`,
        certificates.path(`${name}.snap`),
      ];
      for (const command of [
        [ROLLCALL, "snapshot", "save"],
        [PROGRAMS[other], "snapshot", "restore"],
      ]) {
        const send = () => run([...command, ...args]);
        // Between Consul's own agents, the server's reset sometimes destroys a response.
        const result = await (implementation === "rollcall"
          ? send()
          : eventually(command.join(" "), send, ({ code }) => code === 0));
        expect(result).toMatchObject({ code: 0 });
      }
    }
  });

  test("calls to other datacenters use TLS in both directions", async () => {
    // A client calls any server.
    await waitForRoute(["other", "rollcall-1", "rollcall-2"], "dc3");
    await expectWritable("rollcall-1", "dc2-other", "dc2");
    await expectWritable("rollcall-client", "dc3-rollcall", "dc3");
    await expectWritable("dc2-other", "dc3-rollcall", "dc1");
    await expectWritable("dc3-rollcall", "dc2-other", "dc2");
  });

  test("a client without a certificate gets nowhere", async () => {
    for (const { address } of dc1.clients) {
      expect(await http(address, "/v1/kv/a")).toMatchObject({ status: 403 });
    }
    for (const { address } of ["other", "rollcall-1", "rollcall-client"].map(agent)) {
      expect(await outcomeOf(address, 8501, "GET / HTTP/1.0\r\n\r\n")).toBe("closed");
    }
    for (const { address } of ["other", "rollcall-1"].map(agent)) {
      // A multiplexed connection, and one for Raft.
      for (const first of ["\u0004", "\u0001"]) {
        const plaintext = connect({ host: address, port: 8300 });
        plaintext.write(first, "latin1");
        expect(await answerOf(plaintext)).toBe("closed");
      }
    }
  });

  test("Rollcall leads, and the other program follows", async () => {
    await agent("other").kill("SIGKILL");
    await dc1.waitForLeader();
    agent("other").start();
    expect((await dc1.waitForLeader()).name).toMatch(/^rollcall-/);
    await expectWritable("other", "rollcall-1");
    await expectWritable("other-client", "rollcall-client");
  });
}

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
