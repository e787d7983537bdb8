/**
 * Handshakes of `openssl s_client` and `curl` on the ports 8501 and 8300 agree with the settings.
 *
 * @module-tag extended
 */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { beforeAll, expect, test } from "vitest";
import { Certificates, nextAddress, run, startDevAgent } from "../harness/index.ts";

/** Agents with different settings. */
const AGENTS = {
  default: { address: nextAddress(), settings: "" },
  tls13: { address: nextAddress(), settings: 'tls_min_version = "tls13"' },
  tls10: {
    address: nextAddress(),
    settings:
      'tls_min_version = "tls10" tls_cipher_suites = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"',
  },
} as const;
const DEFAULT = AGENTS.default.address;

const certificates = new Certificates();

beforeAll(async () => {
  await certificates.createCa();
  await certificates.create("server");
  const hcl = `${certificates.ca} ${certificates.files("server")} ports { https = 8501 }
    limits { https_handshake_timeout = "1h" rpc_handshake_timeout = "1h" }`;
  for (const { address, settings } of Object.values(AGENTS)) {
    await startDevAgent({ address, flags: [`-hcl=${hcl} ${settings}`] });
    await forwardToRpc(address);
  }
});

const RELAY_PORT = 8399;

/**
 * Forwards connections to port 8300, after the byte that selects TLS, which `openssl` cannot send.
 */
async function forwardToRpc(host: string): Promise<void> {
  const server = createServer((near) => {
    const far = connect({ host, port: 8300 });
    far.write(Buffer.of(3));
    near.pipe(far).pipe(near);
    near.on("error", () => far.destroy());
    far.on("error", () => near.destroy());
    far.on("close", () => near.destroySoon());
  });
  await once(server.listen(RELAY_PORT, host).unref(), "listening");
}

/** Returns the protocol and cipher of a handshake, or "refused". */
async function handshake(address: string, port: number, flags: string): Promise<string> {
  const command = ["openssl", "s_client", "-connect", `${address}:${port}`, ...flags.split(" ")];
  const { stdout } = await run(command, "Q\n");
  const [, protocol, cipher] = /^New, (TLSv[\d.]+), Cipher is (\S+)$/m.exec(stdout) ?? [];
  return protocol === undefined ? "refused" : `${protocol} ${cipher}`;
}

const GCM = "ECDHE-ECDSA-AES256-GCM-SHA384";
const OLD = "@SECLEVEL=0";
test.each<[agent: keyof typeof AGENTS, flags: string, outcome: RegExp]>([
  ["default", "-tls1_3", /^TLSv1.3 TLS_AES/],
  ["default", "-tls1_2", /^TLSv1.2 ECDHE-ECDSA-/],
  ["default", `-tls1_1 -cipher DEFAULT:${OLD}`, /^refused$/],
  ["default", `-tls1_2 -cipher AES128-SHA`, /^refused$/],
  ["default", `-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA256`, /^refused$/],
  ["tls13", "-tls1_3", /^TLSv1.3 TLS_AES/],
  ["tls13", "-tls1_2", /^refused$/],
  ["tls10", "-tls1_3", /^TLSv1.3 TLS_AES/],
  ["tls10", "-tls1_2", new RegExp(`^TLSv1.2 ${GCM}$`)],
  ["tls10", "-tls1_2 -cipher ECDHE-ECDSA-AES128-GCM-SHA256", /^refused$/],
  ["tls10", `-tls1 -cipher DEFAULT:${OLD}`, /ECDHE-ECDSA-AES128-SHA$/],
])(
  "the %s agent accepts %s as configured, on both ports",
  { tags: ["openssl"] },
  async (agent, flags, outcome) => {
    for (const port of [8501, RELAY_PORT]) {
      expect(await handshake(AGENTS[agent].address, port, flags)).toMatch(outcome);
    }
  },
);

test.each<[name: string, exitCode: number]>([
  ["server.dc1.consul", 0],
  ["localhost", 0],
  ["server.dc2.consul", 60],
])("curl connects to %s: exit code %i", { tags: ["curl"] }, async (name, exitCode) => {
  const flags = [
    "--silent",
    "--cacert",
    certificates.path("consul-agent-ca.pem"),
    "--resolve",
    `${name}:8501:${DEFAULT}`,
  ];
  const url = `https://${name}:8501/v1/status/leader`;
  for (const [flag, version] of [
    ["--http2", "2"],
    ["--http1.1", "1.1"],
  ] as const) {
    const command = ["curl", ...flags, flag, "--write-out", " %{http_version}", url];
    const { code, stdout } = await run(command);
    expect([code, stdout]).toEqual([
      exitCode,
      exitCode === 0 ? `"${DEFAULT}:8300"\n ${version}` : " 0",
    ]);
  }
});

test.each([8501, RELAY_PORT])(
  "closes the connection at a renegotiation on port %i",
  { tags: ["openssl"] },
  async (port) => {
    const { stderr } = await run(
      ["openssl", "s_client", "-tls1_2", "-connect", `${DEFAULT}:${port}`],
      "R\n",
    );
    expect(stderr).toMatch(/RENEGOTIATING[^]*(unexpected eof|errno=104)/);
  },
);
