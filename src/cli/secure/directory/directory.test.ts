/** The cluster's directory, through the commands that change it. No cluster runs. */
import { X509Certificate } from "node:crypto";
import { dirname } from "node:path";
import { describe, expect, test } from "vitest";
import { loadConfigFiles } from "../../../config/index.ts";
import { decodeMachineFiles } from "../machine-files.ts";
import { initCluster, interruptWrite, type OperatorMachine } from "../testkit.ts";
import {
  changeDirectory,
  checkSshDestination,
  findMachine,
  readDirectory,
  removeHolder,
  removeTree,
  writeFile,
} from "./index.ts";

const KEY = "ab".repeat(32);

const modelOf = ({ platform }: OperatorMachine) => readDirectory(platform.disk, "secure");

async function run(operator: OperatorMachine, line: string): Promise<string> {
  const { exitCode, stdout, stderr } = await operator.secure(...line.split(" "));
  expect(exitCode, `${line}: ${stderr}`).toBe(0);
  return stdout;
}

const exported = async (operator: OperatorMachine, name: string) =>
  decodeMachineFiles(await run(operator, `export ${name}`)).files;

const remove = ({ platform }: OperatorMachine, name: string): Promise<void> =>
  changeDirectory(platform, "secure", (directory) =>
    removeHolder(platform.disk, directory, findMachine(directory, name) ?? expect.unreachable(), [
      KEY,
    ]),
  );

test.each(["h", "a.b@h", "me@corp.example@h", "me@fd00::1", "ssh://me@[fd00::1]:22", "ssh://h:22"])(
  "%s is an SSH destination",
  (text) => {
    expect(checkSshDestination(text)).toBe(text);
  },
);

test.each([
  "",
  "-oProxyCommand=x",
  "me@-F",
  "-l@h",
  "ssh://-x",
  "h id",
  "h\n",
  "$(id)",
  "h:22",
  "%h",
])("%j is no SSH destination", (text) => {
  expect(() => checkSshDestination(text)).toThrow("Invalid SSH destination");
});

test("records SSH destinations, changes them, and refuses one that was edited in", async () => {
  const operator = await initCluster("-ssh=deploy@", "10.0.0.1", "fd00::2");
  await run(operator, "add-server -ssh=a -ssh=ssh://b:2222 10.0.0.3 10.0.0.4");
  await run(operator, "add-datacenter dc2 10.2.0.1");
  await run(operator, "add-client -ssh=10.0.0.11 app-1");
  await run(operator, "add-client app-1");
  expect(await run(operator, "add-client app-2")).toContain("add-client -ssh=USER@HOST app-2");
  await run(operator, "add-server -ssh=root@ 10.0.0.1");
  const { machines } = await modelOf(operator);
  expect(Object.fromEntries(machines.map(({ node, ssh }) => [node, ssh]))).toEqual({
    "server-1": "root@10.0.0.1",
    "server-2": "deploy@fd00::2",
    "server-3": "a",
    "server-4": "ssh://b:2222",
    "dc2-server-1": "10.2.0.1",
    "app-1": "10.0.0.11",
    "app-2": "",
  });

  const record = await operator.read("secure/cluster.json");
  await operator.write("secure/cluster.json", record.replace('"a"', '"-oProxyCommand=id"'));
  await expect(modelOf(operator)).rejects.toThrow("Invalid SSH destination");
});

