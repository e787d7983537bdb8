import { X509Certificate } from "node:crypto";
import { promises as fs } from "node:fs";
import { delimiter } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { pem, simulatedNetwork, testFile } from "../../tls/testkit.ts";
import type { Network, TlsContext, TlsOptions } from "../platform.ts";
import { useStore } from "./certificate-store.testkit.ts";
import { nodePlatform } from "./index.ts";

test("clients and servers prefer X25519, whatever the OpenSSL configuration of the machine says", async () => {
  const { network } = nodePlatform();
  const { signal } = new AbortController();
  const context = { ca: pem("ca.pem"), cert: pem("server.pem"), key: pem("server.key") };
  let accepted: Promise<unknown> | undefined;
  await using listener = await network.listen({ host: "127.0.0.1", port: 0 }, (stream) => {
    const tls = { context, requiresCertificate: false };
    accepted = network.secureAccepted(stream, { signal, tls });
  });
  const tls = { context: { ca: context.ca }, serverName: "server.dc1.consul" };
  const stream = await network.connect(listener.address, { signal, tls });
  expect((stream as TLSSocket).getEphemeralKeyInfo()).toMatchObject({ name: "X25519" });
  await accepted;
  stream.destroy();
});

/**
 * Connects to a server whose certificate is `name`.pem.
 *
 * @returns the error of the client or the server; "" if there is none
 */
async function handshake(
  network: Network,
  client: TlsContext,
  serverCa?: string,
  name = "no-subject",
): Promise<string> {
  const { signal } = new AbortController();
  const pair = { cert: pem(`${name}.pem`), key: pem(`${name}.key`) };
  let accepted: Promise<string> | undefined;
  await using listener = await network.listen({ host: "127.0.0.1", port: 0 }, (stream) => {
    const context = { ...pair, ca: serverCa ?? "" };
    const tls = { context, requiresCertificate: serverCa !== undefined };
    accepted = network.secureAccepted(stream, { signal, tls }).then(() => "", String);
  });
  const tls = { context: Object.assign(client, pair), serverName: "server.dc1.consul" };
  const error = await network.connect(listener.address, { signal, tls }).then(() => "", String);
  return error || ((await accepted) ?? "no connection");
}

test.each([
  ["real", () => nodePlatform().network],
  ["simulated", simulatedNetwork],
])(
  "an intermediate authority is trusted without its root, on the %s network",
  async (_, create) => {
    const network = create();
    const [ca, sibling] = [pem("intermediate-ca.pem"), pem("sibling-ca.pem")];
    expect(await handshake(network, { ca }, ca)).toBe("");
    expect(await handshake(network, { ca: sibling }, ca)).toContain("unknown authority");
    expect(await handshake(network, { ca }, sibling)).toContain("unknown authority");
  },
);

test("the authorities of the system include the files in SSL_CERT_DIR", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  const { network } = nodePlatform();
  vi.stubEnv("SSL_CERT_FILE", testFile("other-ca.pem"));
  vi.stubEnv("SSL_CERT_DIR", "/no/such/directory");
  expect(await handshake(network, {})).toContain("unknown authority");
  vi.stubEnv("SSL_CERT_DIR", ["/no/such/directory", testFile("")].join(delimiter));
  expect(await handshake(network, {})).toBe("");
});

test("an empty list of CAs, as from an empty -ca-path, trusts no public CA", async () => {
  using created = vi.spyOn(process.getBuiltinModule("node:tls"), "createSecureContext");
  await handshake(nodePlatform().network, { ca: "" });
  expect(created.mock.calls.map(([options]) => options?.ca?.length)).toEqual([0, 0]);
});

