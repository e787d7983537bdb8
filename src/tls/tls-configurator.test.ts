import { generateKeyPairSync } from "node:crypto";
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { afterEach, expect, test } from "vitest";
import { DisposableScope, hostPort, noLogger, type Network } from "../platform/index.ts";
import { nodePlatform } from "../platform/node/index.ts";
import { issueLeaf, readSigner } from "../mesh/ca/index.ts";
import { parseSpiffeId } from "../mesh/csr/index.ts";
import { ConnectionDispatcher, ipAddress } from "../rpc/index.ts";
import { authorityUnderTest, TRUST_DOMAIN } from "../server/ca/testkit.ts";
import {
  configurator,
  firstText,
  listen,
  pem,
  simulatedNetwork,
  testFile,
  tlsConfig,
} from "./testkit.ts";
import { loadTls, tlsWarnings } from "./tls-configurator.ts";

const { signal } = new AbortController();
let scope = new DisposableScope();
afterEach(async () => {
  await scope[Symbol.asyncDispose]();
  scope = new DisposableScope();
});

/** Starts an RPC port that answers "hello" to each connection, also without TLS. */
async function serveRpc(settings: Parameters<typeof tlsConfig>, network?: Network) {
  const server = await configurator(tlsConfig(...settings), network);
  const listener = scope.use(
    await listen((stream, peer) => {
      stream.once("readable", () => {
        const [first] = stream.read(1) as Uint8Array;
        if (first === 3) {
          void server.tls.rpc
            .accept(stream, peer)
            .then((far) => far?.stream.end(far.isServer ? "hello" : "hello client"));
        } else stream.end(server.tls.rpc.isRequired ? "" : "hello");
      });
    }, network),
  );
  return { ...server, address: hostPort(listener.address) };
}

test.each([
  ["client", "consul/rpc-grpc", "grpc hello"],
  ["client", "consul/rpc-multi", "multiplexed hello"],
  ["", "consul/rpc-grpc", "closed"],
])(
  "a connection to port 8300 that starts with TLS, with the certificate %j and the protocol %s: %s",
  async (name, protocol, expected) => {
    const { tls, clock } = await configurator(tlsConfig("server"));
    const echo = (stream: Duplex, kind: string): void =>
      void stream.once("data", (bytes: Buffer) => stream.end(`${kind} ${bytes.toString()}`));
    const dispatcher = scope.use(
      new ConnectionDispatcher({
        clock,
        logger: noLogger,
        handshakeTimeoutMs: 5000,
        connectionsPerClientMax: 0,
        tls: tls.rpc,
        rpc: echo,
        grpc: (stream) => echo(stream, "grpc"),
        raft: () => {},
        snapshot: () => {},
        sendGoAway: () => {},
      }),
    );
    const { address } = scope.use(await listen((stream, peer) => dispatcher.accept(stream, peer)));
    const context = name === "" ? {} : { cert: pem(`${name}.pem`), key: pem(`${name}.key`) };
    const options = { signal, tls: { context, skipVerify: true, alpn: [protocol] } };
    const reply = nodePlatform()
      .network.connect(address, options)
      .then(async (stream) => {
        stream.write("hello");
        return (await stream.toArray()).join("");
      });
    expect((await reply.catch(() => "")) || "closed").toBe(expected);
  },
);

type Rpc = Parameters<typeof tlsConfig>;
const outgoing = { verifyOutgoing: true };
const named = { verifyOutgoing: true, verifyServerHostname: true };
const incoming = { verifyIncoming: true };

const RPC_CONNECTIONS: readonly (readonly [client: Rpc, server: Rpc, outcome: string])[] = [
  [["", outgoing], ["server"], "hello"],
  [["client", outgoing], ["server", incoming], "hello"],
  [["client", named], ["server", incoming], "hello"],
  [["client", named], ["server", { ...incoming, ...named }], "hello client"],
  [["server", named], ["server", { ...incoming, ...named }], "hello"],
  [["", outgoing], ["server", incoming], "closed"],
  [["other", outgoing], ["server", incoming], "closed"],
  [["expired", outgoing], ["server", incoming], "closed"],
  [["", outgoing], [""], "remote error: tls: unrecognized name"],
  [["", outgoing], ["other"], "x509: certificate signed by unknown authority"],
  [["", outgoing], ["expired"], "x509: certificate has expired or is not yet valid"],
  [
    ["", named],
    ["other"],
    "tls: failed to verify certificate: x509: certificate signed by unknown authority",
  ],
  [
    ["", named],
    ["expired"],
    "tls: failed to verify certificate: x509: certificate has expired or is not yet valid",
  ],
  [["", outgoing], ["client"], "hello"],
  [
    ["", named],
    ["client"],
    "tls: failed to verify certificate: x509: certificate is valid for client.dc1.consul, localhost, not server.dc1.consul",
  ],
];

