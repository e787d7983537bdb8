import { X509Certificate } from "node:crypto";
import type { Duplex } from "node:stream";
import { describe, expect, test } from "vitest";
import type { KeyPair } from "../../../mesh/ca/index.ts";
import { forgeCertificate } from "../../../mesh/ca/testkit.ts";
import type { TlsOptions } from "../../../platform/index.ts";
import { nodePlatform } from "../../../platform/node/index.ts";
import { parseValidity } from "../../../tls/index.ts";
import { listen } from "../../../tls/testkit.ts";
import { createAuthority, createIntermediate, issueCertificate } from "./index.ts";
import { forgeServerCertificates } from "./testkit.ts";

const platform = nodePlatform();
const { signal } = new AbortController();
const cluster = { domain: "consul", datacenter: "dc1" };
const authority = createAuthority(platform);
const intermediate = createIntermediate(platform, authority, {
  domain: "consul",
  datacenters: ["dc1", "dc2"],
});
const server = issueCertificate(platform, authority, { ...cluster, kind: "server" });

/** Performs a real handshake, and returns whether each side has accepted the other. */
async function handshake(acceptor: KeyPair, dialer: KeyPair, options: TlsOptions) {
  const contextOf = ({ certificate, privateKey }: KeyPair) => ({
    ca: authority.certificate,
    cert: certificate,
    key: privateKey,
  });
  const tls = { context: contextOf(acceptor), requiresCertificate: true };
  let onAccept = (_stream: Duplex): void => {};
  const accepted = new Promise<Duplex>((resolve) => (onAccept = resolve));
  const { network } = platform;
  await using listener = await listen((stream) => onAccept(stream));
  const dialing = { signal, tls: { context: contextOf(dialer), ...options } };
  const [incoming, outgoing] = await Promise.all([
    accepted
      .then((stream) => network.secureAccepted(stream, { signal, tls }))
      .catch(() => undefined),
    network.connect(listener.address, dialing).catch(() => undefined),
  ]);
  incoming?.stream.destroy();
  outgoing?.destroy();
  return { incoming, isAcceptorTrusted: outgoing !== undefined };
}

test.each([
  ["client", "dc1"],
  ["client", "dc2"],
  ["cli", "dc1"],
] as const)("a server that knows only the CA accepts a %s of %s", async (kind, datacenter) => {
  const pair = issueCertificate(platform, intermediate, { ...cluster, kind, datacenter });
  const { incoming } = await handshake(server, pair, { serverName: "server.dc1.consul" });
  expect(incoming?.hasCertificateFor(`${kind}.${datacenter}.consul`)).toBe(true);
});

test.each(["localhost", "127.0.0.1"])("a client can serve HTTPS at %s", async (serverName) => {
  const client = issueCertificate(platform, intermediate, { ...cluster, kind: "client" });
  expect((await handshake(client, server, { serverName })).isAcceptorTrusted).toBe(true);
});

describe("the holder of the intermediate's key", () => {
  // The intermediate cannot be limited to certain IP addresses, so these are only names.
  const SERVER_NAMES = [
    "server.dc1.consul",
    "server-1.server.dc1.consul",
    "server.dc2.consul",
    "consul.example.com",
  ];

  test.each([...forgeServerCertificates(intermediate)])(
    "does not pass as a server with %s",
    async (_title, forged) => {
      const { incoming } = await handshake(server, forged, { acceptsAnyName: true });
      expect(SERVER_NAMES.filter((name) => incoming?.hasCertificateFor(name))).toEqual([]);
      expect(incoming?.clientNames ?? "").not.toContain("spiffe:");
      for (const serverName of SERVER_NAMES) {
        const { isAcceptorTrusted } = await handshake(forged, server, { serverName });
        expect(isAcceptorTrusted, serverName).toBe(false);
      }
    },
  );

  test.each([
    ["consul", "client.dc1.consul", true],
    ["consul", "client.dc3.consul", false],
    ["localhost", "server.dc1.localhost", false],
  ])("in the domain %s, can sign for %s: %s", async (domain, name, isAccepted) => {
    const issuer = createIntermediate(platform, authority, { domain, datacenters: ["dc1"] });
    const forged = forgeCertificate(issuer, { dnsNames: [name] });
    const { incoming } = await handshake(server, forged, { acceptsAnyName: true });
    expect(incoming !== undefined).toBe(isAccepted);
  });
});

test("certificates last as long as the CA, unless a number of days is given", () => {
  const endOf = ({ certificate }: KeyPair) =>
    parseValidity(new X509Certificate(certificate).validTo);
  const issue = (days?: number) =>
    issueCertificate(platform, intermediate, { ...cluster, kind: "cli", days });
  expect([server, intermediate, issue()].map(endOf)).toEqual(Array(3).fill(endOf(authority)));
  expect((endOf(issue(30)) - platform.clock.wallMs()) / 86_400_000).toBeCloseTo(30);
});
