import { generateKeyPairSync, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { Duplex, Transform } from "node:stream";
import { buffer } from "node:stream/consumers";
import { connect, TLSSocket, type SecureContextOptions } from "node:tls";
import { AsnConvert, OctetString } from "@peculiar/asn1-schema";
import { Certificate, Extension, SubjectPublicKeyInfo } from "@peculiar/asn1-x509";
import { describe, expect, onTestFinished, test } from "vitest";
import { RandomBytes } from "../../encoding/msgpack/testkit.ts";
import { firstRecordType } from "../../tls/first-record.ts";
import { listen, pem } from "../../tls/testkit.ts";
import type { TlsContext } from "../platform.ts";
import { yieldToEventLoop } from "./event-loop.ts";
import { hasFinalHello } from "./handshake-limits.ts";
import { HandshakeReader, isFinalHello } from "./handshake-reader.ts";
import { nodePlatform } from "./index.ts";

const { network } = nodePlatform();
const { signal } = new AbortController();
const context = { ca: pem("ca.pem"), cert: pem("server.pem"), key: pem("server.key") };
const NAME_CONSTRAINTS = "2.5.29.30";
const DISTRIBUTION_POINTS = "2.5.29.31";
const UNKNOWN_EXTENSION = "1.2.3.4";

/** Returns the authority's certificate with one more extension, and so with a wrong signature. */
function withExtension(extnID: string, sizeBytes: number): string {
  const certificate = AsnConvert.parse(new X509Certificate(context.ca).raw, Certificate);
  const extension = new Extension({ extnID, extnValue: new OctetString(sizeBytes) });
  certificate.tbsCertificate.extensions?.push(extension);
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString();
}

/** Returns the authority's certificate with a key that defines its own curve. */
function withExplicitCurve(): string {
  const certificate = AsnConvert.parse(new X509Certificate(context.ca).raw, Certificate);
  const { publicKey } = generateKeyPairSync("ec", {
    namedCurve: "P-256",
    paramEncoding: "explicit",
  });
  const spki = publicKey.export({ type: "spki", format: "der" });
  certificate.tbsCertificate.subjectPublicKeyInfo = AsnConvert.parse(spki, SubjectPublicKeyInfo);
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString();
}

/** Returns both ends of a TCP connection. */
async function connectedPair(): Promise<readonly [client: Duplex, server: Duplex]> {
  let accept = (_stream: Duplex): void => {};
  const accepted = new Promise<Duplex>((resolve) => (accept = resolve));
  const listener = await listen(accept);
  onTestFinished(() => Promise.resolve(listener[Symbol.asyncDispose]()));
  return [await network.connect(listener.address, { signal }), await accepted];
}

const secureServer = async (stream: Duplex): Promise<Duplex> =>
  (await network.secureAccepted(stream, { signal, tls: { context, requiresCertificate: true } }))
    .stream;
const secureClient = (stream: Duplex): Promise<Duplex> =>
  network.secure(stream, { signal, tls: { context, serverName: "", skipVerify: true } });

/** Both return the agent's side of a connection to a peer with these settings. */
const SIDES = {
  async server(peer: SecureContextOptions): Promise<Duplex> {
    const [socket, server] = await connectedPair();
    connect({ ...peer, socket, rejectUnauthorized: false }).on("error", () => {});
    return secureServer(server);
  },
  async client(peer: SecureContextOptions): Promise<Duplex> {
    const [client, socket] = await connectedPair();
    new TLSSocket(socket, { ...peer, isServer: true }).on("error", () => {}).resume();
    return secureClient(client);
  },
};

const VERSIONS: ReadonlyArray<[name: string, settings: SecureContextOptions]> = [
  ["TLS 1.2", { maxVersion: "TLSv1.2" }],
  ["AES-128", { ciphers: "TLS_AES_128_GCM_SHA256" }],
  ["AES-256", { ciphers: "TLS_AES_256_GCM_SHA384" }],
  ["ChaCha20", { ciphers: "TLS_CHACHA20_POLY1305_SHA256" }],
  ["a second ClientHello", { ecdhCurve: "X448:P-384" }],
];

describe.each(["server", "client"] as const)("as a %s", (side) => {
  describe.each(VERSIONS)("with %s", (_name, settings) => {
    const open = (issuers: string): Promise<Duplex> =>
      SIDES[side]({ ...settings, key: context.key, cert: context.cert + issuers });

    test("accepts ten certificates in several records", async () => {
      const stream = await open(context.ca.repeat(8) + withExtension(UNKNOWN_EXTENSION, 20_000));
      expect((stream as TLSSocket).getPeerCertificate().raw).toEqual(
        new X509Certificate(context.cert).raw,
      );
      stream.destroy();
    });

    test.each([
      ["more than 10 certificates", context.ca.repeat(10)],
      ["exceeds maximum of 32768 bytes", withExtension(UNKNOWN_EXTENSION, 33_000)],
      ["too many name constraints", withExtension(NAME_CONSTRAINTS, 4000)],
      ["CRL distribution points", withExtension(DISTRIBUTION_POINTS, 4000)],
      ["explicit curve parameters", withExplicitCurve()],
    ])("refuses a chain before OpenSSL verifies it: %s", async (text, issuers) => {
      await expect(open(issuers)).rejects.toThrow(text);
    });
  });
});

test("both sides receive all data that was sent before the other side closed, although they read it late", async () => {
  const data = Buffer.alloc(4_000_000, "data");
  const pair = await connectedPair();
  const [client, server] = await Promise.all([secureClient(pair[0]), secureServer(pair[1])]);
  server.allowHalfOpen = true;
  const parts: Buffer[] = [];
  client.end(data);
  await once(
    server.on("data", (part: Buffer) => parts.push(part)),
    "end",
  );
  expect(Buffer.concat(parts).equals(data)).toBe(true);
  await once(server.end("reply"), "close");
  expect((await buffer(client)).toString()).toBe("reply");
});

test.each(["client", "server"] as const)(
  "the %s closes the connection after a record that it cannot decrypt",
  async (side) => {
    const pair = await connectedPair();
    const [client, server] = await Promise.all([secureClient(pair[0]), secureServer(pair[1])]);
    const [secured, peer] = side === "client" ? [client, pair[1]] : [server, pair[0]];
    const closed = new Promise((resolve) => secured.resume().on("close", resolve));
    // The peer must not close the connection because of the alert.
    peer.removeAllListeners("data");
    peer.write(Buffer.of(23, 3, 3, 0, 32, ...Buffer.alloc(32)));
    await closed;
    expect(secured.errored?.message).toBe("tls: bad record MAC");
  },
);

test.each(["client", "server"] as const)(
  "the %s closes the connection at the header of a second handshake",
  async (side) => {
    const pair = await connectedPair();
    const [client, server] = await Promise.all([secureClient(pair[0]), secureServer(pair[1])]);
    const [secured, sender, peer] =
      side === "client" ? [client, server, pair[1]] : [server, client, pair[0]];
    sender.write("data");
    await once(secured, "data");
    const closed = new Promise((resolve) => secured.on("close", resolve));
    for (const byte of [22, 3, 3, 64, 0]) {
      peer.write(Buffer.of(byte));
      await yieldToEventLoop();
    }
    await closed;
    expect(secured.errored?.message).toBe("tls: no renegotiation");
  },
);

test("a client does not offer DHE", async () => {
  const [client, socket] = await connectedPair();
  const secured = secureClient(client).catch(() => {});
  await firstRecordType(socket, signal);
  const hello = socket.read() as Buffer;
  const suites = hello
    .subarray(46 + (hello[43] ?? 0))
    .subarray(0, hello.readUInt16BE(44 + (hello[43] ?? 0)));
  const offered = suites.toString("hex").match(/.{4}/g);
  expect(offered).toContain("c02f");
  for (const suite of ["009e", "009f", "0067", "006b", "ccaa"]) {
    expect(offered).not.toContain(suite);
  }
  socket.destroy();
  await secured;
});

describe("a server that requires no certificate", () => {
  async function accept(server: Duplex, own: TlsContext = context) {
    await firstRecordType(server, signal);
    const tls = { context: own, requiresCertificate: false };
    return network.secureAccepted(server, { signal, tls });
  }

  test.each<[settings: SecureContextOptions, isFinal: boolean]>([
    [{ ecdhCurve: "X25519" }, true],
    [{ ecdhCurve: "P-384" }, true],
    [{ ecdhCurve: "P-256:X25519" }, false],
    [{ ecdhCurve: "X448:X25519" }, false],
    [{ maxVersion: "TLSv1.2" }, false],
  ])("needs no limits for a client with %j: %s", async (settings, isFinal) => {
    const [socket, server] = await connectedPair();
    connect({ ...settings, socket, rejectUnauthorized: false }).on("error", () => {});
    await firstRecordType(server, signal);
    expect(hasFinalHello(server, "X25519:P-384")).toBe(isFinal);
    (await accept(server)).stream.destroy();
  });

  test("refuses a long ClientHello", async () => {
    const [socket, server] = await connectedPair();
    const ALPNProtocols = Array.from({ length: 40 }, () => "p".repeat(250));
    connect({ socket, ALPNProtocols }).on("error", () => {});
    await expect(accept(server)).rejects.toThrow("exceeds maximum of 8192 bytes");
  });

  test.each([
    ["X448:P-384", "X25519:P-384"],
    ["X25519:P-384", "P-384"],
  ])("refuses a long second ClientHello for %s, if it accepts %s", async (ecdhCurve, groups) => {
    const [socket, server] = await connectedPair();
    let helloCount = 0;
    const padding = new Transform({
      transform(bytes: Buffer, _encoding, done) {
        // The second one follows a ChangeCipherSpec of six bytes.
        done(
          null,
          ++helloCount === 2
            ? Buffer.concat([bytes.subarray(0, 6), ...lengthen(bytes.subarray(6))])
            : bytes,
        );
      },
    });
    padding.pipe(socket);
    const padded = Duplex.from({ readable: socket, writable: padding });
    connect({ socket: padded, ecdhCurve }).on("error", () => {});
    await expect(accept(server, { ...context, groups })).rejects.toThrow(
      "exceeds maximum of 8192 bytes",
    );
  });
});

/** Returns the records of a ClientHello with an unknown extension of 30,000 bytes. */
function lengthen(record: Buffer): readonly Buffer[] {
  const extension = Buffer.alloc(30_004, Buffer.of(0x7a, 0x7a, 0x75, 0x30));
  const hello = Buffer.concat([record.subarray(5), extension]);
  hello.writeUIntBE(hello.length - 4, 1, 3);
  // After the header, version and random bytes: session ID, cipher suites, compression methods.
  const at = [1, 2, 1].reduce((from, size) => from + size + hello.readUIntBE(from, size), 38);
  hello.writeUInt16BE(hello.length - at - 2, at);
  return [hello.subarray(0, 16_000), hello.subarray(16_000)].flatMap((part) => [
    Buffer.of(22, 3, 3, part.length >> 8, part.length & 255),
    part,
  ]);
}

describe("HandshakeReader", () => {
  const record = (type: number, bytes: Iterable<number>): Buffer =>
    Buffer.of(type, 3, 3, 0, 0, ...bytes);
  const secret = { suite: "TLS_AES_128_GCM_SHA256", bytes: Buffer.alloc(32) };

  test("counts certificates that are sent byte by byte", () => {
    const reader = new HandshakeReader(() => undefined);
    const message = [11, 0, 0, 36, 0, 0, 33, ...Buffer.alloc(32)];
    for (const byte of message) reader.read(record(22, [byte]));
    expect(() => reader.read(record(22, [0]))).toThrow("more than 10 certificates");
  });

  test("accepts or refuses damaged messages, with an error of TLS", { tags: "ci" }, async () => {
    const [socket, server] = await connectedPair();
    connect({ socket, ecdhCurve: "X25519" }).on("error", () => {});
    await firstRecordType(server, signal);
    const chain = record(22, [11, 0, 0, 14, 0, 0, 11, 0, 0, 8, 0x55, 0x1d, 0x1e, 4, 3, 48, 1, 0]);
    const samples = [server.read() as Buffer, chain];
    const random = new RandomBytes("handshakes", 1);
    const outcomes = new Set<string>();
    for (let i = 0; i < 20_000; i += 1) {
      const bytes = Buffer.concat([
        random.damaged(Uint8Array.from(random.from(samples))),
        Buffer.alloc(5),
      ]);
      try {
        new HandshakeReader(() => secret).read(bytes);
        outcomes.add(String(isFinalHello(bytes, "X25519")));
      } catch (error) {
        outcomes.add((error as Error).message.slice(0, 4));
      }
    }
    expect([...outcomes].toSorted()).toEqual(["false", "tls:", "true"]);
  });

  test("counts an extension whose size is not in DER up to the end of its certificate", () => {
    const message = Buffer.alloc(5010);
    message.set([11, 0, 0x13, 0x8e, 0, 0x13, 0x8b, 0, 0x13, 0x88, 0x55, 0x1d, 0x1e, 0x24, 0x80]);
    expect(() => new HandshakeReader(() => undefined).read(record(22, message))).toThrow(
      "name constraints",
    );
  });

  test.each([
    ["compressed certificates", [record(22, [25, 0, 0, 0])], undefined, "unexpected message"],
    [
      "an encrypted record without a key",
      [record(23, Buffer.alloc(20))],
      undefined,
      "unexpected message",
    ],
    ["a record of another key", [record(23, Buffer.alloc(20))], secret, "bad record MAC"],
    ["a short list", [record(22, [11, 0, 0, 1, 0])], undefined, "failed to parse"],
    [
      "hundreds of records",
      Array.from({ length: 257 }, () => record(20, [1])),
      undefined,
      "256 records",
    ],
  ])("refuses %s", (_name, records, known, text) => {
    const reader = new HandshakeReader(() => known);
    expect(() => {
      for (const bytes of records) reader.read(bytes);
    }).toThrow(text);
  });
});

test.each([
  ["P-384", "P-384", true],
  ["P-384", "X25519", false],
  ["X25519MLKEM768", "X25519MLKEM768", true],
  ["X25519MLKEM768", "X25519", false],
])("a server with the group %s and a client with %s connect: %s", async (own, other, expected) => {
  const [client, server] = await connectedPair();
  const ends = await Promise.allSettled([
    network.secureAccepted(server, {
      signal,
      tls: { context: { ...context, groups: own }, requiresCertificate: true },
    }),
    network.secure(client, {
      signal,
      tls: { context: { ...context, groups: other }, serverName: "", skipVerify: true },
    }),
  ]);
  for (const stream of [client, server]) stream.destroy();
  expect(ends.map(({ status }) => status === "fulfilled")).toEqual([expected, expected]);
});

test("a server survives data that arrives together with a forged client certificate", async () => {
  const forged = Buffer.from(new X509Certificate(context.cert).raw);
  forged.writeUInt8(forged.at(-1)! ^ 1, forged.length - 1);
  const cert = new X509Certificate(forged).toString();
  const [socket, server] = await connectedPair();
  const client = connect({ socket, cert, key: context.key, rejectUnauthorized: false });
  client.on("error", () => {}).write("request");
  const closed = new Promise((resolve) => client.resume().on("close", resolve));

  // Vitest fails the run after an uncaught exception.
  await expect(secureServer(server)).rejects.toThrow("unknown authority");
  await closed;
});
