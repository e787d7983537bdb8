/**
 * The life of a cluster from the Debian package on a real systemd, with the default timings. The
 * commands are those of docs/deploy/installing.md, docs/deploy/upgrading.md,
 * docs/services/forward-dns.md and docs/runbooks.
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
 * @module-tag openssl
 */
import { expect, test } from "vitest";
import { blocksOf, parsePage, type Block } from "../docs/page-blocks.ts";
import { PageShell } from "../docs/page-shell.ts";
import { readGuide } from "../docs/read-guide.ts";
import { prepare } from "../docs/secure-guide.ts";
import { eventually } from "../harness/index.ts";
import { buildExecutable, buildPreviousFiles } from "../packaging/release-files.ts";
import {
  buildPackages,
  buildPreviousPackages,
  commandsOf,
  SystemdMachines,
} from "./systemd-machines.ts";

const SERVERS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"] as const;
const SPARE = "10.0.0.4";
const CLIENT = "10.0.0.11";
const ALL = [...SERVERS, SPARE, CLIENT];

/**
 * Writes new keys through the client agent until the file `stop` exists, and lists those that were
 * acknowledged.
 */
const WRITER = `for ((n = 0; ; n++)); do
  [ ! -e /root/stop ] || exit 0
  [ "$(curl -s -m 20 -X PUT -H "X-Consul-Token: $TOKEN" localhost:8500/v1/kv/written/$n)" != true ] || echo written/$n >>/root/acknowledged
  sleep 0.3
done`;

/** The operator of the machines, with a shell in which the commands of the guides run. */
class Operator implements Disposable {
  readonly #machines: SystemdMachines;
  readonly #shell: PageShell;

  constructor(machines: SystemdMachines) {
    this.#machines = machines;
    this.#shell = new PageShell(machines.box.command([]));
  }

  /** Repeats each command until it succeeds. */
  do(...commands: readonly string[]): Promise<void> {
    return this.#shell.runBlocks(commands.map(prepare));
  }

  /**
   * Runs the commands of a page, and compares their output. A hidden command that ends a server
   * must also wait for its end.
   */
  follow(blocks: readonly Block[]): Promise<void> {
    return this.#shell.runBlocks(
      blocks.map((block) =>
        block.kind === "command" && block.until === "exit code 0"
          ? { ...block, command: block.command.replaceAll("systemctl kill", "systemctl stop") }
          : block,
      ),
    );
  }

  useProgram(executable: string): Promise<void> {
    return this.do(`mkdir -p ~/bin && ln -sf ${executable} ~/bin/rollcall && PATH=~/bin:$PATH`);
  }

  /** Creates a cluster on machines that have the package of this or the previous release. */
  async createCluster(servers: readonly string[]): Promise<void> {
    const start = (directories: string, address: string): string =>
      `scp -r secure/${directories}/* ${address}:/etc/rollcall.d &&
      ssh ${address} 'chown -R root:rollcall /etc/rollcall.d && chmod -R u=rwX,g=rX,o= /etc/rollcall.d && systemctl enable --now rollcall'`;
    await this.do(`rollcall secure init ${servers.join(" ")}`);
    await this.do(...servers.map((address, at) => start(`server-${at + 1}`, address)));
    await this.follow(blocksOf(readGuide("runbooks/README", "Connect")));
    await this.do(
      "api acl/token/self | grep SecretID",
      "rollcall secure create-tokens",
      "rollcall secure add-client app-1",
      start("{client,nodes/app-1}", CLIENT),
      `api catalog/node/app-1 | grep ${CLIENT}`,
    );
    await this.waitUntilHealthy();
  }

  waitUntilHealthy(): Promise<void> {
    return this.do("api operator/autopilot/health | jq -e '.Healthy and .FailureTolerance == 1'");
  }

  /** Registers the service `web` at the client agent, with a token of its own. */
  registerService(): Promise<void> {
    return this.do(
      "web=$(rollcall acl token create -service-identity=web -format=json | jq -er .SecretID)",
      `ssh ${CLIENT} rollcall services register -token=$web -name=web -port=80`,
    );
  }

  /**
   * Waits until an unprivileged unit on the client's machine resolves a name to these addresses.
   */
  async expectAddresses(name: string, addresses: readonly string[]): Promise<void> {
    const script = `systemd-run --quiet --pipe --collect -p DynamicUser=yes getent ahostsv4 ${name} </dev/null | cut -d ' ' -f 1 | sort -u`;
    await eventually(
      `${name} has the addresses ${addresses.join(", ")}`,
      () => this.#machines.output(CLIENT, script),
      (found) => found === addresses.join("\n"),
    );
  }

  /** Fails unless the cluster has each key whose write was acknowledged. */
  expectAllWrites(): Promise<void> {
    return this.do(
      "api 'kv/written/?keys&consistent' | jq -er '.[]' | sort >stored && sort acknowledged | comm -23 - stored | { ! grep .; }",
    );
  }

  [Symbol.dispose](): void {
    this.#shell[Symbol.dispose]();
  }
}

