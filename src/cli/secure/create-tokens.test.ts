/** `rollcall secure create-tokens` and `replace-management-token`, in virtual time. */
import { describe, expect, test } from "vitest";
import { runScripted } from "../testkit.ts";
import { SecureMachines, SETTLE_MS } from "./cluster.testkit.ts";
import { updateRecord } from "./directory/index.ts";
import { initCluster, interruptWrite, NO_WAIT } from "./testkit.ts";

const SERVER = "10.0.0.1";
const COMPLETE = "All agent tokens exist.\n";

async function startServer() {
  const operator = await initCluster(SERVER);
  const machines = new SecureMachines(operator);
  await machines.start(SERVER, "server-1");
  await operator.secure("create-tokens");
  return { ...operator, machines, [Symbol.asyncDispose]: () => machines[Symbol.asyncDispose]() };
}

describe("secure create-tokens", { tags: "ci" }, () => {
  test("waits for servers that start later, and can be repeated", async () => {
    const operator = await initCluster(SERVER);
    await using machines = new SecureMachines(operator);
    const creating = operator.startSecure("create-tokens");
    await operator.platform.clock.run(20_000);
    await machines.start(SERVER, "server-1");

    expect(await operator.platform.clock.until(creating)).toEqual({
      exitCode: 0,
      stdout: expect.stringContaining(
        `the token for DNS.\nCreated the token for server-1.\n${COMPLETE}`,
      ),
      stderr: expect.stringMatching(/^Waiting for the servers: .*refused\n$/),
    });
    expect((await machines.send(SERVER, "", "catalog/services")).body).toContain("consul");
    expect(await operator.secure("create-tokens")).toEqual({
      exitCode: 0,
      stdout: COMPLETE,
      stderr: "",
    });
  });

  test("fails after its timeout if no server starts", async () => {
    const { platform, secure } = await initCluster(SERVER);
    const startMs = platform.clock.now();
    const { exitCode, stderr } = await secure("create-tokens", "-timeout=30s");
    expect([exitCode, platform.clock.now() - startMs]).toEqual([1, 30_000]);
    expect(stderr).toContain("Error creating the cluster: ");
  });

  test("fails at once with a token that may not create tokens", async () => {
    await using cluster = await startServer();
    await cluster.secure("add-client", "-token=anonymous", "app-1");
    const { exitCode, stderr } = await cluster.secure("create-tokens", "-token=anonymous");
    expect([exitCode, stderr]).toEqual([
      1,
      expect.stringMatching(/^Error creating the tokens: .*denied/),
    ]);
    expect((await cluster.secure("export", "nodes/app-1")).stderr).toContain("may not exist yet");

    expect((await cluster.secure("add-client", "app-1")).stdout).toContain("Created the token");
    expect((await cluster.secure("export", "nodes/app-1")).stderr).toBe("");
  });

  test("creates the revoked token of a client again only by its name", async () => {
    await using cluster = await startServer();
    const { secure, read, machines } = cluster;
    await secure("add-client", "app.example");
    expect((await secure("add-client", "app.example")).stdout).toContain("already exist");
    const file = await read("secure/nodes/app.example/node.hcl");
    const revoke = /rollcall (.*)/.exec(file)?.[1]?.split(" ") ?? [];
    const root = await cluster.readManagementToken();
    expect(await machines.command(SERVER, root, ...revoke)).toMatchObject({ exitCode: 0 });

    const { exitCode, stderr } = await secure("add-client", "app.example");
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining("missing from the cluster")]);
    // Directories of 1.2.0 have no record.
    await cluster.platform.disk.remove("secure/operator/created-tokens");
    expect(await secure("create-tokens")).toEqual({
      exitCode: 1,
      stdout: "",
      stderr: expect.stringContaining("app.example (secure/nodes/app.example)"),
    });
    expect((await secure("create-tokens", "-recreate", "app.example")).stdout).toContain(
      "Created the token for app.example.",
    );
    expect(await machines.command(SERVER, root, ...revoke)).toMatchObject({ exitCode: 0 });
  });

  test.each([
    ["server-1", "agent"],
    ["dc2-server-1", "replication"],
  ])("leaves the revoked token of %s in %s revoked", async (name, slot) => {
    await using cluster = await startServer();
    const { secure, read, machines } = cluster;
    await secure("add-datacenter", "dc2", "10.2.0.1");
    const [, secret = ""] =
      new RegExp(` ${slot} = "(.*)"`).exec(await read(`secure/${name}/agent.hcl`)) ?? [];
    const { body } = await machines.send(SERVER, secret, "acl/token/self");
    const { AccessorID } = JSON.parse(body) as { AccessorID: string };
    const root = await cluster.readManagementToken();
    await machines.command(SERVER, root, "acl", "token", "delete", `-accessor-id=${AccessorID}`);

    expect(await secure("create-tokens")).toMatchObject({ exitCode: 1, stdout: "" });
    expect(await machines.accepts(SERVER, secret)).toBe(false);
  });

  test.each(["agent", "default"])(
    "leaves the revoked token %s revoked in a directory of 1.2.0, which has no record",
    async (slot) => {
      await using cluster = await startServer();
      const { secure, read, write, machines } = cluster;
      await cluster.platform.disk.remove("secure/operator/created-tokens");
      // This command starts a record that lacks the older tokens.
      await secure("add-client", "app-1");
      const config = await read("secure/server-1/agent.hcl");
      const [, secret = ""] = new RegExp(` ${slot} = "(.*)"`).exec(config) ?? [];
      const { body } = await machines.send(SERVER, secret, "acl/token/self");
      const { AccessorID } = JSON.parse(body) as { AccessorID: string };
      const root = await cluster.readManagementToken();
      await machines.command(SERVER, root, "acl", "token", "delete", `-accessor-id=${AccessorID}`);
      await secure("add-datacenter", "-token=anonymous", "asia", "10.2.0.1");

      expect(await secure("create-tokens")).toMatchObject({
        exitCode: 1,
        stdout: expect.stringContaining("Created the token for asia-server-1"),
      });
      expect((await secure("create-tokens")).exitCode).toBe(1);
      expect(await machines.accepts(SERVER, secret)).toBe(false);

      // After one complete run, an unknown secret is a new one.
      await secure("create-tokens", "-recreate", slot === "agent" ? "server-1" : "DNS");
      expect(await machines.accepts(SERVER, secret)).toBe(true);
      const next = "11111111-1111-4111-8111-111111111111";
      await write("secure/server-1/agent.hcl", config.replace(secret, next));
      await secure("create-tokens");
      expect(await machines.accepts(SERVER, next)).toBe(true);
    },
  );

  test("records the tokens that it finds in a directory of 1.2.0", async () => {
    await using cluster = await startServer();
    const path = "secure/operator/created-tokens";
    const readLines = async () => new Set((await cluster.read(path)).match(/^#.*|^\w+/gm));
    const recorded = await readLines();
    await cluster.platform.disk.remove(path);
    expect((await cluster.secure("create-tokens")).stdout).toBe(COMPLETE);
    expect(await readLines()).toEqual(recorded);
  });

  test("warns if the policy of DNS exists with other rules", async () => {
    const operator = await initCluster(SERVER);
    await using machines = new SecureMachines(operator);
    await operator.write("secure/server/bootstrap.hcl", "bootstrap_expect = 1");
    await machines.start(SERVER, "server-1");
    await operator.platform.clock.run(SETTLE_MS);
    const policy = { Name: "read-services", Rules: 'acl = "write"' };
    await machines.send(SERVER, await operator.readManagementToken(), "acl/policy", policy);
    expect((await operator.secure("create-tokens")).stderr).toContain("has nonstandard rules");
  });
});