async function connectRpc(client: Rpc, server: Rpc, network?: Network): Promise<string> {
  const { address } = await serveRpc(server, network);
  const { tls } = await configurator(tlsConfig(...client), network);
  return outcomeOf(tls.rpc.connect(address, "dc1", signal));
}

/** Returns the server's first text, "closed", or the error of the handshake. */
function outcomeOf(connecting: Promise<Duplex>): Promise<string> {
  return connecting.then(
    async (stream) => {
      stream.on("error", () => {});
      const text = await Promise.race([
        firstText(stream).catch(() => "closed"),
        new Promise<string>((resolve) => stream.on("close", () => resolve("closed"))),
      ]);
      stream.destroy();
      return text;
    },
    (error: Error) => error.message,
  );
}

test.each(RPC_CONNECTIONS)(
  "RPC with %j to a server with %j: %s, also in simulations",
  async (client, server, outcome) => {
    expect(await connectRpc(client, server)).toBe(outcome);
    expect(await connectRpc(client, server, simulatedNetwork())).toBe(outcome);
  },
);

test("a server logs why it distrusts a client's certificate, also in simulations", async () => {
  for (const network of [undefined, simulatedNetwork()]) {
    const { address, lines } = await serveRpc(["server", incoming], network);
    const { tls } = await configurator(tlsConfig("other", outgoing), network);
    await outcomeOf(tls.rpc.connect(address, "dc1", signal));
    expect(lines).toEqual([
      expect.stringContaining(
        'error="tls: failed to verify certificate: x509: certificate signed by unknown authority"',
      ),
    ]);
  }
});

test("client agents can connect with certificates of the mesh, but not as servers; services cannot connect", async () => {
  const { authority, store } = authorityUnderTest(undefined, { platform: nodePlatform() });
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  await authority.initialize();
  const { RootCert = "", PrivateKey = "" } = store.view().ca.providerStates()[0] ?? {};
  const connectAs = async (path: string, trustDomain = TRUST_DOMAIN): Promise<string> => {
    const id = parseSpiffeId(`spiffe://${trustDomain}/${path}`);
    const request = { publicKey, dnsNames: [], ipAddresses: [] };
    const issue = {
      id,
      serialNumber: 1,
      nowMs: nodePlatform().clock.wallMs(),
      lifetimeMs: 3_600_000,
    };
    const cert = issueLeaf(readSigner(RootCert, PrivateKey), request, issue);
    const key = privateKey.export({ type: "pkcs8", format: "pem" }).toString();
    const { network } = nodePlatform();
    const stream = await network.connect(ipAddress(address), { signal });
    stream.write(Uint8Array.of(3));
    const context = { ca: pem("ca.pem"), cert, key };
    const secured = await network.secure(stream, {
      signal,
      tls: { context, serverName: "", acceptsAnyName: true },
    });
    secured.on("error", () => {});
    return Promise.race([
      firstText(secured).catch(() => "closed"),
      new Promise<string>((resolve) => secured.on("close", () => resolve("closed"))),
    ]);
  };
  const { tls, address: first } = await serveRpc(["server", incoming]);
  let address = first;
  const client = "agent/client/dc/dc1/id/n1";
  expect(await connectAs(client)).toBe("closed");
  tls.trustClientAgents({
    trustDomain: TRUST_DOMAIN,
    authorities: RootCert,
  });
  expect(await connectAs(client)).toBe("hello client");
  expect(await connectAs("ns/default/dc/dc1/svc/web")).toBe("closed");

  // Vault keeps the trust domain of the request. Without verify_server_hostname, any other
  // certificate is that of a server.
  const unverified = await serveRpc(["server", incoming]);
  unverified.tls.trustClientAgents({ trustDomain: TRUST_DOMAIN, authorities: RootCert });
  address = unverified.address;
  expect(await connectAs(client, "unknown")).toBe("hello client");
});

