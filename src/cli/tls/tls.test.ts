/**
 * `rollcall tls`. test/interop/security/certificates.test.ts compares its certificates with those
 * of `consul tls`.
 */
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { runScripted, type ScriptedResult } from "../testkit.ts";

const CA = "consul-agent-ca.pem";
const CA_KEY = "consul-agent-ca-key.pem";

async function textOf({ disk }: ScriptedResult, path: string): Promise<string> {
  const bytes = await disk.read(path);
  if (bytes === undefined) throw new Error(`${path} does not exist`);
  return Buffer.from(bytes).toString("latin1");
}

async function createAuthority(...flags: readonly string[]): Promise<Record<string, string>> {
  const result = await runScripted({ args: ["tls", "ca", "create", ...flags] });
  expect(result.stdout).toBe(`==> Saved ${CA}\n==> Saved ${CA_KEY}\n`);
  return { [CA]: await textOf(result, CA), [CA_KEY]: await textOf(result, CA_KEY) };
}

const create = (files: Readonly<Record<string, string>>, ...flags: readonly string[]) =>
  runScripted({ args: ["tls", "cert", "create", ...flags], files });

test("an authority signs the certificate of a server", async () => {
  const files = await createAuthority();
  const result = await create(
    files,
    "-server",
    "-node=n1",
    "-additional-ipaddress=::ffff:10.0.0.1",
  );
  expect(result.stdout.split("\n").slice(4)).toEqual([
    `==> Using ${CA} and ${CA_KEY}`,
    "==> Saved dc1-server-consul-0.pem",
    "==> Saved dc1-server-consul-0-key.pem",
    "",
  ]);
  const authority = new X509Certificate(files[CA] ?? "");
  const server = new X509Certificate(await textOf(result, "dc1-server-consul-0.pem"));
  expect(server.checkIssued(authority) && server.verify(authority.publicKey)).toBe(true);
  expect(server.subjectAltName).toBe(
    "DNS:n1.server.dc1.consul, DNS:server.dc1.consul, DNS:localhost, IP Address:10.0.0.1, IP Address:127.0.0.1",
  );
  expect(await textOf(result, "dc1-server-consul-0-key.pem")).toMatch(/^-----BEGIN EC PRIVATE KEY/);
});

test("never replaces a file", async () => {
  const files = await createAuthority();
  const again = await runScripted({ args: ["tls", "ca", "create"], files: { [CA_KEY]: "key" } });
  expect(again).toMatchObject({ exitCode: 1, stderr: `${CA_KEY} already exists.\n` });
  const existing = { "dc1-cli-consul-0-key.pem": "", "dc1-cli-consul-1.pem": "" };
  const { stdout } = await create({ ...files, ...existing }, "-cli");
  expect(stdout).toContain("Saved dc1-cli-consul-2.pem");
});

test.each<[string, readonly string[], string]>([
  ["", [], "Please provide either -server, -client, or -cli"],
  ["", ["-server", "-cli"], "Please provide either -server, -client, or -cli"],
  ["", ["-client", "-node=n"], "-node requires -server"],
  [
    "",
    ["-client", "-domain=x"],
    "Error reading CA: open x-agent-ca.pem: no such file or directory",
  ],
  ["", ["-client", "-key=x"], "Error reading CA key: open x: no such file or directory"],
  ["", ["-client", "-key=empty"], "no PEM-encoded data found"],
  ["", ["-client", `-ca=${CA_KEY}`], "first PEM-block should be CERTIFICATE type"],
  ["", ["-client", `-key=${CA}`], "unknown PEM block type for signing key: CERTIFICATE"],
  ["", ["-client", "-additional-ipaddress=x"], "failed to parse certificate"],
  ["", ["-client", "-additional-dnsname=a b"], 'x509: cannot parse dnsName "a b"'],
  [
    "",
    ["-client", "-days=-1"],
    "x509: certificate has expired or is not yet valid: current time 2026-01-01T00:00:00Z is after 2025-12-31T00:00:00Z",
  ],
  [
    "",
    ["-client", "-days=0"],
    "x509: certificate has expired or is not yet valid: current time 2026-01-01T00:00:00Z is after 2026-01-01T00:00:00Z",
  ],
  [
    "-name-constraint",
    ["-client", "-additional-dnsname=notconsul"],
    'x509: a root or intermediate certificate is not authorized to sign for this name: DNS name "notconsul" is not permitted by any constraint',
  ],
])("authority %s, certificate %j: %s", async (authority, flags, error) => {
  const files = await createAuthority(...(authority === "" ? [] : [authority]));
  const { exitCode, stderr } = await create({ ...files, empty: "" }, ...flags);
  expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: `${error}\n` });
});

test("refuses a certificate that cannot sign, and the key of another authority", async () => {
  const files = await createAuthority();
  const client = await create(files, "-client");
  const [cert, key] = ["dc1-client-consul-0.pem", "dc1-client-consul-0-key.pem"];
  const pair = { [cert]: await textOf(client, cert), [key]: await textOf(client, key) };
  const asAuthority = await create(pair, "-client", `-ca=${cert}`, `-key=${key}`);
  expect(asAuthority.stderr).toBe(
    'x509: certificate signed by unknown authority (possibly because of "x509: invalid signature: parent certificate cannot sign this kind of certificate" while trying to verify candidate authority certificate "client.dc1.consul")\n',
  );
  const otherKey = await create({ ...files, ...pair }, "-client", `-key=${key}`);
  expect(otherKey.stderr).toMatch(
    /^x509: certificate signed by unknown authority \(possibly because of "x509: ECDSA verification failure" while trying to verify candidate authority certificate "Consul Agent CA \d+"\)\n$/,
  );
});

/** The authorities in testdata/ are valid until 2126, and not used anywhere else. */
const fixture = (name: string): string =>
  readFileSync(new URL(`testdata/${name}`, import.meta.url), "utf8");

test.each([
  ["the parameters of its curve before the key", "p384-ca.pem"],
  ["an Ed25519 key", "ed25519-ca.pem"],
])("signs with an authority of OpenSSL that has %s", async (_, name) => {
  // The file has the certificate, then the key.
  const both = fixture(name);
  const result = await create({ [CA]: both, [CA_KEY]: both }, "-server");
  expect(result.stderr).toBe("");
  const server = new X509Certificate(await textOf(result, "dc1-server-consul-0.pem"));
  expect(server.verify(new X509Certificate(both).publicKey)).toBe(true);
});

test("the names of the files spell the datacenter as it was typed", async () => {
  const { stdout } = await create(await createAuthority(), "-client", "-dc=East");
  expect(stdout).toContain("==> Saved East-client-consul-0.pem");
});
