/** `rollcall secure rotate-ca`, on simulated machines. */
import { expect, test } from "vitest";
import { forgeCertificate } from "../../mesh/ca/testkit.ts";
import { COMMANDS } from "../registry.ts";
import { readIntermediate } from "./certificates/index.ts";
import { parseCertificates } from "./directory/index.ts";
import { copyKey, findAccepting } from "./keys.testkit.ts";
import { CLIENT, SERVERS, SimFleet } from "./push/testkit.ts";
import { initCluster, interruptWrite } from "./testkit.ts";

// Loading a command takes real time, during which virtual time would run out.
await COMMANDS["catalog datacenters"]?.load();

const STEPS = ["start", "switch", "finish"] as const;

/** Checks that all files trust only the CA in `authority`, and that it has issued each chain. */
function expectOneAuthority(files: Record<string, string>): void {
  const authority = files["secure/authority/consul-agent-ca.pem"] ?? "";
  const [signer] = parseCertificates(authority);
  for (const [path, text] of Object.entries(files)) {
    if (path.endsWith("/ca.pem")) expect(text, path).toBe(authority);
    if (!/\/(certificate|intermediate-ca-key)\.pem$/.test(path)) continue;
    expect(signer && parseCertificates(text).at(-1)?.verify(signer.publicKey), path).toBe(true);
  }
}

test(
  "replaces the CA of two datacenters without a restart, and keeps the backup keys",
  { tags: "extended" },
  async () => {
    const servers = [SERVERS[0], "10.2.0.1"];
    await using fleet = await SimFleet.running([SERVERS[0]]);
    fleet.add("10.2.0.1");
    await fleet.secure("add-datacenter", "dc2", "10.2.0.1");
    await fleet.pushAll();
    await fleet.secure("add-user", "alice");
    await copyKey(fleet, "secure/users/alice", "old");
    const before = await fleet.operator.readAll();
    // No command knows a key that someone has made with a copy of the intermediate CA.
    const stolen = await readIntermediate(fleet.operator.platform.disk, "secure");
    const forged = forgeCertificate(stolen, { dnsNames: ["cli.dc1.consul"] });
    await copyKey(fleet, "old", "forged");
    await fleet.operator.write("forged/certificate.pem", forged.certificate);
    await fleet.operator.write("forged/key.pem", forged.privateKey);
    expect(await findAccepting(fleet, "forged", servers)).toEqual(servers);
    fleet.starts.length = 0;

    for (const step of STEPS) {
      await fleet.secure("rotate-ca", step);
      // A person who is added during the rotation must get through it too.
      await fleet.secure("add-user", `during-${step}`);
      expect(await findAccepting(fleet, "secure/users/alice", servers), step).toEqual(servers);
      await fleet.pushAll();
      const write = await fleet
        .at(CLIENT)
        .agent.call("PUT /v1/kv/step?dc=dc2", step, await fleet.operator.readManagementToken());
      expect(write.body, step).toBe("true");
    }
    expect(fleet.starts).toEqual([]);
    expect(await findAccepting(fleet, "old", servers)).toEqual([]);
    expect(await findAccepting(fleet, "forged", servers)).toEqual([]);
    for (const step of STEPS) {
      expect(await findAccepting(fleet, `secure/users/during-${step}`, servers)).toEqual(servers);
    }

    const after = await fleet.operator.readAll();
    expectOneAuthority(after);
    expect(after["secure/operator/ca.pem"]).not.toBe(before["secure/operator/ca.pem"]);
    const backupKeys = Object.keys(before).filter((path) => path.includes("backup-key"));
    expect(backupKeys).toHaveLength(3);
    for (const path of backupKeys) expect(after[path], path).toBe(before[path]);
  },
);

test("refuses a step until a push has brought the previous one to every machine", async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  const expectRefusal = async (step: string, error: string): Promise<void> => {
    const before = await fleet.operator.readAll();
    expect((await fleet.operator.secure("rotate-ca", step)).stderr).toContain(error);
    expect(await fleet.operator.readAll()).toEqual(before);
  };
  await expectRefusal("switch", "No new CA is waiting");
  await fleet.secure("rotate-ca", "start");
  await expectRefusal("finish", "Run rollcall secure rotate-ca switch first");

  for (const step of ["switch", "finish"]) {
    fleet.sshErrors.set(CLIENT, "ssh: connect to host: Connection refused\n");
    await fleet.push(["-yes"]);
    await expectRefusal(step, "confirmed that for:\n  nodes/app-1\nRun");
    fleet.sshErrors.clear();
    await fleet.pushAll();
    await fleet.secure("rotate-ca", step);
  }
});

test("each step finishes when it is repeated after an interruption, without the old CA", async () => {
  for (let number = 1, isInterrupted = true; isInterrupted; number += 1) {
    const { platform, secure, readAll } = await initCluster("10.0.0.1");
    await secure("add-client", "app-1");
    await platform.disk.rename("secure/authority", "lost");
    const { replace } = platform.disk;
    isInterrupted = false;
    for (const step of STEPS) {
      interruptWrite(platform, number);
      const { exitCode } = await secure("rotate-ca", step, "-force");
      platform.disk.replace = replace;
      if (exitCode === 0) continue;
      isInterrupted = true;
      expect(await secure("rotate-ca", step, "-force")).toMatchObject({ exitCode: 0 });
    }
    expect(isInterrupted || number > 5).toBe(true);
    expectOneAuthority(await readAll());
  }
});

test("replaces a CA that has expired, although no push can confirm the first step", async () => {
  await using fleet = await SimFleet.running([SERVERS[0]]);
  fleet.world.clock.jumpWall(3651 * 86_400_000);
  expect((await fleet.operator.secure("rotate-ca", "start")).stdout).not.toContain("secure push");
  for (const step of ["switch", "finish"]) {
    await fleet.secure("rotate-ca", step);
    await fleet.pushAll();
  }
  expectOneAuthority(await fleet.operator.readAll());
});

test("never overwrites the CA of another cluster", async () => {
  const { secure } = await initCluster("10.0.0.1");
  await secure("init", "-output=other", "10.0.0.2");
  await secure("rotate-ca", "start");
  expect((await secure("rotate-ca", "switch", "-force", "-authority=other/authority")).stderr).toBe(
    "other/authority contains the CA of another cluster. Nothing was written.\n",
  );
});
