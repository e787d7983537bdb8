/**
 * Client agents with wrong TLS settings: one log line of a Rollcall agent names the cause, the
 * address of the other side, and what to change, whether the agent is the server or the client. The
 * other side is Rollcall or Consul.
 *
 * @module-tag extended
 */
import { beforeAll, describe, expect, test } from "vitest";
import { testFile } from "../../../src/tls/testkit.ts";
import {
  eventually,
  startCluster,
  tagsOf,
  type AgentProcess,
  type Cluster,
  type Implementation,
} from "../harness/index.ts";

const ca = (name: string): string => `ca_file = "${testFile(`${name}.pem`)}"`;
const certificate = (name: string): string =>
  `cert_file = "${testFile(`${name}.pem`)}" key_file = "${testFile(`${name}.key`)}"`;
const OUTGOING = "verify_outgoing = true";

interface Cause {
  readonly name: string;
  /** Of the client agent. */
  readonly settings: string;
  /** The certificate of the server. Default: `server`. */
  readonly server?: "expired";
  /** The log lines of the server and of the client, each with the cause and the advice. */
  readonly logs: readonly [server: RegExp, client: RegExp];
}
const REFUSED =
  /(bad certificate"|client closed .*) advice="the other side may not accept this agent's certificate/;
/** Replaces `REFUSED` if the client runs Rollcall, because Node closes without an alert. */
const REFUSED_WITHOUT_ALERT =
  /error=EOF advice="the other side closed the connection: check its log/;
const CLOSED = /with a certificate before its first reply.* advice="the other side may not accept/;
const CAUSES: readonly Cause[] = [
  {
    name: "no TLS",
    settings: "",
    logs: [
      /Non-TLS connection attempted.* advice="set verify_outgoing on the other agent/,
      /closed a connection without TLS.* advice=".*set verify_outgoing on this agent/,
    ],
  },
  {
    name: "the client does not know the server's authority",
    settings: `${ca("other-ca")} ${certificate("client")} ${OUTGOING}`,
    logs: [REFUSED, /signed by unknown authority" advice="ca_file must contain/],
  },
  {
    name: "the server does not know the client's authority",
    settings: `${ca("ca")} ${certificate("other")} ${OUTGOING}`,
    logs: [/signed by unknown authority" advice="ca_file must contain/, CLOSED],
  },
  {
    name: "the server's certificate has another name",
    settings: `${ca("ca")} ${certificate("client")} verify_server_hostname = true domain = "corp"`,
    logs: [REFUSED, /not server\.dc1\.corp" advice="verify_server_hostname requires/],
  },
  {
    name: "the client's certificate has expired",
    settings: `${ca("ca")} ${certificate("expired")} ${OUTGOING}`,
    logs: [/certificate has expired.* advice="renew the certificate/, CLOSED],
  },
  {
    name: "the server's certificate has expired",
    settings: `${ca("ca")} ${certificate("client")} ${OUTGOING}`,
    server: "expired",
    logs: [REFUSED, /certificate has expired.* advice="renew the certificate/],
  },
  {
    name: "no client certificate",
    settings: `${ca("ca")} ${OUTGOING}`,
    logs: [
      /client didn't provide a certificate" advice="clients need a certificate/,
      /closed a connection without a certificate.* advice=".*set cert_file and key_file/,
    ],
  },
];

/** Agents log equal failures again after a minute. */
const QUIET_MS = 59_000;

/**
 * Waits until an agent warns about a peer. Returns that line, and those that follow within
 * `QUIET_MS`.
 */
async function waitForWarnings(agent: AgentProcess, peer: string): Promise<readonly string[]> {
  const isWarning = (line: string): boolean =>
    line.includes("[WARN]  agent.tls: ") && line.includes(peer);
  const lines = await eventually(
    `${agent.name} logs about ${peer}`,
    async () => agent.output.split("\n").slice(0, -1).filter(isWarning),
    ({ length }) => length > 0,
  );
  const timeOf = (line = ""): number => Date.parse(line.trim().split(" ")[0] ?? "");
  return lines.filter((line) => timeOf(line) < timeOf(lines[0]) + QUIET_MS);
}

for (const other of ["rollcall", "consul-1.16"] as const) {
  describe(`the other side is ${other}`, { tags: tagsOf(other) }, () => defineTests(other));
}

function defineTests(other: Implementation): void {
  /** By the program of the server, then its certificate. */
  const clusters = new Map<string, Cluster>();

  const clusterOf = (server: Implementation, cause: Cause): Cluster =>
    clusters.get(`${server} ${cause.server ?? "server"}`) as Cluster;

  beforeAll(async () => {
    const start = async (server: Implementation, name: string): Promise<void> => {
      const hcl = `${ca("ca")} ${certificate(name)} verify_incoming = true ${OUTGOING} limits { rpc_handshake_timeout = "1h" }`;
      clusters.set(
        `${server} ${name}`,
        await startCluster({ servers: [server], serverFlags: [`-hcl=${hcl}`] }),
      );
    };
    const servers = [...new Set([other, "rollcall"] as const)];
    await Promise.all(
      servers.flatMap((server) => [start(server, "server"), start(server, "expired")]),
    );
    return () => Promise.all([...clusters.values()].map((one) => one[Symbol.asyncDispose]()));
  });

  test.concurrent.each(CAUSES)("$name: the server and the client log it once", async (cause) => {
    const [ofOther, ofRollcall] = [clusterOf(other, cause), clusterOf("rollcall", cause)];
    const flags = [`-hcl=${cause.settings}`];
    const rollcallClient = ofOther.addClient({ flags });
    const otherClient =
      other === "rollcall"
        ? rollcallClient
        : ofRollcall.addClient({ implementation: other, flags });
    const [logged, byClient] = cause.logs;
    const byServer = logged === REFUSED && other === "rollcall" ? REFUSED_WITHOUT_ALERT : logged;
    for (const [agent, client, peer, expected] of [
      [ofRollcall.agent("s1"), otherClient, `${otherClient.address}:`, byServer],
      [rollcallClient, rollcallClient, `${ofOther.agent("s1").address}:8300`, byClient],
    ] as const) {
      await waitForWarnings(agent, peer);
      // One more failed call must add no line.
      expect((await client.request("/v1/catalog/nodes")).status).toBe(500);
      expect(await waitForWarnings(agent, peer)).toEqual([expect.stringMatching(expected)]);
    }
  });
}
