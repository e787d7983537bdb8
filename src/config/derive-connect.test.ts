import { expect, test } from "vitest";
import { loadConfig } from "./load-config.ts";
import { platformWithFiles } from "./testkit.ts";

const load = async (...argv: readonly string[]) =>
  loadConfig({
    platform: await platformWithFiles({}),
    argv: ["-node=n1", "-bind=127.0.0.1", "-data-dir=/data", ...argv],
  });

test.each([
  ["connect { enabled = true }", true],
  ["connect { enabled = false }", false],
  ["", true],
  ['api_compatibility = "1.8"', false],
  ['primary_datacenter = "dc2"', true],
])("connect.enabled in %j enables the authority: %s", async (hcl, isEnabled) => {
  const { config } = await load("-server", `-hcl=${hcl}`);
  expect(config.connect.isEnabled).toBe(isEnabled);
});

test("auto_encrypt.allow_tls enables the authority without the service mesh", async () => {
  const hcl = "auto_encrypt { allow_tls = true }";
  const { config, warnings } = await load("-server", `-hcl=${hcl}`);
  expect(config.connect).toMatchObject({ isEnabled: true, signsClientAgents: true, caConfig: {} });
  const warning = expect.stringContaining(
    "either verify_incoming or verify_incoming_rpc",
  ) as string;
  expect(warnings).toEqual([warning]);
  const verified = await load("-server", `-hcl=${hcl} verify_incoming = true`);
  expect(verified.warnings).toEqual([]);
});

test("a development agent has a certificate authority", async () => {
  expect((await load("-dev")).config.connect.isEnabled).toBe(true);
  const disabled = await load("-dev", "-hcl=connect { enabled = false }");
  expect(disabled.config.connect.isEnabled).toBe(false);
});

test("connect.ca_config has the names of the API", async () => {
  const { config, warnings } = await load(
    "-server",
    `-hcl=connect { enabled = true ca_config { leaf_cert_ttl = "24h" PrivateKeyType = "rsa" private_key_bits = 4096 other = "x" } }`,
  );
  expect(config.connect.caConfig).toEqual({
    LeafCertTTL: "24h",
    PrivateKeyType: "rsa",
    PrivateKeyBits: 4096,
    other: "x",
  });
  expect(warnings).toEqual([expect.stringContaining("connect.ca_config.other has no effect")]);
});

test.each([
  ["private_key", "PrivateKey"],
  ["private_key_type", "PrivateKeyType"],
  ["root_cert", "RootCert"],
  ["root_cert_ttl", "RootCertTTL"],
  ["intermediate_cert_ttl", "IntermediateCertTTL"],
  ["csr_max_per_second", "CSRMaxPerSecond"],
  ["csr_max_concurrent", "CSRMaxConcurrent"],
])("connect.ca_config.%s is the setting %s of the authority", async (key, name) => {
  const { config } = await load("-server", `-hcl=connect { ca_config { ${key} = "1" } }`);
  expect(config.connect.caConfig).toEqual({ [name]: "1" });
});

test.each(["vault", "aws-pca"])("refuses connect.ca_provider %s", async (provider) => {
  await expect(load("-server", `-hcl=connect { ca_provider = "${provider}" }`)).rejects.toThrow(
    `connect.ca_provider "${provider}" is not supported`,
  );
});