test("sends the token of the directory to no agent that the environment names", async () => {
  const { platform, readAll } = await initCluster(SERVER);
  await updateRecord(platform, "secure", () => ({ created: ["dc1"] }));
  const files = await readAll();
  const { headers } = await runScripted({
    args: ["secure", "create-tokens", "-timeout=0s"],
    files,
    responses: [{ status: 403, body: "ACL not found" }],
  });
  expect(headers.map((header) => header["x-consul-token"])).toEqual([undefined]);
});

test("sends the token of the directory to no -http-addr without TLS", { tags: "ci" }, async () => {
  const operator = await initCluster(SERVER);
  await using machines = new SecureMachines(operator);
  await machines.start(SERVER, "server-1");
  await operator.platform.clock.run(SETTLE_MS);
  const createAt = (address: string) => operator.secure("create-tokens", `-http-addr=${address}`);
  expect((await createAt(`${SERVER}:8500`)).exitCode).toBe(1);
  expect((await createAt(`https://${SERVER}:8501`)).exitCode).toBe(0);
});

test.each(["create-tokens", "replace-management-token"])(
  "%s refuses to work in a shell that is connected to another cluster",
  async (command) => {
    const { platform, secure, readAll } = await initCluster(SERVER);
    await secure("init", "-output=/staging", "10.9.0.1");
    platform.host.setEnv("CONSUL_HTTP_ADDR", "https://10.9.0.1:8501");
    platform.host.setEnv("CONSUL_CACERT", "/staging/operator/ca.pem");
    const before = await readAll();
    expect((await secure(command, NO_WAIT)).stderr).toContain("belongs to a different cluster");
    expect(await readAll()).toEqual(before);
  },
);

test.each(["create-tokens", "replace-management-token"])(
  "%s fails without the files of a cluster",
  async (command) => {
    const { exitCode, stderr } = await runScripted({ args: ["secure", command] });
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining("Set -directory")]);
  },
);

