/**
 * `rollcall secure add-server` with the files of `secure init`. test/interop/docs/runbooks.test.ts
 * starts such a server.
 */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { expect, test } from "vitest";
import { loadConfigFiles } from "../../config/index.ts";
import { httpsConfig } from "./cluster-files.ts";
import { SecureMachines } from "./cluster.testkit.ts";
import { initCluster } from "./testkit.ts";

const THREE = ["10.0.0.1", "10.0.0.2", "fd00::3"];

test("writes a server with the settings of the first one, which does not bootstrap", async () => {
  const { platform, secure, read, write } = await initCluster("-datacenter=eu", ...THREE);
  for (const n of [1, 2, 3]) await write(`secure/server-${n}/mnt.hcl`, 'backup { path = "/mnt" }');
  await write("secure/server-1/only.hcl", 'log_level = "debug"');
  await write("secure/server-1/nat.hcl", 'advertise_addr_wan = "192.0.2.1"');
  const { exitCode, stdout } = await secure("add-server", "10.0.0.4");
  expect(exitCode).toBe(0);
  expect(stdout).toContain("also install the other machines' files again");
  expect(stdout).toContain("Did not copy secure/server-1/only.hcl, because not all servers have");
  expect(stdout).toContain("Did not copy secure/server-1/nat.hcl, because it sets advertise_addr");

  const load = async (name: string) =>
    (await loadConfigFiles([`secure/${name}`], { platform })).config;
  const [first, added] = [await load("server-1"), await load("server-4")];
  expect(added).toMatchObject({
    server: true,
    bootstrap: false,
    bootstrapExpect: 0,
    nodeName: "server-4",
    bindAddr: "10.0.0.4",
    datacenter: "eu",
    acl: { ...first.acl, tokens: { default: first.acl.tokens.default } },
    backup: first.backup,
    gossip: { encrypt: first.gossip.encrypt },
  });
  for (const slot of ["agent", "agentRecovery"] as const) {
    expect(added.acl.tokens[slot]).toHaveLength(36);
    expect(added.acl.tokens[slot]).not.toBe(first.acl.tokens[slot]);
  }
  expect(JSON.stringify(added).match(/10\.0\.0\.1\b/g)).toHaveLength(1); // In `retry_join`.

  const certificate = new X509Certificate(await read("secure/server-4/tls/certificate.pem"));
  const authority = new X509Certificate(await read("secure/server-4/tls/ca.pem"));
  const key = createPrivateKey(await read("secure/server-4/tls/key.pem"));
  expect(certificate.verify(authority.publicKey) && certificate.checkPrivateKey(key)).toBe(true);
  expect(certificate.subjectAltName).toBe(
    "DNS:server.eu.consul, DNS:localhost, IP Address:10.0.0.4, IP Address:127.0.0.1",
  );
});

test(
  "a later server also joins the servers that were added before it",
  { tags: "ci" },
  async () => {
    const operator = await initCluster("10.0.0.1");
    const { secure, read } = operator;
    await using machines = new SecureMachines(operator);
    await machines.start("10.0.0.1", "server-1");
    await secure("create-tokens");
    const { stdout } = await secure("add-server", "-node=db", "db.example");
    expect(stdout).toContain("Created the token for db.\nWrote secure/server-db for db.example");
    expect((await secure("add-server", "-node=db", "db.example")).exitCode).toBe(0);
    expect((await secure("add-server", "-node=other", "db.example")).exitCode).toBe(1);
    expect(await read("secure/server-db/agent.hcl")).toContain(
      '\nnode_name = "db"\nbind_addr = "0.0.0.0"\n',
    );
    await secure("add-server", "10.0.0.3");
    expect(await read("secure/server-3/cluster.hcl")).toContain(
      '\nretry_join = ["10.0.0.1", "10.0.0.3", "db.example"]\n',
    );

    // While the cluster is down, the work is complete only with -offline.
    await machines.stop("10.0.0.1");
    expect(await secure("add-server", "-timeout=0s", "10.0.0.4")).toMatchObject({ exitCode: 1 });
    expect(await secure("add-server", "-offline", "10.0.0.4")).toMatchObject({ exitCode: 0 });
    expect(await secure("add-server", "-ssh=me@", "10.0.0.3")).toMatchObject({ exitCode: 0 });
  },
);

test("says what the directory of an existing cluster lacks", async () => {
  const { platform, secure, read, write } = await initCluster("10.0.0.1");
  await platform.disk.remove("secure/server-1/agent.hcl");
  await write("secure/server-1/https.hcl", httpsConfig("10.0.0.1"));
  expect((await secure("add-server", "10.0.0.2")).stdout).toContain("contain no tokens");
  expect(await read("secure/server-2/https.hcl")).toBe(httpsConfig("10.0.0.2"));
});

test.each<[readonly string[], Record<string, string>, string]>([
  [[], {}, "Missing ADDRESS argument"],
  [["10.0.0.4:8300"], {}, 'Invalid address "10.0.0.4:8300"'],
  [["-node=a", "10.0.0.2"], {}, "secure/server-2 already uses the address 10.0.0.2."],
  [["-node=a", "FD00:0::3"], {}, "secure/server-3 already uses the address fd00::3."],
  [["-node=a", "10.0.0.4", "10.0.0.5"], {}, "-node names one server"],
  [["-ssh=-oProxyCommand=x", "10.0.0.4"], {}, "Invalid SSH destination"],
  [["-ssh=10.0.0.2", "10.0.0.4"], {}, "secure/server-2 already uses the SSH destination"],
  [["-node=../client", "10.0.0.4"], {}, 'Invalid name "../client"'],
  [["-node=server-2", "10.0.0.4"], {}, "The name server-2 belongs to another machine"],
  [["10.0.0.4", "other/secure"], {}, 'Invalid address "other/secure"'],
  [["-authority=usb", "10.0.0.4"], {}, "usb doesn't contain a CA."],
  [["10.0.0.4"], { "client/key.hcl": 'encrypt = "x"' }, "have different encrypt values"],
  [["10.0.0.4"], { "server-1/agent.hcl": "bootstrap = true" }, "agent.hcl sets bootstrap, which"],
  [["10.0.0.4"], { "server-1/agent.hcl": 'advertise_addr = "192.0.2.1"' }, "sets advertise_addr"],
  [["10.0.0.4"], { "server-1/agent.hcl": 'addresses { dns = "10.0.0.1" }' }, "sets addresses"],
  [["10.0.0.4"], { "server-1/a.hcl": "ports {" }, "Error reading secure/server-1/a.hcl"],
])("%j with %j writes nothing: %s", { tags: "ci" }, async (args, files, error) => {
  const { secure, read, write, readAll } = await initCluster(...THREE);
  for (const [path, text] of Object.entries(files)) {
    await write(`secure/${path}`, `${await read(`secure/${path}`)}\n${text}`);
  }
  const before = await readAll();
  const { exitCode, stderr } = await secure("add-server", ...args);
  expect(stderr).toContain(error);
  expect(exitCode).toBe(1);
  expect(await readAll()).toEqual(before);
});
