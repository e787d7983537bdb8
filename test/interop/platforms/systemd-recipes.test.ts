/**
 * The units of docs/deploy/sizing.md and docs/services/deploy.md on a real systemd, in a cluster
 * from `secure init`. The tests of each group build on each other.
 *
 * @module-tag nightly
 * @module-tag root-namespaces
 * @module-tag cgroups
 * @module-tag nspawn
 * @module-tag openssh
 * @module-tag debian-root
 * @module-tag dpkg-deb
 * @module-tag curl
 * @module-tag jq
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { blocksOf } from "../docs/page-blocks.ts";
import { PageShell } from "../docs/page-shell.ts";
import { readGuide } from "../docs/read-guide.ts";
import { prepare } from "../docs/secure-guide.ts";
import { eventually } from "../harness/index.ts";
import { buildExecutable } from "../packaging/release-files.ts";
import { buildPackages, commandsOf, SystemdMachines } from "./systemd-machines.ts";

const [SERVER, CLIENT] = ["10.0.0.1", "10.0.0.11"] as const;
/** Settings of the server that its replicas must not share with it. */
const OWN_SETTINGS = `node_id = "11111111-2222-3333-4444-555555555555"
log_file = "/var/log/rollcall/agent.log"
pid_file = "/run/rollcall/agent.pid"
ports { grpc_tls = 8503 }`;

let machines: SystemdMachines;
let operator: PageShell;

const onServer = (script: string) => machines.output(SERVER, script);
const onClient = (script: string) => machines.output(CLIENT, script);
/** Repeats each command in the operator's shell until it succeeds. */
const operate = (...commands: string[]) => operator.runBlocks(commands.map(prepare));
const waitForClient = (script: string, expected: string) =>
  eventually(
    `${script} prints ${expected}`,
    () => onClient(script),
    (text) => text === expected,
  );

beforeAll(async () => {
  machines = await SystemdMachines.start([SERVER, CLIENT]);
  operator = new PageShell(machines.box.command([]));
});

afterAll(async () => {
  operator[Symbol.dispose]();
  await machines[Symbol.asyncDispose]();
});

beforeAll(async () => {
  const packages = await buildPackages();
  for (const address of [SERVER, CLIENT]) await machines.install(address, packages);
  await onServer(`echo '${OWN_SETTINGS}' >/etc/rollcall.d/rollcall.hcl`);

  const start = (name: string, address: string) =>
    `rollcall secure export ${name} | ssh ${address} 'rollcall secure install && systemctl enable --now rollcall'`;
  await operate(
    `mkdir -p ~/bin && ln -sf ${await buildExecutable()} ~/bin/rollcall && PATH=~/bin:$PATH`,
    `rollcall secure init ${SERVER}`,
    start("server-1", SERVER),
    "rollcall secure create-tokens && . secure/operator/environment.sh",
    "rollcall secure add-client app-1",
    start("nodes/app-1", CLIENT),
    "rollcall catalog nodes | grep app-1",
  );
});

describe("the guide's unit for rollcall run", () => {
  const countPassing = "curl -fsS localhost:8500/v1/health/service/orders?passing | jq length";

  test("registers the app, and passes it its settings", async () => {
    await operator.runBlocks(
      blocksOf(readGuide("services/deploy")).filter(({ kind }) => kind === "file"),
    );
    await operate(
      "rollcall kv put config/orders/discount 10",
      "rollcall secure add-service orders -config=config/orders/",
      `scp orders.py orders.token orders.service ${CLIENT}:/root/`,
    );
    await onClient(commandsOf("services/deploy", "Run it in production").join("\n"));

    await waitForClient(countPassing, "1");
    expect(await onClient("curl -fsS localhost:8080")).toBe("10% off");
  });

  test("saves the settings where only the service's user can read them", async () => {
    await waitForClient("stat -c '%U %a' /var/lib/orders/run-orders-8080.json", "orders 600");
  });

  test("applies a new token and a new setting without restarting the unit", async () => {
    await operate(
      "rollcall secure add-service orders -rotate",
      `scp orders.token ${CLIENT}:/root/`,
    );
    await onClient("install -o orders -m 600 orders.token /etc/orders.token");
    await waitForClient("journalctl -u orders | grep -c 'Switched to the new token'", "1");

    await operate("rollcall kv put config/orders/discount 25");
    await waitForClient("curl -fsS localhost:8080", "25% off");
    await operate("rollcall health orders | grep 'applied by 1 of 1'");
    expect(await onClient("systemctl show -P NRestarts orders")).toBe("0");
  });

  test("replaces the app after rollcall run was killed", async () => {
    const before = await onClient("pgrep -x python3");
    await onClient("kill -KILL $(systemctl show -P MainPID orders)");

    await waitForClient(
      "systemctl show -P NRestarts orders; curl -fsS localhost:8080",
      "1\n25% off",
    );
    await waitForClient(countPassing, "1");
    expect((await onClient("pgrep -x python3")).split("\n")).not.toContain(before);
  });

  test("drains the app before it stops, and leaves the unit inactive", async () => {
    const whileDraining = `systemctl stop --no-block orders
      until [ $(${countPassing}) = 0 ]; do sleep 0.1; done; curl -fsS localhost:8080`;
    expect(await onClient(whileDraining)).toBe("25% off");

    expect(await onClient("systemctl stop orders; systemctl show -P ActiveState orders")).toBe(
      "inactive",
    );
    await waitForClient("curl -fsS localhost:8500/v1/catalog/service/orders", "[]");
  });
});