test("verifies the name of a server in another datacenter", async () => {
  const { address } = await serveRpc(["server"]);
  const { tls, lines } = await configurator(tlsConfig("", named));
  await expect(tls.rpc.connect(address, "dc2", signal)).rejects.toThrow(
    "tls: failed to verify certificate: x509: certificate is valid for server.dc1.consul, localhost, not server.dc2.consul",
  );
  expect(lines).toEqual([
    expect.stringContaining(
      'advice="verify_server_hostname requires certificates for server.<datacenter>.<domain>"',
    ),
  ]);
});

test("connects without TLS if verify_outgoing is not set, whatever certificates there are", async () => {
  const { tls } = await configurator(tlsConfig("client"));
  const listener = scope.use(await listen((stream) => stream.end("plain")));
  const stream = await tls.rpc.connect(hostPort(listener.address), "dc1", signal);
  expect(await firstText(stream)).toBe("plain");
});

// Other systems have only one loopback address.
test.each([
  ["127.0.0.2", "127.0.0.2"],
  ["0.0.0.0", "127.0.0.1"],
  ["::1", "127.0.0.1"],
])(
  "with bind_addr %s, connects to servers from %s",
  { tags: ["ci", "linux"] },
  async (bindAddr, expected) => {
    const { tls } = await configurator(tlsConfig("client"), undefined, bindAddr);
    const listener = scope.use(await listen((stream, peer) => stream.end(peer.host)));
    const stream = await tls.rpc.connect(hostPort(listener.address), "dc1", signal);
    expect(await firstText(stream)).toBe(expected);
  },
);

test("logs equal failures of handshakes once a minute", async () => {
  const { address, lines, clock } = await serveRpc([""]);
  const { tls } = await configurator(tlsConfig("", outgoing));
  const attempt = (): Promise<unknown> => tls.rpc.connect(address, "dc1", signal).catch(() => 0);
  await attempt();
  await attempt();
  expect(lines).toEqual([
    expect.stringMatching(
      /TLS handshake failed on the RPC port: from=127\.0\.0\.1:\d+ error="tls: no certificates configured" advice=/,
    ),
  ]);
  await clock.run(60_000);
  await attempt();
  expect(lines[1]).toContain("omitted=1");
});

test("logs a refusal once, whether the server's alert or its reset arrives first", async () => {
  const { tls, lines } = await configurator(tlsConfig("other", outgoing));
  const alert = "remote error: tls: bad certificate";
  for (const error of [alert, "write ECONNRESET"]) tls.rpc.refused("10.0.0.1:8300", error);
  for (const error of ["write EPIPE", alert]) tls.rpc.refused("10.0.0.2:8300", error);
  expect(lines).toEqual([
    expect.stringContaining(`server=10.0.0.1:8300 error="${alert}"`),
    expect.stringContaining("server=10.0.0.2:8300"),
  ]);
});

test("logs refused connections without TLS once a minute for each host, with the fix", async () => {
  const { tls, lines } = await configurator(tlsConfig("server", incoming));
  for (const port of [1, 2]) tls.rpc.logPlaintext({ host: "10.0.0.1", port });
  tls.rpc.logPlaintext({ host: "10.0.0.2", port: 3 });
  expect(lines).toEqual(
    ["10.0.0.1:1", "10.0.0.2:3"].map((from) =>
      expect.stringMatching(
        `Non-TLS connection attempted with VerifyIncoming set: conn=from=${from} advice="set verify_outgoing`,
      ),
    ),
  );
});

/** Starts an HTTPS port that sends "hello". */
async function serveHttps(settings: Parameters<typeof tlsConfig>) {
  const server = await configurator(tlsConfig(...settings));
  let onAccept = (_stream: Duplex): void => {};
  const accepted = new Promise<Duplex>((resolve) => (onAccept = resolve));
  const listener = scope.use(
    await listen((stream, peer) => {
      onAccept(stream);
      void server.tls.acceptHttps(stream, peer).then((far) => far?.stream.end("hello"));
    }),
  );
  return { ...server, accepted, at: listener.address };
}

