/**
 * The effect of the `tls` block on each port of a complete agent.
 *
 * @module-tag ci
 */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { expect, test, vi } from "vitest";
import { loadConfig } from "../../../src/config/index.ts";
import type { TlsContext } from "../../../src/platform/index.ts";
import { simPlatform } from "../../../src/platform/sim/index.ts";
import { publicKeyId } from "../../../src/tls/index.ts";
import { pem } from "../../../src/tls/testkit.ts";
import { startTestAgent, writeFile } from "../../../src/agent/testkit.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const FILES = 'ca_file = "/ca/ca.pem" cert_file = "/server.pem" key_file = "/server.key"';
const SERVER = ["-server", "-bootstrap", "-data-dir=/data", "-bind=127.0.0.1"];
const PORTS = { internal_rpc: 8300, https: 8501, grpc: 8503 };
type Listener = keyof typeof PORTS;
const LISTENERS = Object.keys(PORTS) as Listener[];
const CLIENT: TlsContext = { cert: pem("client.pem"), key: pem("client.key") };

async function start(hcl: string, argv = SERVER): Promise<SimAgent> {
  const platform = simPlatform({ seed: 1 });
  platform.clock.jumpWall(400 * 86_400_000);
  await writeFile(platform, "/ca/ca.pem", pem("ca.pem"));
  for (const name of ["server.pem", "server.key", "other-ca.pem"]) {
    await platform.disk.replace(`/${name}`, Buffer.from(pem(name)));
  }
  return startTestAgent(hcl, { platform, argv });
}

/** Returns whether the agent completes a handshake with a client that has these settings. */
async function accepts(agent: SimAgent, listener: Listener, client: TlsContext = {}) {
  const { network, clock } = agent.platform;
  const { signal } = new AbortController();
  const failures = (): number =>
    agent.lines.filter((line) => line.includes("handshake failed")).length;
  const before = failures();
  const stream = await network.connect({ host: "127.0.0.1", port: PORTS[listener] }, { signal });
  if (listener === "internal_rpc") stream.write(Uint8Array.of(3));
  const tls = { context: { ca: pem("ca.pem"), ...client }, serverName: "server.dc1.consul" };
  try {
    const secured = await clock.until(network.secure(stream, { signal, tls }));
    // With TLS 1.3, the server verifies the client after the client has finished.
    let isClosed = false;
    const closed = (): void => void (isClosed = true);
    once(secured.resume(), "close").then(closed, closed);
    await clock.run(100);
    return !isClosed && failures() === before;
  } catch {
    return false;
  } finally {
    stream.destroy();
  }
}

/** Returns the listeners that accept the client. */
async function accepting(hcl: string, client?: TlsContext): Promise<readonly Listener[]> {
  await using agent = await start(`ports { https = 8501, grpc_tls = 8503 } ${hcl}`);
  const accepted: Listener[] = [];
  for (const one of LISTENERS) if (await accepts(agent, one, client)) accepted.push(one);
  return accepted;
}

const without = (listener: Listener) => LISTENERS.filter((other) => other !== listener);

test("tls.defaults.verify_incoming requires a client certificate on all ports", async () => {
  const hcl = `tls { defaults { ${FILES} verify_incoming = true } }`;
  expect(await accepting(hcl)).toEqual([]);
  expect(await accepting(hcl, CLIENT)).toEqual(LISTENERS);
});

test("revoked_keys applies to all ports, from the start and after a reload", async () => {
  const hcl = `tls { defaults { ${FILES} verify_incoming = true } }`;
  const revoked = `revoked_keys = ["${publicKeyId(new X509Certificate(pem("client.pem")))}"]`;
  expect(await accepting(`${hcl} ${revoked}`, CLIENT)).toEqual([]);

  await using agent = await start(`ports { https = 8501, grpc_tls = 8503 } ${hcl}`, [
    ...SERVER,
    "-config-dir=/ca",
  ]);
  const reload = async (text: string) => {
    await writeFile(agent.platform, "/ca/revoked.hcl", text);
    await agent.platform.clock.until(agent.agent.reload());
  };
  await expect(reload('revoked_keys = ["AB:CD"]')).rejects.toThrow(
    "64 lowercase hexadecimal digits",
  );
  await reload(revoked);
  for (const one of LISTENERS) expect(await accepts(agent, one, CLIENT), one).toBe(false);
});

test("the older verify_incoming does not apply to the gRPC port, as in Consul", async () => {
  expect(await accepting(`${FILES} verify_incoming = true`)).toEqual(["grpc"]);
});

test.each(LISTENERS)("tls.%s has a certificate of its own", async (listener) => {
  expect(await accepting(`tls { ${listener} { ${FILES} } }`)).toEqual([listener]);
});

test.each(LISTENERS)("tls.%s.verify_incoming overrides the default", async (listener) => {
  const hcl = (all: boolean) =>
    `tls { defaults { ${FILES} verify_incoming = ${all} } ${listener} { verify_incoming = ${!all} } }`;
  expect(await accepting(hcl(true))).toEqual([listener]);
  expect(await accepting(hcl(false))).toEqual(without(listener));
});