/** Follows docs/deploy/upgrading.md. */
async function upgrade(machines: SystemdMachines, operator: Operator, packages: string) {
  const [, save = "", restart = "", , , restartClient = "", verify = ""] = commandsOf(
    "deploy/upgrading",
    "Steps",
  );
  for (const address of [...SERVERS, CLIENT]) {
    await machines.install(address, packages);
    await machines.output(address, "runuser -u rollcall -- rollcall validate /etc/rollcall.d");
  }
  await operator.useProgram(await buildExecutable());
  await operator.do(save);
  const leader = await machines.output(SERVERS[0], "curl -s localhost:8500/v1/status/leader");
  const isLeader = (address: string): number => Number(leader.includes(`${address}:`));
  for (const address of SERVERS.toSorted((a, b) => isLeader(a) - isLeader(b))) {
    await machines.output(address, restart);
    // The verdict of autopilot can be from before the restart, so the server must also answer a
    // read itself.
    await operator.do(`ssh ${address} curl -fsS localhost:8500/v1/catalog/nodes?consistent`);
    await operator.waitUntilHealthy();
  }
  await machines.output(CLIENT, restartClient);
  await operator.do(verify);
  for (const address of [...SERVERS, CLIENT]) {
    // The link of a process that still runs the replaced file ends in "(deleted)".
    const program = "readlink /proc/$(systemctl show -P MainPID rollcall)/exe";
    expect(await machines.output(address, program)).toBe("/usr/bin/rollcall");
  }
}

/** Follows docs/deploy/installing.md, and checks that nothing remains. */
async function uninstall(machines: SystemdMachines, address: string): Promise<void> {
  await machines.output(address, commandsOf("deploy/installing", "Uninstall").join("\n"));
  const remains = `find /etc /run /usr/bin /usr/lib/systemd /var/lib /var/log -maxdepth 4 \\( -name 'rollcall*' -o -name consul \\) 2>/dev/null || true
    getent passwd rollcall || true; pgrep -a rollcall || true; systemctl is-system-running`;
  expect(await machines.output(address, remains)).toBe("running");
}

test("a cluster is installed, upgraded, maintained, restored elsewhere and uninstalled, and loses no write", async () => {
  const [previous, packages] = await Promise.all([buildPreviousPackages(), buildPackages()]);
  await using machines = await SystemdMachines.start(ALL);
  using operator = new Operator(machines);
  const forwardDns = commandsOf("services/forward-dns", "systemd-resolved").join("\n");

  for (const address of [...SERVERS, CLIENT]) await machines.install(address, previous);
  await operator.useProgram((await buildPreviousFiles()).executable);
  await operator.createCluster(SERVERS);
  await operator.registerService();
  await machines.output(CLIENT, forwardDns);
  await operator.expectAddresses("web.service.consul", [CLIENT]);

  await machines.output(CLIENT, `cat >writer <<'SCRIPT'\n${WRITER}\nSCRIPT\n: >acknowledged`);
  await operator.do(
    `ssh ${CLIENT} systemd-run -u writer -E TOKEN=$CONSUL_HTTP_TOKEN bash /root/writer`,
  );
  const countWrites = async () => Number(await machines.output(CLIENT, "wc -l <acknowledged"));
  /** Takes a step, and checks that writes succeed after it. */
  async function underWrites(step: () => Promise<void>): Promise<void> {
    await step();
    const count = await countWrites();
    await eventually("a further write is acknowledged", countWrites, (now) => now > count);
  }
  await underWrites(() => upgrade(machines, operator, packages));
  await underWrites(() => operator.follow(parsePage(readGuide("runbooks/renew-certificates"))));
  await underWrites(() => operator.follow(blocksOf(readGuide("runbooks/replace-agent-ca"))));
  const [collectBackups = ""] = commandsOf("runbooks/restore", "Find a backup");
  await operator.do(
    `${collectBackups}; rollcall backup list -from=backups | grep snap`,
    "mv backups saved",
  );
  await machines.install(SPARE, packages);
  await underWrites(() => operator.follow(blocksOf(readGuide("runbooks/servers"))));
  await machines.output(
    CLIENT,
    "touch stop; while systemctl -q is-active writer; do sleep 0.2; done",
  );
  await operator.do(`scp ${CLIENT}:/root/acknowledged .`);
  await operator.expectAllWrites();
  await operator.expectAddresses("web.service.consul", [CLIENT]);

  // The next backup of the leader is due in an hour, so a snapshot with the name of a backup has
  // the latest writes.
  await operator.do(
    "rollcall snapshot save saved/dc1-20990101T000000Z-999999-aaaaaaaa.snap",
    "first_token=$CONSUL_HTTP_TOKEN && mv secure first-secure",
  );
  await machines.output(SERVERS[1], "rm -r /var/lib/rollcall.*");
  await Promise.all(ALL.map((address) => uninstall(machines, address)));

  // Each server has the name of another one in the backup, and two of them have another address
  // under that name.
  const newServers = [SERVERS[0], SERVERS[2], SPARE];
  for (const address of [...newServers, CLIENT]) await machines.install(address, packages);
  await operator.createCluster(newServers);
  await machines.output(CLIENT, forwardDns);
  await operator.follow(
    blocksOf(readGuide("runbooks/restore", "Restore into a different cluster")),
  );
  await operator.expectAllWrites();
  await operator.expectAddresses("consul.service.consul", newServers);
  await operator.do(
    "CONSUL_HTTP_TOKEN=$first_token api acl/token/self | grep 'ACL not found'",
    `ssh ${CLIENT} rollcall services register -token=$web -name=web -id=web-2 -port=81`,
    "api catalog/service/web | jq -e 'map(.ServiceID) == [\"web-2\"]'",
  );
  await operator.expectAddresses("web.service.consul", [CLIENT]);
  await operator.waitUntilHealthy();
});
