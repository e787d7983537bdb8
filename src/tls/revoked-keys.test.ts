// `revoked_keys` with real TLS, on each kind of connection that an agent accepts or opens.
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { Duplex } from "node:stream";
import { connect } from "node:tls";
import { describe, expect, test } from "vitest";
import type { TlsConfig } from "../config/index.ts";
import { hostPort, type IpAddress } from "../platform/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { reencode, withUnknownKey } from "./revoked-keys.testkit.ts";
import { publicKeyId } from "./revoked-keys.ts";
import { configurator, listen, pem, testFile, tlsConfig } from "./testkit.ts";
import { loadTls, type TlsConfigurator } from "./tls-configurator.ts";

const { network, disk } = nodePlatform();
const { signal } = new AbortController();
/** At a higher level, OpenSSL sends no certificate whose key it can't read. */
const ciphers = "DEFAULT:@SECLEVEL=0";
const idOf = (file: string): string => publicKeyId(new X509Certificate(pem(file)));

type Accept = (tls: TlsConfigurator, stream: Duplex, peer: IpAddress) => Promise<unknown>;
const PORTS: Record<string, Accept> = {
  RPC: (tls, stream, peer) => tls.rpc.accept(stream, peer),
  "RPC from a gateway": (tls, stream, peer) => tls.rpc.accept(stream, peer, ["consul/rpc-multi"]),
  HTTPS: (tls, stream, peer) => tls.acceptHttps(stream, peer),
  gRPC: (tls, stream, peer) => tls.acceptGrpc(stream, peer),
};

const revoke = async (tls: TlsConfigurator, ...files: readonly string[]): Promise<void> =>
  tls.replace(await loadTls(disk, { ...tls.loaded.settings, revokedKeys: files.map(idOf) }));

/** Starts a port that echoes all data. */
async function serve(accept: Accept, settings: TlsConfig) {
  const { tls, lines } = await configurator({ ...settings, grpc: settings.https });
  const listener = await listen((stream, peer) => {
    void accept(tls, stream, peer).then((accepted) => {
      const secured = (accepted as { stream: Duplex } | undefined)?.stream;
      secured?.on("error", () => {}).pipe(secured);
    });
  });
  const open = (cert: string, key: string, session?: Buffer) =>
    connect({ ...listener.address, cert, key, session, ciphers, rejectUnauthorized: false }).on(
      "error",
      () => {},
    );
  return Object.assign(listener, { tls, lines, open });
}

function echoes(stream: Duplex): Promise<boolean> {
  if (stream.destroyed) return Promise.resolve(false);
  return new Promise((resolve) => {
    stream.once("data", () => resolve(true)).once("close", () => resolve(false));
    stream.write("a");
  });
}

describe.each(Object.entries(PORTS))("the %s port", (_, accept) => {
  const settings = tlsConfig("server", { verifyIncoming: true });

  test("closes and refuses the connections of a revoked key, and only those", async () => {
    await using port = await serve(accept, settings);
    const client = () => port.open(pem("client.pem"), pem("client.key"));
    const [open, other] = [client(), port.open(pem("server.pem"), pem("server.key"))];
    expect([await echoes(open), await echoes(other)]).toEqual([true, true]);

    await revoke(port.tls, "client.pem");
    expect([await echoes(open), await echoes(other)]).toEqual([false, true]);
    expect(await echoes(client())).toBe(false);
    expect(port.lines.join("\n")).toContain(`key ${idOf("client.pem")} is revoked`);
    other.destroy();
  });

  test("refuses a revoked certificate with a re-encoded signature", async () => {
    await using port = await serve(accept, settings);
    const disguised = reencode(pem("client.pem"));
    expect(new X509Certificate(disguised).fingerprint256).not.toBe(
      new X509Certificate(pem("client.pem")).fingerprint256,
    );
    expect(await echoes(port.open(disguised, pem("client.key")))).toBe(true);
    await revoke(port.tls, "client.pem");
    expect(await echoes(port.open(disguised, pem("client.key")))).toBe(false);
  });

  test("closes and refuses a resumed session", async () => {
    await using port = await serve(accept, settings);
    const client = (session?: Buffer) => port.open(pem("client.pem"), pem("client.key"), session);
    const first = client();
    const [session] = (await once(first.resume(), "session")) as [Buffer];
    const resumed = client(session);
    expect([await echoes(resumed), resumed.isSessionReused()]).toEqual([true, true]);

    await revoke(port.tls, "client.pem");
    expect([await echoes(resumed), await echoes(client(session))]).toEqual([false, false]);
  });

  test("doesn't mistake a certificate for one whose text it contains", async () => {
    const caFile = testFile("embedding.pem");
    await using port = await serve(accept, tlsConfig("server", { verifyIncoming: true, caFile }));
    const client = () => port.open(pem("embedding.pem"), pem("client.key"));
    expect(await echoes(client())).toBe(true);
    await revoke(port.tls, "client.pem");
    expect(await echoes(client())).toBe(false);
  });

  test("ignores an unreadable key in a further certificate of the chain", async () => {
    await using port = await serve(accept, settings);
    const chain = pem("client.pem") + withUnknownKey(pem("other-ca.pem"));
    expect(await echoes(port.open(chain, pem("client.key")))).toBe(true);
    await revoke(port.tls, "client.pem");
    expect(await echoes(port.open(chain, pem("client.key")))).toBe(false);
  });
});

type Dial = (tls: TlsConfigurator, to: IpAddress) => Promise<Duplex>;
test.each<[string, skippedBytes: number, Dial]>([
  ["a server", 1, (tls, to) => tls.rpc.connect(hostPort(to), "dc1", signal)],
  ["its first server", 1, (tls, to) => tls.connectAsNewClient(hostPort(to), false, signal)],
  ["a gateway", 0, (tls, to) => tls.connectThroughGateway(to, "server.dc1.consul", "h2", signal)],
  ["a check's target", 0, (tls, to) => network.connect(to, { signal, tls: tls.checkOptions() })],
])("an agent leaves and avoids %s whose key is revoked", async (_, skippedBytes, dial) => {
  const accept: Accept = async (tls, stream, peer) => {
    await once(stream, "readable");
    stream.read(skippedBytes);
    return tls.rpc.accept(stream, peer);
  };
  await using port = await serve(accept, tlsConfig("server"));
  const { tls } = await configurator({
    ...tlsConfig("client", { verifyOutgoing: true }),
    isUsedForChecks: true,
    serverName: "server.dc1.consul",
  });
  const open = await dial(tls, port.address);
  await revoke(tls, "other.pem");
  expect(await echoes(open)).toBe(true);

  await revoke(tls, "other.pem", "server.pem");
  expect(await echoes(open)).toBe(false);
  await expect(dial(tls, port.address)).rejects.toThrow("is revoked");
});
