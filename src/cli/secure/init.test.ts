/**
 * `rollcall secure init`: its arguments and output. test/interop/security/secure-cluster.test.ts
 * starts a cluster with the files.
 */
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { runScripted } from "../testkit.ts";

const init = (...args: readonly string[]) => runScripted({ args: ["secure", "init", ...args] });

test.each<[readonly string[], string]>([
  [[], "Missing SERVER-ADDRESS argument"],
  [["a", "b", "a"], "Address a is listed twice"],
  [["a:8300"], 'Invalid address "a:8300": pass an IP address or a hostname, without a port'],
  [
    ["--", "-oProxyCommand"],
    'Invalid address "-oProxyCommand": pass an IP address or a hostname, without a port',
  ],
  [["fd00::1", "FD00:0::1"], "Address fd00::1 is listed twice"],
  [
    ["-ssh=root@a", "a", "b"],
    "Pass -ssh=USER@ once, or a different -ssh destination for each server",
  ],
  [["-datacenter=../a", "a"], 'Invalid datacenter name "../a": use letters, digits and hyphens'],
  [['a"'], 'Invalid address "a\\"": pass an IP address or a hostname, without a port'],
])("%j: %s", async (args, error) => {
  const { exitCode, stderr, disk } = await init(...args);
  expect({ exitCode, stderr }).toEqual({ exitCode: 1, stderr: `${error}\n` });
  expect(await disk.list("secure")).toBeUndefined();
});

test("writes the files of one server with a host name, and tells where to copy them", async () => {
  const { exitCode, stdout, disk } = await init("-output=/out", "-datacenter=eu", "db.example");
  expect(exitCode).toBe(0);
  expect(stdout).toContain("a cluster with 1 server to /out");
  expect(stdout).toContain(
    "export -directory=/out server-1 | ssh db.example rollcall secure install\n",
  );
  const read = async (path: string): Promise<string> =>
    Buffer.from((await disk.read(`/out/${path}`)) ?? "").toString("utf8");
  const config = await read("server-1/agent.hcl");
  expect(config).not.toContain("bootstrap");
  expect(await read("server-1/cluster.hcl")).toContain('\nretry_join = ["db.example"]\n');
  expect(config).toContain('\nbind_addr = "0.0.0.0"\n');
  const { subjectAltName } = new X509Certificate(await read("server-1/tls/certificate.pem"));
  expect(subjectAltName).toBe(
    "DNS:db.example, DNS:server.eu.consul, DNS:localhost, IP Address:127.0.0.1",
  );
  const environment = await read("operator/environment.sh");
  expect(environment).toContain("export CONSUL_HTTP_ADDR='https://db.example:8501'\n");
  expect(environment).toContain("rollcall_dir='/out/operator'\n");
});

test.for([{ PWD: "/elsewhere" }, {}])(
  "names the files by the real working directory, with the environment %j",
  async (env) => {
    const { disk } = await runScripted({ args: ["secure", "init", "10.0.0.1"], env });
    const script = Buffer.from((await disk.read("secure/operator/environment.sh")) ?? "");
    // The working directory of the simulated machine is `/`.
    expect(script.toString()).toContain("rollcall_dir='/secure/operator'\n");
  },
);

test("saves backups in a bucket, and says what that needs", async () => {
  const { stdout, disk } = await init("-backups=s3://b/c", "10.0.0.1");
  expect(stdout).toContain("to s3://b/c.\n    Give each server access to the bucket");
  const config = Buffer.from((await disk.read("secure/server-1/agent.hcl")) ?? "").toString();
  expect(config).toContain('\nbackup { s3 = "s3://b/c" }\n');
});

/** Runs the command with an agent that describes a cluster with two servers and a client. */
function initExisting(
  encrypted: "true" | "false",
  datacenters: readonly string[] = ["eu"],
  tls: object = {},
  Version = "1.16.4+ent",
) {
  const self = {
    Config: { Datacenter: "eu", NodeName: "a", Version },
    DebugConfig: { DNSDomain: "corp.", ...tls },
    Stats: { serf_lan: { encrypted } },
  };
  const member = (Name: string, Addr: string, role: string) => ({ Name, Addr, Tags: { role } });
  const members = [
    member("b", "10.0.0.2", "consul"),
    member("c", "10.0.0.3", "node"),
    member("a", "10.0.0.1", "consul"),
  ];
  const bodies = [self, datacenters, members].map((value) => JSON.stringify(value));
  const args = ["secure", "init", "-existing", "-output=/out"];
  return runScripted({ args, responses: bodies.map((body) => ({ status: 200, body })) });
}

