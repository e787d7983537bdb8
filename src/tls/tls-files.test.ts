import { expect, test } from "vitest";
import { secondsTimestamp } from "../platform/index.ts";
import { simPlatform } from "../platform/sim/index.ts";
import { testConfig } from "../config/testkit.ts";
import { pem } from "./testkit.ts";
import { parseValidity, readTlsFiles } from "./tls-files.ts";

const FILES = {
  "/ca.pem": pem("ca.pem"),
  "/cert.pem": pem("server.pem"),
  "/key.pem": pem("server.key"),
  "/other.key": pem("client.key"),
  "/no-subject.pem": pem("no-subject.pem"),
  "/no-subject.key": pem("no-subject.key"),
  "/damaged.pem": pem("server.pem") + pem("ca.pem").replace(/\n.+/, ""),
  "/disabled.pem": `# ${pem("ca.pem")}`,
  "/headers.pem": pem("ca.pem").replace("\n", "\nOwner: ops\n\n"),
  "/renewed.pem": `# ${pem("expired.pem")}${pem("server.pem")}`,
  "/text": "hello",
  "/encrypted.key":
    "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n",
  "/ca/a.pem": pem("ca.pem"),
  "/ca/deep/b.crt": pem("other-ca.pem"),
  "/mixed/a.pem": pem("ca.pem"),
  "/mixed/b": "hello",
};

async function read(settings: Partial<Parameters<typeof readTlsFiles>[1]>) {
  const { disk } = simPlatform({ seed: 1 });
  for (const [path, text] of Object.entries(FILES)) {
    await disk.makeDirectory(path.slice(0, path.lastIndexOf("/")) || "/");
    await disk.replace(path, new TextEncoder().encode(text));
  }
  await disk.makeDirectory("/empty");
  return readTlsFiles(disk, { ...testConfig.tls.rpc, ...settings }, false);
}

const ca = { caFile: "/ca.pem" };
const pair = { certFile: "/cert.pem", keyFile: "/key.pem" };
const PAIR = "Failed to load cert/key pair: ";

test.each<[settings: Parameters<typeof read>[0], error: string]>([
  [{ verifyOutgoing: true }, "VerifyOutgoing set, and no CA certificate provided!"],
  [{ verifyIncoming: true }, "VerifyIncoming set but no CA certificates were provided"],
  [
    { ...ca, verifyIncoming: true },
    "VerifyIncoming requires either a Cert and Key pair in the configuration file, or auto_encrypt/auto_config be enabled",
  ],
  [{ ...pair, certFile: "/no" }, `${PAIR}open /no: no such file or directory`],
  [{ ...pair, keyFile: "/no" }, `${PAIR}open /no: no such file or directory`],
  [{ ...pair, certFile: "/text" }, `${PAIR}tls: failed to find any PEM data in certificate input`],
  [{ ...pair, keyFile: "/text" }, `${PAIR}tls: failed to find any PEM data in key input`],
  [{ ...pair, keyFile: "/other.key" }, `${PAIR}tls: private key does not match public key`],
  [{ ...pair, keyFile: "/encrypted.key" }, `${PAIR}tls: failed to parse private key`],
  [
    { ...pair, certFile: "/damaged.pem" },
    `${PAIR}x509: malformed certificate in the chain in /damaged.pem`,
  ],
  [{ caFile: "/no" }, "Error loading from /no: open /no: no such file or directory"],
  [{ caFile: "/disabled.pem" }, "Couldn't parse PEM in /disabled.pem"],
  [{ caFile: "/headers.pem" }, "Couldn't parse PEM in /headers.pem"],
  [{ caFile: "/text" }, "Couldn't parse PEM in /text"],
  [{ caFile: "/key.pem" }, "Couldn't parse PEM in /key.pem"],
  [{ caPath: "/no" }, "lstat /no: no such file or directory"],
  [{ caPath: "/empty" }, "Error loading from CAPath: no CAs found"],
  [{ caPath: "/mixed" }, "Couldn't parse PEM in /mixed/b"],
  [
    { minVersion: "tls9" },
    "TLSMinVersion: value tls9 not supported, please specify one of [tls10, tls11, tls12, tls13]",
  ],
])("refuses %j", async (settings, message) => {
  await expect(read(settings)).rejects.toMatchObject({ code: "config/invalid", message });
});

test.each([
  ["Dec 21 05:05:44 2026 GMT", "2026-12-21T05:05:44Z"],
  ["Jan  1 00:00:00 2126 GMT", "2126-01-01T00:00:00Z"],
])("parses the end of validity %s", (text, expected) => {
  expect(secondsTimestamp(parseValidity(text))).toBe(expected);
});

test("ca_path includes directories below it, and ca_file takes precedence", async () => {
  const both = await read({ caPath: "/ca/" });
  expect(both.certificates.map(({ subject }) => subject)).toEqual(["Test CA", "Other CA"]);
  const one = await read({ caPath: "/no", ...ca });
  expect(one.certificates.map(({ subject }) => subject)).toEqual(["Test CA"]);
});

test("a certificate without a key has no effect", async () => {
  expect(await read({ certFile: "/no" })).toMatchObject({ hasCertificate: false });
  expect(await read(pair)).toMatchObject({ hasCertificate: true });
});

test.each([
  [[], "", "TLSv1.2", "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES+SHA1"],
  [
    ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_RSA_WITH_AES_256_CBC_SHA"],
    "tls12",
    "TLSv1.2",
    "ECDHE-RSA-AES128-GCM-SHA256:AES256-SHA",
  ],
  [
    ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"],
    "TLSv1_3",
    "TLSv1.3",
    "ECDHE-ECDSA-CHACHA20-POLY1305",
  ],
  [
    ["TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256"],
    "tls10",
    "TLSv1",
    "ECDHE-RSA-AES128-SHA256:@SECLEVEL=0",
  ],
])("converts the cipher suites %j and the version %j", async (names, version, minVersion, list) => {
  const { context } = await read({ cipherSuites: names, minVersion: version });
  expect(context.minVersion).toBe(minVersion);
  expect(context.ciphers?.split(":").slice(3).join(":")).toBe(list);
});

test("reads a certificate without a subject, as the servers of Consul 1.16 issue them", async () => {
  const { certificates } = await read({ certFile: "/no-subject.pem", keyFile: "/no-subject.key" });
  expect(certificates).toMatchObject([{ subject: "DNS:server.dc1.consul" }]);
});

test("skips a certificate whose first line is commented out", async () => {
  const [expected] = (await read(pair)).certificates;
  const { certificates } = await read({ ...pair, certFile: "/renewed.pem" });
  expect(certificates).toEqual([{ ...expected, file: "/renewed.pem" }]);
});