describe("with a certificate store", () => {
  const TRUSTED = { stdout: "trusted\r\n" };
  const BLOCKED = { stdout: "refused ExplicitDistrust\r\n" };
  /** The process keeps each verdict for a while, so every test asks about another chain. */
  const chainOf = (...names: readonly string[]): TlsContext => ({
    cert: names.map((name) => pem(`${name}.pem`)).join(""),
    key: pem(`${names[0]}.key`),
  });

  /** Returns what a client reads from a server, or its error. */
  async function read(
    context: TlsContext,
    options: TlsOptions = {},
    signal = new AbortController().signal,
  ): Promise<string> {
    const { network } = nodePlatform();
    await using listener = await network.listen({ host: "127.0.0.1", port: 0 }, (stream) => {
      const tls = { context, requiresCertificate: false };
      void network.secureAccepted(stream, { signal, tls }).then(
        (accepted) => accepted.stream.resume().end("hello"),
        () => {},
      );
    });
    const tls = { context: {}, serverName: "server.dc1.consul", ...options };
    return await network.connect(listener.address, { signal, tls }).then(text).catch(String);
  }

  test("Windows can block an intermediate of a trusted chain", async () => {
    const tool = useStore("win32", () => BLOCKED, [pem("intermediate-ca.pem")]);
    expect(await read(chainOf("no-subject", "intermediate-ca"))).toContain(
      "failed to verify certificate: x509: the system doesn't trust it (ExplicitDistrust)",
    );
    const sent = ["no-subject.pem", "intermediate-ca.pem"].map((name) =>
      new X509Certificate(pem(name)).raw.join(),
    );
    expect(tool.mock.lastCall?.[1]).toBe(`${sent.join(" ")}\n`);
  });

  test("macOS can block a root", async () => {
    const stderr = "SecTrustEvaluate result: kSecTrustResultDeny\n";
    const tool = useStore("darwin", () => ({ stderr, error: { code: 1 } }), [pem("other-ca.pem")]);
    expect(await read(chainOf("other"))).toContain("doesn't trust it (kSecTrustResultDeny)");
    expect(tool.mock.lastCall?.[0]).toContain("server.dc1.consul");
  });

  test("a trusted server is verified once, and its first bytes are kept", async () => {
    const tool = useStore("win32", () => setTimeout(20, TRUSTED), [pem("ca.pem")]);
    expect(await read(chainOf("server"))).toBe("hello");
    expect(await read(chainOf("server"))).toBe("hello");
    expect(tool).toHaveBeenCalledOnce();
  });

  test("a server is refused if the system cannot be asked", async () => {
    useStore("win32", () => ({ error: { code: "EACCES" } }), [pem("ca.pem")]);
    expect(await read(chainOf("server"), { acceptsAnyName: true })).toMatch(
      /set SSL_CERT_FILE: .*powershell.exe: EACCES/,
    );
  });

  test("the wait for the system ends with the signal", async () => {
    const controller = new AbortController();
    let answer = (_result: object): void => {};
    const tool = (): Promise<object> => {
      controller.abort(new Error("too late"));
      return new Promise((resolve) => (answer = resolve));
    };
    useStore("win32", tool, [pem("ca.pem")]);
    const options = { serverName: "client.dc1.consul" };
    expect(await read(chainOf("client"), options, controller.signal)).toContain("too late");
    answer(TRUSTED);
  });

  test.each(["win32", "darwin"] as const)("%s is asked only about its own store", async (os) => {
    const tool = useStore(os, () => BLOCKED, [pem("ca.pem")]);
    const [server, options] = [chainOf("no-subject"), { acceptsAnyName: true }];
    expect(await read(server, options)).toContain("unknown authority");
    expect(await read(server, { ...options, skipVerify: true })).toBe("hello");
    const context = { ca: pem("intermediate-ca.pem") };
    expect(await read(server, { ...options, context })).toBe("hello");

    vi.stubEnv("SSL_CERT_FILE", testFile("intermediate-ca.pem"));
    expect(await read(server, options)).toBe("hello");
    expect(await read(chainOf("server"), options)).toContain("unknown authority");
    expect(tool).not.toHaveBeenCalled();
  });
});

test("no public CA replaces the files of SSL_CERT_FILE and SSL_CERT_DIR", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("SSL_CERT_FILE", "/no/such/file");
  vi.stubEnv("SSL_CERT_DIR", "/no/such/directory");
  using created = vi.spyOn(process.getBuiltinModule("node:tls"), "createSecureContext");
  await handshake(nodePlatform().network, {});
  expect(created.mock.calls.map(([options]) => options?.ca?.length)).toEqual([0, 0]);
});

test("a CA whose first line is commented out is not trusted, and nothing replaces it", async () => {
  using created = vi.spyOn(process.getBuiltinModule("node:tls"), "createSecureContext");
  const ca = `# ${pem("intermediate-ca.pem")}`;
  expect(await handshake(nodePlatform().network, { ca })).toContain("unknown authority");
  expect(created.mock.calls.map(([options]) => options?.ca?.length)).toEqual([0, 0]);
});

test.each([
  ["a commented-out first line", `# ${pem("intermediate-ca.pem")}`],
  ["headers", pem("intermediate-ca.pem").replace("\n", "\nOwner: ops\n\n")],
])("a system CA with %s is not trusted", async (_, ca) => {
  using _read = vi.spyOn(fs, "readFile").mockResolvedValue(ca + pem("other-ca.pem"));
  expect(await handshake(nodePlatform().network, {})).toContain("unknown authority");
});