test("writes the steps to encrypt an existing cluster", async () => {
  const { exitCode, stdout, disk } = await initExisting("false");
  expect(exitCode).toBe(0);
  expect(stdout).toContain("       /out/server-a to a\n       /out/server-b to b\n");
  const read = async (path: string): Promise<string> =>
    Buffer.from((await disk.read(`/out/${path}`)) ?? "").toString("utf8");
  const { subjectAltName } = new X509Certificate(await read("server-b/tls/certificate.pem"));
  expect(subjectAltName).toBe(
    "DNS:server.eu.corp, DNS:localhost, IP Address:10.0.0.2, IP Address:127.0.0.1",
  );
  const enabled = await Promise.all(
    [1, 2, 3].map(async (step) =>
      [...(await read(`step-${step}.hcl`)).matchAll(/^(\w+) = true$/gm)].map(([, key]) => key),
    ),
  );
  const use = ["verify_outgoing", "verify_server_hostname"];
  expect(enabled).toEqual([
    [],
    [...use, "encrypt_verify_outgoing"],
    [...use, "verify_incoming", "encrypt_verify_outgoing", "encrypt_verify_incoming"],
  ]);
});

test.each([
  { TLS: { InternalRPC: { VerifyIncoming: true } } },
  { TLS: { InternalRPC: { VerifyOutgoing: true } } },
])("prints the steps that replace the authority of a cluster with %j", async (tls) => {
  const { exitCode, stdout, disk } = await initExisting("true", ["eu"], tls);
  expect(exitCode).toBe(0);
  expect(stdout).toContain("Wrote the files to rotate the CA for a cluster with 2 servers");
  // The command has reached `a` at another address, which must remain valid.
  expect(stdout).toContain("/out/server-a/tls to a, valid for 10.0.0.1, 127.0.0.66\n");
  expect(stdout).toContain("/out/server-b/tls to b, valid for 10.0.0.2\n");
  const names = async (path: string) =>
    (await disk.list(path))?.map(({ name }) => name).filter((name) => name !== ".lock");
  expect(await names("/out")).toEqual(["authority", "client", "operator", "server-a", "server-b"]);
  expect(await names("/out/server-a")).toEqual(["tls"]);
  // The cluster may serve HTTPS on another port, or not at all.
  const environment = Buffer.from((await disk.read("/out/operator/environment.sh")) ?? "");
  expect(environment.toString().match(/CONSUL_\w+/g)).toEqual([
    "CONSUL_CACERT",
    "CONSUL_CLIENT_CERT",
    "CONSUL_CLIENT_KEY",
  ]);
});

test("the steps use the directory of the systemd unit, and let its group read the files", async () => {
  const unit = readFileSync(
    new URL("../../../packaging/rollcall.service", import.meta.url),
    "utf8",
  );
  const [, group, directory] = /^Group=(\S+).*-config-dir=(\S+)/ms.exec(unit) ?? [];
  expect(directory).toBe("/etc/rollcall.d");
  const results = [
    await initExisting("false"),
    await initExisting("true", ["eu"], { TLS: { InternalRPC: { VerifyOutgoing: true } } }),
  ];
  for (const { stdout } of results) {
    expect(stdout).toContain(`chown -R root:${group} ${directory}\n`);
    expect(stdout).toContain(`chmod -R u=rwX,g=rX,o= ${directory}\n`);
  }
});

test("keeps the gossip key of an existing cluster", async () => {
  const { disk } = await initExisting("true");
  const config = Buffer.from((await disk.read("/out/step-1.hcl")) ?? "").toString("utf8");
  expect(config).toContain("\nverify_incoming = false\n");
  expect(config).not.toMatch(/^encrypt/m);
});

test("refuses an existing cluster with several datacenters, and addresses of servers", async () => {
  expect((await initExisting("true", ["eu", "us"])).stderr).toContain(
    "The cluster has several datacenters (eu, us)",
  );
  expect((await init("-existing", "10.0.0.1")).stderr).toContain("omit their addresses");
});

test("writes no steps that turn TLS off, if the agent is too old to say that it is on", async () => {
  const result = await initExisting("true", ["eu"], { VerifyOutgoing: true }, "1.11.2");
  expect(result).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("Consul 1.11.2") });
  expect(await result.disk.read("/out/step-1.hcl")).toBeUndefined();
});
