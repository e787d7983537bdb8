/** Handshakes of `openssl s_client` and `curl` on the ports 8501 and 8300 agree with the settings. */
import { connect, createServer } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { DisposableScope } from "../../src/platform/index.ts";
import { Certificates } from "../harness/certificates.ts";
import { run, startAgentAt } from "../harness/testkit.ts";

/** Agents with different settings, by address. */
const SETTINGS = {
  "127.0.91.1": "",
  "127.0.91.2": 'tls_min_version = "tls13"',
  "127.0.91.3":
    'tls_min_version = "tls10" tls_cipher_suites = "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA"',
} as const;
const [DEFAULT, TLS13, TLS10] = Object.keys(SETTINGS) as [string, string, string];

const certificates = new Certificates();
const scope = new DisposableScope();
const secure = (settings: string): string =>
  `-hcl=${certificates.ca} ${certificates.files("server")} ports { https = 8501 } ${settings}`;

beforeAll(async () => {
  await certificates.createCa();
  await certificates.create("server");
  for (const [address, settings] of Object.entries(SETTINGS)) {
    scope.use(await startAgentAt(address, [secure(settings)]));
    scope.use(await forwardToRpc(address));
  }
}, 60_000);
afterAll(async () => {
  await scope[Symbol.asyncDispose]();
  certificates[Symbol.dispose]();
});

const RELAY_PORT = 8399;

/** Forwards connections to port 8300, after the byte that selects TLS, which `openssl` cannot send. */
function forwardToRpc(host: string): Promise<AsyncDisposable> {
  const server = createServer((near) => {
    const far = connect({ host, port: 8300 });
    far.write(Buffer.of(3));
    near.pipe(far).pipe(near);
    near.on("error", () => far.destroy());
    far.on("error", () => near.destroy());
    far.on("close", () => near.destroySoon());
  });
  return new Promise((resolve) => {
    server.listen(RELAY_PORT, host, () =>
      resolve({
        [Symbol.asyncDispose]: () => new Promise((done) => void server.close(() => done())),
      }),
    );
  });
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
test.each<[string, flags: string, outcome: RegExp]>([
  [DEFAULT, "-tls1_3", /^TLSv1.3 TLS_AES/],
  [DEFAULT, "-tls1_2", /^TLSv1.2 ECDHE-ECDSA-/],
  [DEFAULT, `-tls1_1 -cipher DEFAULT:${OLD}`, /^refused$/],
  [DEFAULT, `-tls1_2 -cipher AES128-SHA`, /^refused$/],
  [DEFAULT, `-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA256`, /^refused$/],
  [TLS13, "-tls1_3", /^TLSv1.3 TLS_AES/],
  [TLS13, "-tls1_2", /^refused$/],
  [TLS10, "-tls1_3", /^TLSv1.3 TLS_AES/],
  [TLS10, "-tls1_2", new RegExp(`^TLSv1.2 ${GCM}$`)],
  [TLS10, "-tls1_2 -cipher ECDHE-ECDSA-AES128-GCM-SHA256", /^refused$/],
  [TLS10, `-tls1 -cipher DEFAULT:${OLD}`, /ECDHE-ECDSA-AES128-SHA$/],
])("%s accepts %s as configured, on both ports", async (address, flags, outcome) => {
  for (const port of [8501, RELAY_PORT])
    expect(await handshake(address, port, flags)).toMatch(outcome);
});

test.each<[name: string, exitCode: number]>([
  ["server.dc1.consul", 0],
  ["localhost", 0],
  ["server.dc2.consul", 60],
])("curl connects to %s: exit code %i", async (name, exitCode) => {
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
  async (port) => {
    const { stderr } = await run(
      ["openssl", "s_client", "-tls1_2", "-connect", `${DEFAULT}:${port}`],
      "R\n",
    );
    expect(stderr).toMatch(/RENEGOTIATING[^]*(unexpected eof|errno=104)/);
  },
);
