/**
 * A cluster from the Debian package on a real systemd, with the default timings. The previous
 * release's guide creates it. The other commands are those of docs/deploy/upgrading.md,
 * docs/deploy/installing.md, docs/services/forward-dns.md and docs/runbooks/restore.md.
 *
 * @module-tag nightly
 * @module-tag root-namespaces
 * @module-tag cgroups
 * @module-tag nspawn
 * @module-tag openssh
 * @module-tag debian-root
 * @module-tag dpkg-deb
 * @module-tag previous-release
 * @module-tag curl
 * @module-tag jq
 * @module-tag python3
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { PREVIOUS_RELEASE } from "../cluster/previous-release.ts";
import { blocksOf } from "../docs/page-blocks.ts";
import { readGuide, readPreviousBlocks } from "../docs/read-guide.ts";
import { eventually } from "../harness/index.ts";
import { buildExecutable, buildPreviousFiles } from "../packaging/release-files.ts";
import { Operator } from "./operator.ts";
import { SteadyLoad } from "./steady-load.ts";
import {
  buildPackages,
  buildPreviousPackages,
  buildRelease,
  commandsOf,
  SystemdMachines,
} from "./systemd-machines.ts";

const SERVERS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"] as const;
const CLIENT = "10.0.0.11";
const ALL = [...SERVERS, CLIENT];

let machines: SystemdMachines;
let operator: Operator;

const follow = (page: string, heading: string) =>
  operator.follow(blocksOf(readGuide(page, heading)));

beforeEach(async () => {
  machines = await SystemdMachines.start(ALL, { cpuWeight: 10 });
  operator = new Operator(machines);
});

afterEach(async ({ task }) => {
  if (task.result?.state === "fail") console.error(await machines.readJournals());
  await machines[Symbol.asyncDispose]();
});

/** Installs the package, and runs each command of the previous release's guide once. */
async function followPreviousGuide(packages: string, executable: string): Promise<void> {
  for (const address of ALL) await machines.install(address, packages);
  await operator.useProgram(executable);
  for (const heading of ["Create a secure cluster", "Add a client"]) {
    await operator.follow(readPreviousBlocks("get-started/secure-cluster", heading));
  }
}

/** Waits until an unprivileged unit on the client's machine resolves a name to these addresses. */
async function expectAddresses(name: string, addresses: readonly string[]): Promise<void> {
  const script = `systemd-run --quiet --pipe --collect -p DynamicUser=yes getent ahostsv4 ${name} </dev/null | cut -d ' ' -f 1 | sort -u`;
  await eventually(
    `${name} has the addresses ${addresses.join(", ")}`,
    () => machines.output(CLIENT, script),
    (found) => found === addresses.join("\n"),
  );
}

/** Follows docs/deploy/installing.md, and checks that nothing remains. */
async function uninstall(address: string): Promise<void> {
  await machines.output(address, commandsOf("deploy/installing", "Uninstall").join("\n"));
  const remains = `find /etc /run /usr/bin /usr/lib/systemd /var/lib /var/log -maxdepth 4 \\( -name 'rollcall*' -o -name consul \\) 2>/dev/null || true
    getent passwd rollcall || true; pgrep -a rollcall || true; systemctl is-system-running`;
  expect(await machines.output(address, remains)).toBe("running");
}

test(`push takes over and upgrades a cluster of ${PREVIOUS_RELEASE.version}, and loses no write`, async () => {
  const executable = await buildExecutable();
  await followPreviousGuide(await buildPreviousPackages(), (await buildPreviousFiles()).executable);
  const load = await SteadyLoad.start(operator, [CLIENT]);
  await load.expectUnharmed();

  await operator.useProgram(executable);
  await operator.output(
    `ln -s ${await buildRelease()} release; cp -r secure/client/tls shared-tls`,
  );
  await follow("deploy/upgrading", "Upgrade from 3.0 to 4.0");
  expect(await follow("deploy/upgrading", "Steps")).toBe(1);

  const sha256 = await operator.output(`sha256sum <${executable}`);
  for (const address of ALL) {
    const running = "/proc/$(systemctl show -P MainPID rollcall)/exe";
    expect(await machines.output(address, `sha256sum <${running}`)).toBe(sha256);
    // The package has been upgraded, and no standalone copy shadows it.
    expect(await machines.output(address, `readlink ${running}; type -aP rollcall`)).toBe(
      "/usr/bin/rollcall\n/usr/bin/rollcall",
    );
    const changes = "dpkg --verify rollcall; grep '^ *bootstrap' /etc/rollcall.d/*.hcl || true";
    expect(await machines.output(address, changes)).toBe("");
  }
  await load.expectUnharmed();
  await operator.output("rollcall operator verify");

  await operator.output(`scp -r ${CLIENT}:/etc/rollcall.d/tls own-tls`);
  expect(await operator.listAcceptingPorts("own-tls", SERVERS)).toHaveLength(6);
  expect(await operator.listAcceptingPorts("shared-tls", SERVERS)).toEqual([]);
});

test(`the guide of ${PREVIOUS_RELEASE.version} still creates a cluster, whose backup restores into another`, async () => {
  const [packages, executable] = [await buildPackages(), await buildExecutable()];
  const forwardDns = commandsOf("services/forward-dns", "systemd-resolved").join("\n");
  await followPreviousGuide(packages, executable);
  const token = await operator.output(
    "rollcall acl token create -service-identity=web -format=json | jq -er .SecretID",
  );
  const register = (id: string) =>
    operator.waitFor(
      `ssh ${CLIENT} rollcall services register -token=${token} -name=web -id=${id}`,
    );
  await register("web-1");
  await machines.output(CLIENT, forwardDns);
  await expectAddresses("web.service.consul", [CLIENT]);

  const firstToken = await operator.output("echo $CONSUL_HTTP_TOKEN");
  await operator.output(`rollcall kv put app/color green; mkdir saved
    rollcall snapshot save saved/dc1-20990101T000000Z-999999-aaaaaaaa.snap; mv secure first-secure`);
  await Promise.all(ALL.map(uninstall));

  // Each server has the name of another one in the backup, and another address under that name.
  for (const address of ALL) await machines.install(address, packages);
  await operator.change(`rollcall secure init ${SERVERS[1]} ${SERVERS[2]} ${SERVERS[0]}
    rollcall secure add-client -ssh=${CLIENT} app-1; rollcall secure push`);
  await machines.output(CLIENT, forwardDns);
  await follow("runbooks/restore", "Restore into a different cluster");

  expect(await operator.output("rollcall kv get app/color")).toBe("green");
  await expectAddresses("consul.service.consul", SERVERS);
  await operator.waitFor(
    `{ CONSUL_HTTP_TOKEN=${firstToken} api acl/token/self || true; } | grep 'ACL not found'`,
  );
  await register("web-2");
  await operator.waitFor("api catalog/service/web | jq -e 'map(.ServiceID) == [\"web-2\"]'");
  await expectAddresses("web.service.consul", [CLIENT]);
  await operator.waitFor(
    "api operator/autopilot/health | jq -e '.Healthy and .FailureTolerance == 1'",
  );
});
