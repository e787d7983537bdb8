/**
 * The life of a cluster on bare machines with systemd, sshd and sudo, under load and with the
 * default timings. The commands are those of docs/get-started/secure-cluster.md,
 * docs/datacenters/federation.md and docs/runbooks, and each job has a limit on their number. The
 * jobs share one cluster, and `-t` can select any of them.
 *
 * @module-tag nightly
 * @module-tag root-namespaces
 * @module-tag cgroups
 * @module-tag nspawn
 * @module-tag openssh
 * @module-tag debian-root
 * @module-tag curl
 * @module-tag jq
 * @module-tag dig
 * @module-tag openssl
 * @module-tag python3
 */
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { blocksOf } from "../docs/page-blocks.ts";
import { readGuide } from "../docs/read-guide.ts";
import { buildExecutable } from "../packaging/release-files.ts";
import { Operator } from "./operator.ts";
import { SteadyLoad } from "./steady-load.ts";
import { SystemdMachines } from "./systemd-machines.ts";

const FIRST_SERVERS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"] as const;
const CLIENTS = ["10.0.0.11", "10.0.0.12"] as const;
const START = "get-started/secure-cluster";

let machines: SystemdMachines;
let operator: Operator;
let load: SteadyLoad;

const followText = (markdown: string) => operator.follow(blocksOf(markdown));
const follow = (page: string, heading: string) => followText(readGuide(page, heading));

async function boot(...addresses: string[]): Promise<void> {
  await Promise.all(addresses.map((address) => machines.boot(address)));
}

/** Returns the addresses of the members of dc1 that are alive, and match a filter of jq. */
async function listAgents(filter = "true"): Promise<string[]> {
  const select = `.[] | select(.Status == 1 and ${filter}).Addr`;
  return (await operator.output(`api agent/members | jq -r '${select}' | sort`)).split("\n");
}
const listServers = () => listAgents('.Tags.role == "consul"');

/** Expects that these agents keep their processes during a job. */
async function withoutRestart(addresses: readonly string[], job: () => Promise<void>) {
  const pids = await operator.readAgentPids(addresses);
  await job();
  expect(await operator.readAgentPids(addresses)).toEqual(pids);
}

/** Expects that a job restarts no agent of dc1, and fails no request. */
async function unnoticed(job: () => Promise<void>): Promise<void> {
  await withoutRestart(await listAgents(), () => load.withoutFailure(job));
}

/** Expects that a push has kept its word: exactly these servers vote, without a further wait. */
async function expectVoters(addresses: readonly string[], datacenter = "dc1"): Promise<void> {
  const voters = `api operator/raft/configuration?dc=${datacenter} | jq -r '.Servers[] | "\\(.Address) \\(.Voter)"' | sort`;
  expect((await operator.output(voters)).split("\n")).toEqual(
    addresses.toSorted().map((address) => `${address}:8300 true`),
  );
}

const listAcceptingPorts = async (directory: string) =>
  operator.listAcceptingPorts(directory, await listServers());

beforeAll(async () => {
  machines = await SystemdMachines.start([...FIRST_SERVERS, ...CLIENTS], { cpuWeight: 12 });
  operator = new Operator(machines);
  await operator.useProgram(await buildExecutable());
  // One server is reached like the clients, without a login as root.
  operator.write(".ssh/config", `Host ${FIRST_SERVERS[1]}\n  User deploy\n`);

  // The servers take two commands. Each further machine takes one, and a push.
  expect(await follow(START, "Create a secure cluster")).toBe(2 + 1);
  await expectVoters(FIRST_SERVERS);
  expect(await follow(START, "Add a client")).toBe(1 + 1);
  await operator.output("rm .ssh/config");
  load = await SteadyLoad.start(operator, CLIENTS);
}, 600_000);

beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => console.error(await machines.readJournals()));
});

afterAll(() => machines?.[Symbol.asyncDispose]());

test("a push without a change touches no agent", async () => {
  await unnoticed(async () => {
    await operator.change("rollcall secure push");
  });
});

test("a setting that reloads takes one push, and no restart", async () => {
  operator.write("secure/server/rack.hcl", 'node_meta { rack = "r7" }\n');
  await unnoticed(async () => {
    expect(await follow(START, "Change a setting")).toBe(1);
  });

  for (const address of CLIENTS) {
    const settings = `ssh ${address} curl -fsS -H X-Consul-Token:$CONSUL_HTTP_TOKEN localhost:8500/v1/agent/self`;
    expect(await operator.output(`${settings} | jq -c .DebugConfig.DNSServiceTTL`)).toBe(
      '{"*":"5s"}',
    );
  }
  await operator.waitFor("api catalog/nodes?node-meta=rack:r7 | jq -e 'length == 3'");
  await load.expectUnharmed();
});

test("a setting that needs a restart takes one push", async () => {
  const agents = await listAgents();
  for (const role of ["server", "client"]) {
    operator.write(`secure/${role}/port.hcl`, "ports { dns = 8653 }\n");
  }
  await operator.change("rollcall secure push");

  for (const address of agents) {
    expect(await machines.output(address, "ss -Hlun 'sport = 8653'")).toContain(":8653");
  }
  await expectVoters(await listServers());
  await load.expectUnharmed();

  // The guides query the default port.
  await operator.change("rm secure/{server,client}/port.hcl; rollcall secure push");
  await load.expectUnharmed();
});

test("new certificates take a command and a push", async () => {
  await unnoticed(async () => {
    expect(await follow("runbooks/renew-certificates", "Renew")).toBe(2);
    await follow("runbooks/renew-certificates", "Verify");
  });
});