test("each machine gets the operator's files for its role, its datacenter and itself", async () => {
  const operator = await initCluster("10.0.0.1");
  await run(operator, "add-datacenter dc2 10.2.0.1");
  await run(operator, "add-client app-1");
  await run(operator, "add-client -datacenter=dc2 app-2");
  const places = ["server", "dc2-server", "client", "dc1-client", "nodes/app-1"];
  for (const place of places) {
    await writeFile(operator.platform.disk, `secure/${place}/own.hcl`, `# ${place}`);
  }
  await operator.write("secure/server/own.hcl~", "");
  const sourceOf = async (name: string) => (await exported(operator, name)).get("own.hcl");
  expect(await Promise.all(["server-1", "dc2-server-1", "app-1", "app-2"].map(sourceOf))).toEqual([
    "# server",
    "# dc2-server",
    "# nodes/app-1",
    "# client",
  ]);

  const tls = ["tls/ca.pem", "tls/certificate.pem", "tls/key.pem"];
  const namesOf = async (name: string) => [...(await exported(operator, name)).keys()].toSorted();
  const common = ["agent.hcl", "cluster.hcl", "own.hcl", ...tls];
  expect(await namesOf("dc2-server-1")).toEqual([...common, "backup-key.hcl"].toSorted());
  expect(await namesOf("app-2")).toEqual([...common, "node.hcl"].toSorted());
  expect((await exported(operator, "app-2")).get("agent.hcl")).toContain('datacenter = "dc2"');

  await operator.write("secure/server/acl.hcl", 'acl { enabled = true, down_policy = "deny" }');
  await exported(operator, "server-1");
  await operator.write("secure/server/addresses.hcl", 'addresses { https = "0.0.0.0" }');
  expect((await operator.secure("export", "server-1")).stderr).toContain(
    "addresses.hcl sets addresses.https for server-1, but agent.hcl overrides it",
  );
  await operator.write("secure/server/agent.hcl", "ui = false");
  expect((await operator.secure("export", "server-1")).stderr).toContain("Rename agent.hcl");
});

test("each client has its own key, for which the CA is not needed", async () => {
  const operator = await initCluster("10.0.0.1");
  await removeTree(operator.platform.disk, "secure/authority");
  const keys = new Set<string>();
  for (const name of ["app-1", "app-2"]) {
    await run(operator, `add-client ${name}`);
    const files = await exported(operator, `${name}/tls`);
    const certificate = new X509Certificate(files.get("tls/certificate.pem") ?? "");
    expect(certificate.subject).toBe("CN=client.dc1.consul");
    keys.add(files.get("tls/key.pem") ?? "");
  }
  expect(keys.size).toBe(2);
  expect((await operator.secure("export", "client/tls")).stderr).toContain("its own certificate");
});

test("addresses follow the servers after the first one is replaced, whose name stays unused", async () => {
  const operator = await initCluster("10.0.0.1", "10.0.0.2");
  const { platform, read, secure } = operator;
  await run(operator, "add-datacenter dc2 10.2.0.1");
  await run(operator, "enable-auto-config");
  await run(operator, "add-client app-1");
  await run(operator, "add-server 10.0.0.3");
  await remove(operator, "server-1");
  await remove(operator, "server-3");
  expect(await run(operator, "add-server 10.0.0.1")).toContain("Wrote secure/server-4 ");
  expect((await secure("add-server", "-node=Server-1", "10.0.0.5")).stderr).toContain("removed");

  const list = '["10.0.0.2", "10.0.0.1"]';
  for (const name of ["server-2", "app-1"]) {
    expect((await exported(operator, name)).get("cluster.hcl")).toContain(`retry_join = ${list}`);
  }
  const secondary = (await exported(operator, "dc2-server-1")).get("cluster.hcl");
  expect(secondary).toContain(`retry_join_wan = ${list}\nrevoked_keys = [\n  "${KEY}",\n]`);
  const automatic = decodeMachineFiles(await run(operator, "issue-jwt web-1")).files;
  expect(automatic.get("cluster.hcl")).toContain(`server_addresses = ${list}`);
  expect(await read("secure/operator/environment.sh")).toContain("='https://10.0.0.2:8501'\n");
  const { config } = await loadConfigFiles(["secure/server-4"], { platform });
  expect(JSON.stringify(config)).not.toContain("10.0.0.3");
});

test("commands that run at once lose nothing", async () => {
  const operator = await initCluster("10.0.0.1");
  const lines = [
    "add-server -ssh=a 10.0.0.2",
    "add-server -ssh=b 10.0.0.3",
    "add-client -ssh=c app-1",
    "add-client -ssh=d app-2",
  ];
  const running = lines.map((line) => operator.startSecure(...line.split(" ")));
  const results = await operator.platform.clock.until(Promise.all(running));
  expect(results.map(({ stderr }) => stderr)).toEqual(["", "", "", ""]);
  const { machines } = await modelOf(operator);
  expect(machines.map(({ ssh }) => ssh).toSorted()).toEqual(["10.0.0.1", "a", "b", "c", "d"]);
  expect(await operator.read("secure/client/cluster.hcl")).toMatch(/(10\.0\.0\.\d.*){3}/);
});