describe("the template for read replicas", () => {
  const follow = (heading: string) =>
    operator.runBlocks(blocksOf(readGuide("deploy/sizing", heading)));
  const atReplica = `-http-addr=https://${SERVER}:21501`;

  test("has the sandbox of the server's unit, and does not start without its file", async () => {
    const sandboxOf = (unit: string) =>
      onServer(`systemctl cat ${unit} | sed -n '/^AmbientCapabilities/,$p' | grep -v '^#'`);
    expect(await sandboxOf("rollcall-replica@1")).toBe(await sandboxOf("rollcall"));
    expect(await onServer("systemd-analyze verify --man=no rollcall-replica@1.service 2>&1")).toBe(
      "",
    );
    await expect(onServer("systemctl start rollcall-replica@1")).rejects.toThrow(
      "Assertion failed",
    );
  });

  test("adds replicas that serve consistent reads and open only their own ports", async () => {
    await follow("Add replicas");
    await operate(
      `rollcall kv put ${atReplica} audited yes`,
      `[ "$(curl -fsS --cacert $CONSUL_CACERT --cert $CONSUL_CLIENT_CERT --key $CONSUL_CLIENT_KEY -H "X-Consul-Token: $CONSUL_HTTP_TOKEN" 'https://${SERVER}:22501/v1/kv/audited?consistent&raw')" = yes ]`,
      `rollcall kv get ${atReplica} -token=anonymous audited 2>&1 | grep 'Permission denied'`,
      "rollcall operator autopilot state | head -n 1 | grep true",
      // Only a replica whose own token works can add its tagged addresses.
      "rollcall catalog nodes -detailed | grep 'replica-1.*lan='",
    );

    const ports = `ss -Hlntup | grep pid=$(systemctl show -P MainPID rollcall-replica@1), | awk '{ print $5 }' | cut -d : -f 2 | sort -u | xargs`;
    expect(await onServer(ports)).toBe("21300 21301 21302 21501");
  });

  test("keeps a replica's files apart from the server's", async () => {
    await operate(`ssh ${SERVER} grep -r kv/audited /var/lib/rollcall-replica/1/audit`);
    expect(await onServer("ls /var/log/rollcall-replica/1")).toContain("agent");
    expect(await onServer("cat /run/rollcall/agent.pid")).toBe(
      await onServer("systemctl show -P MainPID rollcall"),
    );
  });

  test("reloads and restarts a replica", async () => {
    await onServer(
      `echo 'node_meta { rack = "a" }' >>/etc/rollcall.d/replicas/1.hcl; systemctl reload rollcall-replica@1`,
    );
    await operate("rollcall catalog nodes -node-meta=rack=a | grep replica-1");

    expect(
      await onServer("systemctl restart rollcall-replica@1; systemctl is-system-running"),
    ).toBe("running");
    await operate(`rollcall kv get ${atReplica} audited`);
  });

  test("a client agent finds the replicas, and reads from them while the voter is down", async () => {
    await operate(
      `ssh ${CLIENT} rollcall info -token=$CONSUL_HTTP_TOKEN | grep 'known_servers = 3'`,
    );

    await onServer("systemctl stop rollcall");
    await waitForClient("curl -fsS localhost:8500/v1/catalog/nodes?stale | jq length", "4");
    await onServer("systemctl start rollcall");
    await operate("rollcall kv put back yes");
  });

  test("removes one replica as the guide says, and the other with the package", async () => {
    await follow("Remove a replica");
    await operate("[ $(rollcall operator raft list-peers | grep -c replica) = 1 ]");

    await onServer("apt purge rollcall");
    const remains =
      "find /etc /run /var/lib /var/log -maxdepth 4 -name 'rollcall*'; pgrep -a rollcall || true";
    expect(await onServer(remains)).toBe("");
  });
});
