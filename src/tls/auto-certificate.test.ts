// Connections of an agent whose certificate the servers issued.
import type { Duplex } from "node:stream";
import { afterEach, expect, test } from "vitest";
import { DisposableScope, hostPort } from "../platform/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import type { AutoCertificate } from "./auto-certificate.ts";
import { certificatesOf } from "./certificate-monitor.ts";
import { configurator, firstText, listen, pem, testFile, tlsConfig } from "./testkit.ts";
import { loadTls } from "./tls-configurator.ts";

const { signal } = new AbortController();
const { network } = nodePlatform();
let scope = new DisposableScope();
afterEach(async () => {
  await scope[Symbol.asyncDispose]();
  scope = new DisposableScope();
});

const NO_FILES = { caFile: "" };
const ISSUED: AutoCertificate = {
  certificate: pem("client.pem"),
  privateKey: pem("client.key"),
  authorities: pem("ca.pem"),
  rootId: "1",
  verifyServerHostname: false,
};

/**
 * Starts a server that answers with the first byte, and whether the client has the issued
 * certificate.
 */
async function serve(name: string, requiresCertificate: boolean): Promise<string> {
  const context = {
    cert: pem(`${name}.pem`),
    key: pem(`${name}.key`),
    ca: pem("ca.pem"),
  };
  const answer = async (stream: Duplex): Promise<void> => {
    const [first] = stream.read(1) as Uint8Array;
    const accepted = await network.secureAccepted(stream, {
      signal,
      tls: { context, requiresCertificate },
    });
    const isIssued = accepted.hasCertificateFor("client.dc1.consul");
    accepted.stream.end(`${first}${isIssued ? " with certificate" : ""}`);
  };
  const listener = scope.use(
    await listen((stream) => {
      stream.once("readable", () => void answer(stream).catch(() => stream.destroy()));
    }),
  );
  return hostPort(listener.address);
}

async function outcomeOf(connecting: Promise<Duplex>): Promise<string> {
  try {
    const stream = await connecting;
    const text = await firstText(stream);
    stream.destroy();
    return text;
  } catch (error) {
    return (error as Error).message;
  }
}

test("calls servers with TLS and the issued certificate, also without verify_outgoing, and after a reload", async () => {
  const { tls, disk } = await configurator(tlsConfig("", NO_FILES));
  tls.useAutoCertificate(ISSUED);
  const address = await serve("server", true);
  const call = (): Promise<string> => outcomeOf(tls.rpc.connect(address, "dc1", signal));
  expect(await call()).toBe("3 with certificate");
  tls.replace(await loadTls(disk, tlsConfig("other", NO_FILES)));
  expect(await call()).toBe("3 with certificate");
});

test.each([
  ["server", false, "3"],
  ["server", true, "3"],
  ["client", false, "3"],
  [
    "client",
    true,
    "tls: failed to verify certificate: x509: certificate is valid for client.dc1.consul, localhost, not server.dc1.consul",
  ],
  ["other", false, "x509: certificate signed by unknown authority"],
])(
  "calls a server with the certificate %j while the servers' verify_server_hostname is %j: %s",
  async (server, verifyServerHostname, outcome) => {
    const { tls } = await configurator(tlsConfig("", NO_FILES));
    tls.useAutoCertificate({ ...ISSUED, verifyServerHostname });
    const address = await serve(server, false);
    expect(await outcomeOf(tls.rpc.connect(address, "dc1", signal))).toBe(outcome);
  },
);

test.each([
  ["the issued certificate", "", "client.dc1.consul"],
  ["cert_file, if it is set", "server", "server.dc1.consul"],
])("the HTTPS port uses %s", async (_, files, expected) => {
  const { tls } = await configurator(tlsConfig(files));
  tls.useAutoCertificate(ISSUED);
  const listener = scope.use(
    await listen((stream, peer) => {
      void tls.acceptHttps(stream, peer).then((far) => far?.stream.end("hello"));
    }),
  );
  const context = { ca: pem("ca.pem") };
  const options = { signal, tls: { context, serverName: expected } };
  expect(await outcomeOf(network.connect(listener.address, options))).toBe("hello");
});

const WRONG_NAME =
  "tls: failed to verify certificate: x509: certificate is valid for client.dc1.consul, localhost, not server.dc1.consul";
const named = { verifyOutgoing: true, verifyServerHostname: true };

test.each([
  ["no ca_file", NO_FILES, "other", "7"],
  ["ca_file", {}, "server", "7"],
  ["ca_file", {}, "client", "7"],
  ["ca_file", {}, "other", "x509: certificate signed by unknown authority"],
  ["verify_server_hostname", named, "server", "7"],
  ["verify_server_hostname", named, "client", WRONG_NAME],
])("a new client with %s verifies the server %#: %s", async (_, settings, server, outcome) => {
  const { tls } = await configurator(tlsConfig("client", settings));
  const address = await serve(server, false);
  const connecting = tls.connectAsNewClient(address, true, signal);
  expect(await outcomeOf(connecting)).toBe(outcome);
});

const UNKNOWN = "x509: certificate signed by unknown authority";

test.each([
  ["no ca_file", NO_FILES, false, UNKNOWN],
  ["no ca_file", NO_FILES, true, "7"],
  ["ca_file", {}, false, UNKNOWN],
  ["ca_file", {}, true, UNKNOWN],
])("with %s, a renewal at an unknown server, %#: %s", async (_, settings, isExpired, outcome) => {
  const { tls } = await configurator(tlsConfig("", settings));
  tls.useAutoCertificate(ISSUED);
  const address = await serve("other", false);
  expect(await outcomeOf(tls.connectAsNewClient(address, isExpired, signal))).toBe(outcome);
});

test("an expired certificate can be replaced after the servers have changed their authority", async () => {
  const { tls } = await configurator(tlsConfig(""));
  tls.useAutoCertificate({ ...ISSUED, authorities: `${pem("ca.pem")}\n${pem("other-ca.pem")}` });
  const address = await serve("other", false);
  expect(await outcomeOf(tls.connectAsNewClient(address, true, signal))).toBe("7");
});

test("stops trusting a received authority that a reload removes from ca_file", async () => {
  const { tls, disk } = await configurator(tlsConfig(""));
  tls.useAutoCertificate(ISSUED);
  const [previous, next] = [await serve("server", false), await serve("other", false)];
  const call = (address: string) => outcomeOf(tls.rpc.connect(address, "dc1", signal));

  tls.replace(await loadTls(disk, tlsConfig("", { caFile: testFile("other-ca.pem") })));
  expect([await call(previous), await call(next)]).toEqual([UNKNOWN, "3"]);
});

test("lists the issued certificate instead of the configured one", async () => {
  const { tls } = await configurator(tlsConfig("server"));
  tls.useAutoCertificate(ISSUED);
  expect(certificatesOf(tls.current).map(({ file, subject }) => [file, subject])).toEqual([
    ["auto_encrypt", "client.dc1.consul"],
    [testFile("ca.pem"), "Test CA"],
    [testFile("server.pem"), "server.dc1.consul"],
  ]);
});