test("a checkout works, without empty directories and with Windows line endings", async () => {
  const original = await initCluster("10.0.0.1");
  await run(original, "add-client -ssh=c app-1");
  const copy = await initCluster("-output=other", "10.9.9.9");
  for (const [path, text] of Object.entries(await original.readAll())) {
    await copy.platform.disk.makeDirectory(dirname(path));
    await copy.write(path, text.replaceAll("\n", "\r\n"));
  }
  for (const line of ["add-server 10.0.0.2", "add-client app-2", "add-datacenter dc2 10.2.0.1"]) {
    await run(copy, line);
  }
  expect((await exported(copy, "server-2")).get("agent.hcl")).toContain('node_name = "server-2"');
  expect((await exported(copy, "app-1")).get("cluster.hcl")).toContain("10.0.0.2");
});

describe("after an interruption at any write", { tags: "ci" }, () => {
  /** Returns the directory's paths, and what its files say apart from their secrets. */
  async function summarize(operator: OperatorMachine) {
    const { machines } = await modelOf(operator);
    const files = await operator.readAll();
    const replication = Object.values(files).flatMap(
      (text) => text.match(/ replication = .*/) ?? [],
    );
    for (const { name } of machines) await exported(operator, name);
    return {
      paths: Object.keys(files),
      derived: Object.entries(files).filter(([path]) => path.endsWith("cluster.hcl")),
      machines: machines.map(({ name, address, ssh }) => [name, address, ssh]),
      replicationTokens: new Set(replication).size,
    };
  }

  test.each([
    "add-client -ssh=c app-1",
    "add-server -ssh=me@ 10.0.0.2 10.0.0.3",
    "add-datacenter -ssh=me@ dc2 10.2.0.1 10.2.0.2",
  ])("%s finishes when it is repeated", async (line) => {
    const whole = await initCluster("10.0.0.1");
    await run(whole, line);
    const expected = await summarize(whole);
    for (let write = 1; ; write += 1) {
      const operator = await initCluster("10.0.0.1");
      interruptWrite(operator.platform, write);
      const { exitCode } = await operator.secure(...line.split(" "));
      if (exitCode === 0) return expect(write).toBeGreaterThan(4);
      await summarize(operator);
      await run(operator, line);
      expect(await summarize(operator), `write ${write}`).toEqual(expected);
    }
  });

  test("no command uses the files of init, and init starts again", async () => {
    const expected = await summarize(await initCluster("10.0.0.1"));
    for (const write of [2, 3, 9, 19]) {
      const operator = await initCluster("-output=other", "10.9.9.9");
      interruptWrite(operator.platform, write);
      expect((await operator.secure("init", "10.0.0.7", "10.0.0.8")).exitCode).toBe(1);
      expect((await operator.secure("export", "server-1")).stderr).toContain("did not finish");
      await run(operator, "init 10.0.0.1");
      expect(await summarize(operator), `write ${write}`).toEqual(expected);
      expect((await operator.secure("init", "10.0.0.1")).stderr).toContain("is not empty");
    }
  });
});

test("no machine gets a key that isn't that of its certificate", async () => {
  const { secure, read, write } = await initCluster("10.0.0.1");
  await secure("add-client", "app-1");
  await write("secure/nodes/app-1/tls/key.pem", await read("secure/server-1/tls/key.pem"));
  const { stdout, stderr } = await secure("export", "app-1");
  expect([stdout, stderr]).toEqual(["", expect.stringContaining("with a matching key")]);
});

test.each([
  ["encrypt = hunter2", "At 1:11: Unknown token: 1:11 IDENT (hidden)"],
  ["meta = [{ a = hunter2 }]", "IDENT (hidden)"],
  ['encrypt "hunter2"', "key (hidden) expected start of object"],
  ["encrypt = 12345678901234567890123", "parsing (hidden): value out of range"],
])("the syntax error in %s doesn't print the value", async (text, message) => {
  const { secure, write } = await initCluster("10.0.0.1");
  await write("secure/server-1/own.hcl", text);
  const { stderr } = await secure("export", "server-1");
  expect(stderr).toContain(message);
  expect(stderr).not.toMatch(/hunter2|12345/);
});