test.each(LISTENERS)("tls.%s has authorities of its own", async (listener) => {
  const defaults = `defaults { ${FILES} verify_incoming = true }`;
  const other = `tls { ${defaults} ${listener} { ca_file = "/other-ca.pem" } }`;
  expect(await accepting(other, CLIENT)).toEqual(without(listener));
  const directory = `tls { ${defaults} ${listener} { ca_file = "" ca_path = "/ca" } }`;
  expect(await accepting(directory.replace("/ca/ca.pem", "/other-ca.pem"), CLIENT)).toEqual([
    listener,
  ]);
});

test.each(["defaults", ...LISTENERS] as const)(
  "tls.%s has a version and cipher suites of its own",
  async (block) => {
    const suite = "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256";
    const hcl = `tls { ${block} { tls_min_version = "TLSv1_1" tls_cipher_suites = "${suite}" } }`;
    await using agent = await start(`${FILES} ports { https = 8501 } ${hcl}`);
    const { network } = agent.platform;
    const secureAccepted = network.secureAccepted.bind(network);
    const used: string[] = [];
    network.secureAccepted = (stream, options) => {
      const { minVersion, ciphers = "" } = options.tls.context;
      used.push(`${minVersion} ${ciphers.includes(":ECDHE-ECDSA-CHACHA20-POLY1305:")}`);
      return secureAccepted(stream, options);
    };
    for (const listener of LISTENERS) await accepts(agent, listener);
    const isChanged = (listener: Listener): boolean => block === "defaults" || block === listener;
    expect(used).toEqual(
      LISTENERS.map((one) => (isChanged(one) ? "TLSv1.1 true" : "TLSv1.2 false")),
    );
  },
);

test.each([
  ["defaults", '"P384, X25519"'],
  ["internal_rpc", '["P-384", "X25519"]'],
  ["https", '"CurveP384,X25519"'],
  ["grpc", '["P-384", "X25519", "P384"]'],
] as const)("tls.%s has key exchanges of its own: %s", async (block, value) => {
  const hcl = `tls { ${block} { tls_ecdh_curves = ${value} } }`;
  await using agent = await start(`${FILES} ports { https = 8501 } ${hcl}`);
  const secured = vi.spyOn(agent.platform.network, "secureAccepted");
  for (const listener of LISTENERS) await accepts(agent, listener);
  expect(secured.mock.calls.map(([, { tls }]) => tls.context.groups)).toEqual(
    LISTENERS.map((one) => (block === "defaults" || block === one ? "P-384:X25519" : undefined)),
  );
});

test("a server with a certificate serves gRPC on port 8503 by default", async () => {
  await using server = await start(`tls { defaults { ${FILES} } }`);
  expect(await accepts(server, "grpc")).toBe(true);
});

test.each([
  ["a server without a certificate and peering", "peering { enabled = false }", SERVER],
  ["a client", FILES, ["-data-dir=/data", "-bind=127.0.0.1"]],
  ["a server that disables it", `${FILES} ports { grpc_tls = -1 }`, SERVER],
])("%s does not open port 8503", async (_, hcl, argv) => {
  await using agent = await start(hcl, argv);
  expect(agent.lines.join("\n")).not.toContain("Started gRPC listeners");
});

test("-dev with a certificate serves gRPC only with TLS", async () => {
  await using agent = await start(FILES, ["-dev"]);
  expect(agent.agent.config.ports).toMatchObject({ grpc: -1, grpcTls: 8503 });
});

test.each([
  `${FILES} ports { https = 8501 }`,
  `tls { grpc { ${FILES} } }`,
  "tls { grpc { use_auto_cert = true } } auto_encrypt { tls = true }",
])("refuses ports.grpc, which would lose TLS, with %s", async (hcl) => {
  const argv = ["-data-dir=/data", "-bind=127.0.0.1", "-grpc-port=8502"];
  const loading = loadConfig({
    argv: [...argv, `-hcl=${hcl}`],
    platform: simPlatform({ seed: 1 }),
  });
  await expect(loading).rejects.toThrow(/no longer supports TLS.*ports\.grpc_tls/);
});

test("ports.grpc is plaintext beside a certificate if ports.grpc_tls is set", async () => {
  await using agent = await start(`${FILES} ports { grpc = 8502, grpc_tls = -1 }`);
  expect(agent.lines.join("\n")).toMatch(/Started gRPC listeners.*:8502 /);
});

test("warns about a gRPC port without a certificate", async () => {
  await using agent = await start(
    `tls { https { ${FILES} } } ports { grpc_tls = 8503 } peering { enabled = false }`,
  );
  expect(agent.lines.join("\n")).toContain("ports.grpc_tls is set without cert_file and key_file");
});

test("a reload changes tls.grpc", async () => {
  await using agent = await start(`tls { defaults { ${FILES} } }`, [...SERVER, "-config-dir=/ca"]);
  await writeFile(agent.platform, "/ca/a.hcl", "tls { grpc { verify_incoming = true } }");
  await agent.platform.clock.until(agent.agent.reload());
  expect([await accepts(agent, "grpc"), await accepts(agent, "grpc", CLIENT)]).toEqual([
    false,
    true,
  ]);
});
