import { expect, test } from "vitest";
import { loadConfig } from "./load-config.ts";
import { platformWithFiles } from "./testkit.ts";

async function load(...hcl: readonly string[]) {
  const argv = ["-dev", "-node=n1", ...hcl.map((text) => `-hcl=${text}`)];
  return (await loadConfig({ argv, platform: await platformWithFiles({}) })).config;
}

test("TLS is off by default", async () => {
  const { tls, ports } = await load("");
  expect(ports.https).toBe(-1);
  const off = { caFile: "", certFile: "", verifyIncoming: false, prefersServerCiphers: false };
  expect(tls).toMatchObject({
    rpc: { ...off, verifyOutgoing: false, verifyServerHostname: false },
    https: off,
    isUsedForChecks: false,
    serverName: "n1",
  });
});

const FIELDS = {
  ca_file: "caFile",
  ca_path: "caPath",
  cert_file: "certFile",
  key_file: "keyFile",
  tls_min_version: "minVersion",
} as const;

// The narrower key counts, and the `tls` block before the older keys.
test.each([
  ["ca_file tls.defaults.ca_file tls.internal_rpc.ca_file tls.https.ca_file"],
  ["ca_path tls.defaults.ca_path tls.internal_rpc.ca_path tls.https.ca_path"],
  ["cert_file tls.defaults.cert_file tls.internal_rpc.cert_file tls.https.cert_file"],
  ["key_file tls.defaults.key_file tls.internal_rpc.key_file tls.https.key_file"],
  [
    "tls_min_version tls.defaults.tls_min_version tls.internal_rpc.tls_min_version tls.https.tls_min_version",
  ],
])("each of these keys overrides those before it: %s", async (keys) => {
  const [old = "", defaults = "", rpcKey = "", httpsKey = ""] = keys.split(" ");
  const field = FIELDS[old as keyof typeof FIELDS];
  const both = async (...set: readonly string[]): Promise<readonly string[]> => {
    const { rpc, https } = (await load(...set.map(hclOf))).tls;
    return [rpc[field], https[field]];
  };
  expect(await both(old)).toEqual([old, old]);
  expect(await both(old, defaults)).toEqual([defaults, defaults]);
  expect(await both(old, defaults, rpcKey, httpsKey)).toEqual([rpcKey, httpsKey]);
});

/** Sets a key to its own name. */
function hclOf(key: string): string {
  const [name = "", ...blocks] = key.split(".").toReversed();
  return blocks.reduce((inner, block) => `${block} { ${inner} }`, `${name} = "${key}"`);
}

// The flat keys are combined with OR. In the `tls` block, the narrower key counts.
test.each([
  ["verify_incoming = true", true, true],
  ["verify_incoming_rpc = true", true, false],
  ["verify_incoming_https = true", false, true],
  ["verify_incoming = true verify_incoming_rpc = false", true, true],
  ["tls { defaults { verify_incoming = true } }", true, true], // tls.defaults.verify_incoming
  // tls.https.verify_incoming
  ["tls { defaults { verify_incoming = true } https { verify_incoming = false } }", true, false],
  // tls.internal_rpc.verify_incoming
  ["tls { internal_rpc { verify_incoming = true } }", true, false],
  ["verify_incoming = true tls { internal_rpc { verify_incoming = false } }", false, true],
])(
  "%s: client certificates are required on the RPC port %s, HTTPS port %s",
  async (hcl, rpc, https) => {
    const { tls } = await load(hcl);
    expect([tls.rpc.verifyIncoming, tls.https.verifyIncoming]).toEqual([rpc, https]);
  },
);

test.each([
  ["verify_outgoing = true", true, false],
  ["verify_server_hostname = true", true, true],
  ["verify_server_hostname = true verify_outgoing = false", true, true],
  // tls.defaults.verify_outgoing
  ["tls { defaults { verify_outgoing = true } }", true, false],
  // tls.internal_rpc.verify_outgoing
  ["tls { internal_rpc { verify_outgoing = true } }", true, false],
  // tls.defaults.verify_server_hostname
  ["tls { defaults { verify_server_hostname = true } }", true, true],
  // tls.internal_rpc.verify_server_hostname
  ["tls { internal_rpc { verify_server_hostname = true } }", true, true],
])("%s: verifies servers %s, and their names %s", async (hcl, outgoing, hostname) => {
  const { rpc } = (await load(hcl)).tls;
  expect([rpc.verifyOutgoing, rpc.verifyServerHostname]).toEqual([outgoing, hostname]);
});

test("reads the other keys", async () => {
  const { tls, httpsAddrs, ports } = await load(`
    tls_cipher_suites = "TLS_RSA_WITH_AES_128_CBC_SHA,TLS_RSA_WITH_AES_256_CBC_SHA"
    tls_prefer_server_cipher_suites = true
    enable_agent_tls_for_checks = true
    server_name = "web"
    addresses { https = "10.0.0.1" } # addresses.https
    ports { https = 8501 }           # ports.https`);
  expect(tls).toMatchObject({ isUsedForChecks: true, serverName: "web" });
  expect(tls.rpc).toMatchObject({
    cipherSuites: ["TLS_RSA_WITH_AES_128_CBC_SHA", "TLS_RSA_WITH_AES_256_CBC_SHA"],
    prefersServerCiphers: true,
  });
  expect([httpsAddrs, ports.https]).toEqual([["10.0.0.1"], 8501]);
});

// tls.defaults.tls_cipher_suites, tls.internal_rpc.tls_cipher_suites, tls.https.tls_cipher_suites
test.each(["defaults", "internal_rpc", "https"])(
  "refuses unknown cipher suites in tls.%s",
  async (block) => {
    await expect(load(`tls { ${block} { tls_cipher_suites = "A" } }`)).rejects.toThrow(
      'tls_cipher_suites: invalid tls cipher suites: unsupported cipher "A"',
    );
  },
);

test.for<[hcl: string, overruled: string[]]>([
  ["verify_incoming = true verify_incoming_https = false", ["verify_incoming_https"]],
  [
    "tls { defaults { verify_incoming = true } } verify_incoming_rpc = false",
    ["verify_incoming_rpc"],
  ],
  ["verify_incoming = true", []],
  ["verify_incoming_rpc = true verify_incoming_https = false", []],
  ["verify_incoming = true tls { https { verify_incoming = false } }", []],
])("%s: warns that these keys have no effect: %j", async ([hcl, overruled]) => {
  const argv = ["-dev", "-node=n1", `-hcl=${hcl}`];
  const { warnings } = await loadConfig({ argv, platform: await platformWithFiles({}) });
  expect(warnings.flatMap((text) => /^\w+(?= = false has no effect)/.exec(text) ?? [])).toEqual(
    overruled,
  );
});