describe("secure replace-management-token", { tags: "ci" }, () => {
  test("new servers accept only the new token, also after the restore of an older backup", async () => {
    await using cluster = await startServer();
    const { secure, machines, readManagementToken } = cluster;
    const previous = await readManagementToken();
    await machines.command(SERVER, previous, "snapshot", "save", "old.snap");
    await secure("add-client", "app-1");
    const { stdout } = await secure("replace-management-token");
    expect(stdout).toContain("export server-1 | ssh 10.0.0.1 rollcall secure install\n");
    const current = await readManagementToken();
    const listAccepted = async () => [
      await machines.accepts(SERVER, previous),
      await machines.accepts(SERVER, current),
    ];
    expect(await listAccepted()).toEqual([false, true]);

    await machines.stop(SERVER);
    await cluster.write("secure/server/bootstrap.hcl", "bootstrap_expect = 1");
    await machines.start(SERVER, "server-1");
    await cluster.platform.clock.run(SETTLE_MS);
    expect(await listAccepted()).toEqual([false, true]);

    const restored = await machines.command(SERVER, current, "snapshot", "restore", "old.snap");
    expect(restored).toMatchObject({ exitCode: 0 });
    expect((await secure("create-tokens", "-recreate")).stdout).toMatch(
      /^Deleted the old management token .*\nCreated the token for app-1/,
    );
    expect(await listAccepted()).toEqual([false, true]);
  });

  test("changes nothing if the shell is connected to another cluster without TLS", async () => {
    await using cluster = await startServer();
    const { secure, machines, read, readAll } = cluster;
    await secure("init", "-output=staging", "10.9.0.1");
    await machines.start("10.9.0.1", "-directory=staging", "server-1");
    await secure("create-tokens", "-directory=staging");
    const token = /TOKEN='(.*)'/.exec(await read("staging/operator/environment.sh"))?.[1] ?? "";
    const before = await readAll();

    const result = await machines.command("10.9.0.1", token, "secure", "replace-management-token");
    expect(result).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("None of the") });
    expect(await readAll()).toEqual(before);
  });

  test("create-tokens repairs a restore on servers that still have the previous secret", async () => {
    await using cluster = await startServer();
    const { secure, machines, readManagementToken } = cluster;
    const previous = await readManagementToken();
    await machines.command(SERVER, previous, "snapshot", "save", "old.snap");
    await secure("replace-management-token");
    const current = await readManagementToken();
    await machines.command(SERVER, current, "snapshot", "restore", "old.snap");
    expect(await machines.accepts(SERVER, current)).toBe(false);

    expect(await secure("create-tokens")).toMatchObject({ exitCode: 0 });
    expect(await machines.accepts(SERVER, current)).toBe(true);
    expect(await machines.accepts(SERVER, previous)).toBe(false);
  });

  test("leaves one management token after an interruption at any write", async () => {
    await using cluster = await startServer();
    const { secure, machines, readManagementToken } = cluster;
    for (let write = 1; write <= 4; write += 1) {
      const previous = await readManagementToken();
      interruptWrite(cluster.platform, write);
      expect((await secure("replace-management-token")).exitCode).toBe(1);
      expect((await secure("create-tokens")).exitCode).toBe(0);
      expect((await secure("replace-management-token")).exitCode).toBe(0);

      const current = await readManagementToken();
      const { body } = await machines.send(SERVER, current, "acl/tokens");
      expect(body.match(/global-management/g)).toHaveLength(1);
      expect(current).not.toBe(previous);
      expect(await cluster.read("secure/server-1/agent.hcl")).toContain(`master = "${current}"`);
    }
  });

  test("replaces a token that an interrupted run has put into use", async () => {
    await using cluster = await startServer();
    const { platform, secure, machines, readManagementToken } = cluster;
    const first = await readManagementToken();
    interruptWrite(platform, 4);
    await secure("replace-management-token");
    await secure("create-tokens");
    const leaked = await readManagementToken();
    expect(leaked).not.toBe(first);

    // The shell can still have the first token, which no longer exists.
    platform.host.setEnv("CONSUL_HTTP_TOKEN", first);
    expect(await secure("replace-management-token")).toMatchObject({ exitCode: 0 });
    expect(await machines.accepts(SERVER, leaked)).toBe(false);
    expect(await machines.accepts(SERVER, await readManagementToken())).toBe(true);
  });

  test("adopts an existing token, but only one with all permissions", async () => {
    await using cluster = await startServer();
    const { secure, machines, write, readManagementToken } = cluster;
    const previous = await readManagementToken();
    const adopt = async (SecretID: string, Name: string, rest: object = {}) => {
      await machines.send(SERVER, previous, "acl/token", {
        SecretID,
        Policies: [{ Name }],
        ...rest,
      });
      await write("new.token", `${SecretID}\n`);
      return await secure("replace-management-token", "-new-token-file=new.token", "-token=lost");
    };
    const secret = (digit: number): string => `${digit}1111111-1111-4111-8111-111111111111`;
    const before = await cluster.readAll();
    for (const { stderr } of [
      await adopt(secret(1), "read-services"),
      await adopt(secret(2), "global-management", { Local: true }),
      await adopt(secret(3), "global-management", { ExpirationTTL: "1h" }),
    ]) {
      expect(stderr).toContain("cannot be the management token");
    }
    expect((await adopt("x", "global-management")).stderr).toContain(
      "must contain only a token's secret",
    );
    expect(await cluster.readAll()).toEqual(before);

    expect(await adopt(secret(4), "global-management")).toMatchObject({ exitCode: 0 });
    expect(await readManagementToken()).toBe(secret(4));
    expect(await machines.accepts(SERVER, previous)).toBe(false);
  });
});