test("a second datacenter takes a command and a push, and so does its client", async () => {
  const servers = ["10.2.0.1", "10.2.0.2", "10.2.0.3"];
  await boot(...servers, "10.2.0.11");
  const guide = readGuide("datacenters/federation", "Add a datacenter to a secure cluster");
  // The machines have no dig.
  const dig = "nsenter --net=/run/netns/machine-2-0-11 dig";
  await unnoticed(async () => {
    expect(await followText(guide.replace("ssh 10.2.0.11 dig", dig))).toBe(2 + 2);
  });
  await expectVoters(servers, "dc2");
});

test("a lost server is replaced with three commands, and no other agent restarts", async () => {
  const [lost, ...others] = FIRST_SERVERS;
  await Promise.all([machines.lose(lost), boot("10.0.0.4")]);
  const [replace = ""] = readGuide("runbooks/servers", "Replace a server").split("**To keep");
  await withoutRestart([...others, ...CLIENTS], async () => {
    expect(await followText(replace)).toBe(3);
  });

  await expectVoters([...others, "10.0.0.4"]);
  await load.expectUnharmed();
});

test("a server is added, and a running one is removed, each with a command and a push", async () => {
  const servers = [...(await listServers()), "10.0.0.8"];
  await boot("10.0.0.8");
  expect(await follow("runbooks/servers", "Add a server")).toBe(2);
  await expectVoters(servers);

  expect(await follow("runbooks/servers", "Remove a server")).toBe(2);
  await expectVoters(servers.filter((address) => address !== "10.0.0.3"));
  expect(await operator.readAgentPids(["10.0.0.3"])).toEqual(["0"]);
  await load.expectUnharmed();
});

test("a client and a colleague are removed with a command and a push, and then refused", async () => {
  expect(await follow(START, "Add a colleague")).toBe(1);
  await operator.output(
    `cp -r secure/users/alice alice; scp -r ${CLIENTS[1]}:/etc/rollcall.d app-2`,
  );
  const asAlice = (command: string) => operator.run(`. alice/environment.sh; rollcall ${command}`);
  expect((await asAlice("catalog services")).stdout).toContain("web");
  expect((await asAlice("kv put key value")).stderr).toContain("Permission denied");
  const secrets = await operator.output(`(. alice/environment.sh; echo $CONSUL_HTTP_TOKEN)
    sed -n 's/.*\\bagent *= "\\(.*\\)".*/\\1/p' app-2/*.hcl`);
  const countTokens = () =>
    operator.output(`api acl/tokens | jq -r '.[].SecretID' | { grep -cxF '${secrets}' || true; }`);
  expect(await countTokens()).toBe("2");
  for (const copy of ["alice", "app-2/tls"]) expect(await listAcceptingPorts(copy)).toHaveLength(6);

  await withoutRestart([...(await listServers()), CLIENTS[0]], () =>
    load.withoutFailure(async () => {
      expect(await follow(START, "Remove a machine or a colleague")).toBe(2);
    }),
  );

  for (const copy of ["alice", "app-2/tls"]) expect(await listAcceptingPorts(copy)).toEqual([]);
  expect(await countTokens()).toBe("0");
  expect(await operator.readAgentPids([CLIENTS[1]])).toEqual(["0"]);
  await machines.output(CLIENTS[1], "! grep -rs -e 'PRIVATE KEY' -e encrypt /etc/rollcall.d");
  await operator.waitFor("! api catalog/nodes | grep app-2");
  await load.expectUnharmed();
});

test("a new CA takes three steps, each followed by a push, and no restart", async () => {
  await operator.output(`scp -r ${CLIENTS[0]}:/etc/rollcall.d/tls old-tls`);
  await unnoticed(async () => {
    const guide = readGuide("runbooks/renew-certificates", "Rotate the agent CA");
    const [steps = ""] = guide.split("### Without push");
    expect(await followText(steps)).toBe(3 * 2);
  });

  await operator.output(`scp -r ${CLIENTS[0]}:/etc/rollcall.d/tls new-tls`);
  expect(await listAcceptingPorts("old-tls")).toEqual([]);
  expect(await listAcceptingPorts("new-tls")).toHaveLength(6);
  await load.expectUnharmed();
});

test("after the loss of all servers, three commands restore a backup onto new addresses", async () => {
  const [lost, servers] = [await listServers(), ["10.0.0.5", "10.0.0.6", "10.0.0.7"]];
  const names = await operator.output(
    "api operator/raft/configuration | jq -r '[.Servers[].Node] | join(\" \")'",
  );
  operator.write("secure/server/often.hcl", 'backup { interval = "1m" }\n');
  await operator.change("rollcall secure push");
  await load.expectUnharmed();

  // The name of a backup has its index.
  const written = await load.listWritten();
  const index = await operator.output(`api kv/${written.at(-1)} | jq '.[0].ModifyIndex'`);
  await operator.waitFor(`mkdir -p saved
    for host in ${lost.join(" ")}; do scp "$host:/var/lib/rollcall/backups/dc1-*" saved || true; done
    ls saved | awk -F - '$3 >= ${index}' | grep .`);
  await Promise.all(lost.map((address) => machines.lose(address)));
  await boot(...servers);

  const guide = readGuide("runbooks/restore", "After losing all servers");
  expect(await followText(guide.replace("server-1 server-2 server-3", names))).toBe(3);

  await expectVoters(servers);
  await load.expectServed();
  await load.expectStored(written);
  await operator.waitFor("rollcall status | grep '^Members *ok'");
  await operator.waitFor("rollcall health web | grep passing");
  await operator.output(`test -e secure/dc2-server-1 || exit 0
    until rollcall status -datacenter=dc2 | grep '^Replication *ok'; do [ $SECONDS -lt 120 ]; sleep 2; done`);
});