test("the HTTPS port answers plain HTTP with an error", async () => {
  const { at } = await serveHttps(["server"]);
  const stream = connect(at);
  stream.write("GET / HTTP/1.1\r\n\r\n");
  expect(await firstText(stream)).toBe(
    "HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n",
  );
});

test("closes connections that do not complete the handshake within limits.https_handshake_timeout", async () => {
  const { at, clock, accepted, lines } = await serveHttps(["server"]);
  const stream = connect(at);
  const far = await accepted;
  const closed = new Promise((resolve) => stream.on("close", resolve));
  await clock.run(4999);
  expect(far.destroyed).toBe(false);
  await clock.run(1);
  await closed;
  expect(lines).toEqual([expect.stringContaining('error="tls: handshake timeout"')]);
});

test("new handshakes use replaced certificates, and open connections continue", async () => {
  const { at, tls, disk } = await serveHttps(["server"]);
  const { network } = nodePlatform();
  const connectWith = (ca: string): Promise<Duplex> =>
    network.connect(at, { signal, tls: { context: { ca: pem(ca) } } });
  const old = await connectWith("ca.pem");
  tls.replace(await loadTls(disk, tlsConfig("other")));
  await expect(connectWith("ca.pem")).rejects.toThrow("unknown authority");
  const renewed = await connectWith("other-ca.pem");
  expect(await firstText(renewed)).toBe("hello");
  expect(await firstText(old)).toBe("hello");
  for (const stream of [old, renewed]) stream.destroy();
});

type Settings = Parameters<typeof tlsConfig>;
const all = { ...incoming, ...named };
const otherAuthority = { caFile: testFile("other-ca.pem") };
const bothAuthorities = { caFile: testFile("both-ca.pem") };

test.each<[change: string, before: Settings, after: Settings, replaced: readonly string[]]>([
  ["certificates alone", [""], ["server"], []],
  ["verify_outgoing", ["server"], ["server", outgoing], ["dialer"]],
  ["verify_incoming", ["server", named], ["server", all], ["acceptor"]],
  [
    "verify_server_hostname",
    ["server", { ...outgoing, ...incoming }],
    ["server", all],
    ["dialer", "acceptor"],
  ],
  ["no more verification", ["server", all], ["server"], []],
  ["a new certificate", ["server", all], ["client", all], []],
  [
    "another authority",
    ["server", all],
    ["server", { ...all, ...otherAuthority }],
    ["dialer", "acceptor"],
  ],
  ["an additional authority", ["server", all], ["server", { ...all, ...bothAuthorities }], []],
  [
    "one authority less",
    ["server", { ...all, ...bothAuthorities }],
    ["server", all],
    ["dialer", "acceptor"],
  ],
])(
  "%s: connections that may violate the new settings are replaced",
  async (_, before, after, replaced) => {
    const { tls, disk } = await configurator(tlsConfig(...before));
    const changed: string[] = [];
    for (const side of ["dialer", "acceptor"] as const) {
      scope.use(tls.rpc.onChange(side, () => changed.push(side)));
    }
    tls.replace(await loadTls(disk, tlsConfig(...after)));
    expect(changed).toEqual(replaced);
  },
);

test("checks use the agent's certificates only if enable_agent_tls_for_checks is set", async () => {
  const config = tlsConfig("client");
  expect((await configurator(config)).tls.checkOptions()).toEqual({});
  const { tls } = await configurator({ ...config, isUsedForChecks: true, serverName: "web" });
  expect(tls.checkOptions()).toMatchObject({
    serverName: "web",
    context: { ca: pem("ca.pem"), cert: pem("client.pem") },
  });
});

test("warns about an HTTPS port without a certificate, and a certificate without a key", async () => {
  const { disk } = nodePlatform();
  const warnings = async (...settings: Parameters<typeof tlsConfig>): Promise<readonly string[]> =>
    tlsWarnings(await loadTls(disk, tlsConfig(...settings)), { https: 8501, grpcTls: -1 });
  expect(await warnings("server")).toEqual([]);
  expect(await warnings("", { certFile: "/cert.pem" })).toEqual([
    "TLS needs both cert_file and key_file: one alone has no effect",
    "ports.https is set without cert_file and key_file: every TLS handshake fails",
  ]);
});
