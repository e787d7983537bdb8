/**
 * Client agents with wrong TLS settings: one log line of a Rollcall agent names the cause, the address of the other side, and what
 * to change, whether the agent is the server or the client. The other side is Consul.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { DisposableScope, lineLogger } from "../../src/platform/index.ts";
import { nodePlatform } from "../../src/platform/node/index.ts";
import { testFile } from "../../src/tls/testkit.ts";
import { eventually, Program, startAgentWithFlags } from "../harness/testkit.ts";

const ca = (name: string): string => `ca_file = "${testFile(`${name}.pem`)}"`;
const certificate = (name: string): string =>
  `cert_file = "${testFile(`${name}.pem`)}" key_file = "${testFile(`${name}.key`)}"`;
const OUTGOING = "verify_outgoing = true";

/** By the certificate of the server. */
const SERVERS = {
  server: { consul: "127.0.43.11", rollcall: "127.0.43.13" },
  expired: { consul: "127.0.43.12", rollcall: "127.0.43.14" },
} as const;

interface Cause {
  readonly name: string;
  /** Of the client agent. */
  readonly settings: string;
  readonly server?: keyof typeof SERVERS;
  /** What the server logs, and what the client logs: the cause and the advice. */
  readonly logs: readonly [server: RegExp, client: RegExp];
}
const REFUSED =
  /(bad certificate"|client closed .*) advice="the other side may not accept the certificate/;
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

const root = mkdtempSync(join(tmpdir(), "rollcall-tls-errors-"));
const scope = new DisposableScope();
/** The lines that Rollcall agents log about TLS. */
const lines: string[] = [];

async function start(program: "consul" | "rollcall", address: string, flags: readonly string[]) {
  const all = [`-bind=${address}`, `-client=${address}`, ...flags];
  if (program === "consul") {
    scope.use(new Program(["consul", "agent", ...all]));
    return;
  }
  const platform = nodePlatform();
  const write = (line: string): void => {
    if (line.includes("[WARN]  agent.tls: ")) lines.push(`${address} ${line}`);
  };
  const logger = lineLogger({ clock: platform.clock, level: "info", json: false, write });
  scope.use(await startAgentWithFlags(all, { platform, logger }));
}

/** Clients of Consul call servers of Rollcall, and the other way around. */
const clientOf = (server: "consul" | "rollcall", cause: Cause): string =>
  `127.0.43.${(server === "consul" ? 20 : 40) + CAUSES.indexOf(cause)}`;

beforeAll(async () => {
  for (const [name, addresses] of Object.entries(SERVERS)) {
    const hcl = `${ca("ca")} ${certificate(name)} verify_incoming = true ${OUTGOING}`;
    for (const program of ["consul", "rollcall"] as const) {
      await start(program, addresses[program], ["-dev", `-node=${program}-${name}`, `-hcl=${hcl}`]);
    }
  }
  for (const cause of CAUSES) {
    for (const [server, client] of [
      ["consul", "rollcall"],
      ["rollcall", "consul"],
    ] as const) {
      const address = clientOf(server, cause);
      await start(client, address, [
        `-node=${address.replaceAll(".", "-")}`,
        `-data-dir=${join(root, address)}`,
        `-retry-join=${SERVERS[cause.server ?? "server"][server]}`,
        "-retry-interval=1s",
        `-hcl=${cause.settings}`,
      ]);
    }
  }
}, 60_000);
afterAll(async () => {
  await scope[Symbol.asyncDispose]();
  rmSync(root, { recursive: true });
});

test.each(CAUSES)(
  "$name: the server and the client log it once",
  { timeout: 60_000 },
  async (cause) => {
    const { consul, rollcall } = SERVERS[cause.server ?? "server"];
    const [byServer, byClient] = cause.logs;
    for (const [logger, peer, expected] of [
      [rollcall, clientOf("rollcall", cause), byServer],
      [clientOf("consul", cause), `${consul}:8300`, byClient],
    ] as const) {
      const found = await eventually(
        `${logger} logs about ${peer}`,
        async () => lines.filter((line) => line.startsWith(`${logger} `) && line.includes(peer)),
        ({ length }) => length > 0,
        40_000,
      );
      expect(found).toEqual([expect.stringMatching(expected)]);
    }
  },
);
