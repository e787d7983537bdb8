/**
 * The unit of the packages on a real systemd: its start, stop and reload, each feature that needs
 * something from the system, and the move from Consul's unit. The commands are those of
 * docs/deploy/installing.md and docs/migrate/moving-from-consul.md.
 *
 * @module-tag nightly
 * @module-tag root-namespaces
 * @module-tag cgroups
 * @module-tag nspawn
 * @module-tag openssh
 * @module-tag debian-root
 * @module-tag dpkg-deb
 */
import { fileURLToPath } from "node:url";
import { beforeAll, describe, expect, test } from "vitest";
import { eventually, PROGRAMS } from "../harness/index.ts";
import { findProgram } from "../harness/requirements.ts";
import { buildExecutable } from "../packaging/release-files.ts";
import { buildPackages, commandsOf, SystemdMachines } from "./systemd-machines.ts";

const [SERVER, MOVED, PLAIN] = ["10.0.0.1", "10.0.0.2", "10.0.0.3"] as const;
/** Addresses that the box has for a while, as machines without an agent. */
const [EXTERNAL, FIREWALLED] = ["10.0.0.201", "10.0.0.202"] as const;
const ALLOW_PING = "CapabilityBoundingSet=CAP_NET_RAW\nAmbientCapabilities=CAP_NET_RAW";
const SINGLE_SERVER = "server = true\nbootstrap = true\nperformance { raft_multiplier = 1 }\n";

let machines: SystemdMachines;
let packages: string;
beforeAll(async () => {
  packages = await buildPackages();
  machines = await SystemdMachines.start([SERVER, MOVED, PLAIN]);
  return () => machines[Symbol.asyncDispose]();
});

/** Returns functions that run scripts on one machine. */
function on(address: string) {
  const shell = (script: string): Promise<string> => machines.output(address, script);
  return {
    shell,
    fails: async (script: string) => (await machines.run(address, script)).code !== 0,
    write: (path: string, text: string) =>
      shell(`mkdir -p "$(dirname ${path})"; cat >${path} <<'TEXT'\n${text}\nTEXT`),
    /** Repeats a script until its output has the text. */
    waitFor: (script: string, text: string) =>
      eventually(
        `${script} prints ${text}`,
        () => shell(script),
        (output) => output.includes(text),
      ),
    /** Returns a property of a unit, such as `ActiveState`. */
    show: (property: string, unit = "rollcall") => shell(`systemctl show -P ${property} ${unit}`),
  };
}

describe("the unit of the deb", () => {
  const { shell, fails, write, waitFor, show } = on(SERVER);
  const checkStatuses = `curl -s localhost:8500/v1/agent/checks | jq -r '.[] | "\\(.Name) \\(.Status) \\(.Output)"'`;

  /** Restarts the agent with only these further settings and lines of the unit. */
  async function restartWith(settings: string, unitLines = ""): Promise<void> {
    await write("/etc/rollcall.d/rollcall.hcl", SINGLE_SERVER + settings);
    await write("/etc/systemd/system/rollcall.service.d/override.conf", `[Service]\n${unitLines}`);
    await shell("systemctl daemon-reload; systemctl reset-failed; systemctl restart rollcall");
    await waitFor("curl -s -X PUT localhost:8500/v1/kv/ready", "true");
  }
  beforeAll(() => machines.install(SERVER, packages));

  test("does not start without settings, says why, and does not try again", async () => {
    expect(await shell("systemd-analyze verify --man=no rollcall.service 2>&1")).toBe("");
    expect(await fails("systemctl start rollcall")).toBe(true);
    // A unit that waits for its next attempt is "activating".
    expect(await show("ActiveState")).toBe("failed");
    await waitFor("journalctl -u rollcall", "/etc/rollcall.d has no settings");
    expect(await shell("ls /var/lib/rollcall")).toBe("");
  });

  test("is inactive after the stop of a server", async () => {
    await restartWith("");
    await shell("systemctl stop rollcall");
    expect(await show("ActiveState")).toBe("inactive");
    expect(await shell("systemctl is-system-running")).toBe("running");
    expect(await shell("journalctl -u rollcall")).not.toMatch(/systemd-notify|Failed to notify/);
  });

  test("restarts a server that was killed", async () => {
    await restartWith("");
    await shell(`kill -KILL ${await show("MainPID")}`);
    await waitFor(
      "systemctl show rollcall -p NRestarts -p SubState | sort | xargs",
      "NRestarts=1 SubState=running",
    );
  });

  test("fails to reload or to start with a syntax error, and names the error", async () => {
    await restartWith("");
    const pid = await show("MainPID");
    await write("/etc/rollcall.d/web.hcl", 'service { name = "web"');
    const hasFailed = await fails("systemctl reload rollcall");
    await waitFor("journalctl -u rollcall", "/etc/rollcall.d/web.hcl");
    await shell("echo } >>/etc/rollcall.d/web.hcl; systemctl reload rollcall");
    await waitFor("curl -s localhost:8500/v1/agent/services", "web");
    expect({ hasFailed, pid: await show("MainPID") }).toEqual({ hasFailed: true, pid });

    await shell("rm /etc/rollcall.d/web.hcl; echo } >>/etc/rollcall.d/rollcall.hcl");
    expect(await fails("systemctl restart rollcall")).toBe(true);
  });

  test("fails to reload with a key that the agent may not read", async () => {
    await restartWith("");
    await shell(`mkdir /etc/keys; cd /etc/keys; rollcall tls ca create; rollcall tls cert create -server
      chmod 644 dc1-server-consul-0.pem`);
    const name = "/etc/keys/dc1-server-consul-0";
    const tls = `tls { https { cert_file = "${name}.pem" key_file = "${name}-key.pem" } }`;
    await write("/etc/rollcall.d/rollcall.hcl", SINGLE_SERVER + tls);
    expect(await fails("systemctl reload rollcall")).toBe(true);
    await shell(`chown rollcall ${name}-key.pem; systemctl reload rollcall`);
  });

  test("probes external nodes with ping", { tags: ["iptables"] }, async () => {
    await restartWith("", ALLOW_PING);
    const { box } = machines;
    await box.output(`for address in ${EXTERNAL} ${FIREWALLED}; do ip address add $address/32 dev machines; done
      iptables -A INPUT -d ${FIREWALLED} -p tcp -j DROP`);
    const healthOf = (node: string): string => `curl -s localhost:8500/v1/health/node/${node}`;
    for (const [Node, Address] of Object.entries({ open: EXTERNAL, firewalled: FIREWALLED })) {
      const NodeMeta = { "external-node": "true", "external-probe": "true" };
      const body = JSON.stringify({ Node, Address, NodeMeta, Service: { Service: Node } });
      await shell(`curl -fsS -X PUT -d '${body}' localhost:8500/v1/catalog/register`);
    }
    await waitFor(healthOf("open"), "Node alive or reachable");
    await box.output(`iptables -A INPUT -d ${EXTERNAL} -j DROP`);
    await waitFor(healthOf("open"), "Node not live or unreachable");
    await waitFor(healthOf("firewalled"), "Node alive or reachable");

    await restartWith("");
    await waitFor(healthOf("firewalled"), "ping failed to run");
    expect(await shell("curl -s localhost:8500/v1/health/service/firewalled?passing")).toBe("[]");
  });

  test("runs checks, watch handlers and remote commands", async () => {
    await restartWith(
      `enable_local_script_checks = true
      disable_remote_exec = false
      checks = [
        { name = "script", interval = "1s", args = ["sh", "-c", "echo written >$(mktemp) && echo done >/dev/stdout"] },
        { name = "ping", interval = "1s", args = ["ping", "-c", "1", "10.0.0.254"] },
        { name = "unit", interval = "1s", os_service = "dbus" },
        { name = "sudo", interval = "1s", args = ["sudo", "-n", "true"] },
      ]
      watches = [{ type = "key", key = "ready", args = ["sh", "-c", "cat /dev/stdin >/var/lib/rollcall/watched"] }]`,
      ALLOW_PING,
    );
    for (const line of ["script passing done", "unit passing", "ping passing", "sudo warning"]) {
      await waitFor(checkStatuses, line);
    }
    await waitFor("cat /var/lib/rollcall/watched", '"Key":"ready"');
    await waitFor("rollcall exec whoami", ": rollcall");
  });

  test(
    "finds the address of its interface, and serves DNS on port 53",
    { tags: ["dig"] },
    async () => {
      await restartWith(`bind_addr = "{{ GetDefaultInterfaces | include \\"type\\" \\"IPv4\\" | attr \\"address\\" }}"
      addresses { dns = "{{ GetInterfaceIP \\"eth0\\" }}" }
      ports { dns = 53 }`);
      const lookUp = () => machines.box.output(`dig +short @${SERVER} consul.service.consul`);
      await eventually("DNS has the server", lookUp, (address) => address === SERVER);
    },
  );

  test("writes log files, the audit log, syslog, a PID file and a socket", async () => {
    await restartWith(`log_file = "/var/log/rollcall/agent.log"
      enable_syslog = true
      pid_file = "/run/rollcall/agent.pid"
      addresses { http = "127.0.0.1 unix:///run/rollcall/http.sock" }
      unix_sockets { group = "${await shell("id -g rollcall")}", mode = "0660" }
      audit { enabled = true, sink "file" { path = "/var/log/rollcall/audit.json" } }`);
    await shell("curl -fsS --unix-socket /run/rollcall/http.sock -X PUT localhost/v1/kv/audited");
    await waitFor("cat /var/log/rollcall/audit*.json", "audited");
    await waitFor("cat /var/log/rollcall/agent*.log", "Memory limit");
    await waitFor("journalctl -t consul", "Memory limit");
    expect(await shell("cat /run/rollcall/agent.pid")).toBe(await show("MainPID"));
  });

  test("saves backups in another directory with ReadWritePaths", async () => {
    await shell("install -d -m 0700 -o rollcall /srv/backups");
    const settings = 'backup { path = "/srv/backups", interval = "1m" }';
    await restartWith(settings);
    await waitFor("curl -s localhost:8500/v1/operator/backup", "read-only file system");
    await restartWith(settings, "ReadWritePaths=/srv/backups");
    await waitFor("ls /srv/backups", ".snap");
  });

  test("opens the socket of a container engine with SupplementaryGroups", async () => {
    // The socket has the owner and the mode of Docker's. systemd accepts each connection, and
    // counts it.
    await write(
      "/etc/systemd/system/engine.socket",
      "[Socket]\nListenStream=/run/docker.sock\nSocketGroup=docker\nSocketMode=0660\nAccept=yes",
    );
    await write("/etc/systemd/system/engine@.service", "[Service]\nExecStart=true");
    await shell("groupadd --system docker; systemctl start engine.socket");
    await restartWith("containers { enabled = true }");
    await waitFor("journalctl -u rollcall | grep docker.sock", "permission denied");
    expect(await show("NAccepted", "engine.socket")).toBe("0");
    await restartWith("containers { enabled = true }", "SupplementaryGroups=docker");
    await eventually(
      "the agent connects",
      () => show("NAccepted", "engine.socket"),
      (count) => count !== "0",
    );
  });

  test("configures an Envoy in another unit", { tags: ["envoy"] }, async () => {
    await machines.box.output(`scp ${findProgram("envoy")} ${SERVER}:/usr/local/bin/`);
    await restartWith(`ports { grpc = 8502 }
      service { name = "web", port = 80, connect { sidecar_service {} } }`);
    await shell("systemd-run -u envoy -p DynamicUser=yes rollcall connect envoy -sidecar-for=web");
    await waitFor("curl -s localhost:19000/listeners", "public_listener");
    await shell("systemctl stop envoy");
  });
});

describe("other ways to install", () => {
  const { shell, write, waitFor } = on(PLAIN);

  test(
    "the rpm runs a server with the steps that secure init prints",
    { tags: ["rpmbuild"] },
    async () => {
      // The machine has no rpm, and the database of rpm does not know Debian's libraries.
      const rpm = `rpm --root ${machines.box.home}/${PLAIN}/root --nodeps`;
      await machines.box.output(`${rpm} --install ${await buildPackages("rpmbuild")}/*.rpm`);
      const steps = await shell(`rollcall secure init ${PLAIN}`);
      const [install = ""] = /rollcall secure export .*/.exec(steps) ?? [];
      await shell(install.replace(`ssh ${PLAIN} `, ""));
      await shell("systemctl enable --now rollcall; rollcall secure create-tokens");
      await waitFor(". secure/operator/environment.sh; consul kv put a kept", "Success");
      await shell("systemctl restart rollcall");
      await waitFor(". secure/operator/environment.sh; consul kv get a", "kept");
      await shell("systemctl disable --now rollcall");
      await machines.box.output(`${rpm} --erase rollcall`);
      await shell("rm -r /etc/rollcall.d /var/lib/rollcall; userdel rollcall");
    },
  );

  test("the unit runs the single file without a package", async () => {
    const packaging = fileURLToPath(new URL("../../../packaging", import.meta.url));
    await machines.box.output(
      `scp ${await buildExecutable()} ${PLAIN}:/usr/local/bin/; scp -r ${packaging} ${PLAIN}:/root/`,
    );
    await write("agent.hcl", SINGLE_SERVER);
    await shell(commandsOf("deploy/installing", "systemd without a package").join("\n"));
    await waitFor("rollcall kv put a b", "Success");
    await shell("systemctl reload rollcall; systemctl stop rollcall");
  });
});

/**
 * The parts that matter in Consul's package: its own user and directories, a unit without
 * NotifyAccess, and a removal that stops it.
 */
const CONSUL_PACKAGE = {
  "DEBIAN/control":
    "Package: consul\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: none",
  "DEBIAN/postinst":
    "#!/bin/sh\nuseradd --system --user-group consul; install -d -m 0750 -o consul -g consul /opt/consul /etc/consul.d",
  "DEBIAN/prerm": "#!/bin/sh\nsystemctl disable --now consul",
  "usr/lib/systemd/system/consul.service": `[Service]
Type=notify
User=consul
ExecStart=/usr/bin/consul agent -config-dir=/etc/consul.d/
KillMode=process
Restart=on-failure
[Install]
WantedBy=multi-user.target`,
};
/** Consul notifies systemd after a join. */
const CONSUL_CONFIG = `data_dir = "/opt/consul" server = true bootstrap_expect = 1 disable_update_check = true
bind_addr = "127.0.0.1" retry_join = ["127.0.0.1"] performance { raft_multiplier = 1 }
tls { defaults { ca_file = "/etc/consul.d/tls/consul-agent-ca.pem" } }`;

test(
  "a server moves from Consul's package, back, and into the unit rollcall",
  { tags: ["consul-1_16"] },
  async () => {
    const { shell, fails, write, waitFor, show } = on(MOVED);
    for (const [path, text] of Object.entries(CONSUL_PACKAGE)) await write(`consul/${path}`, text);
    await shell("mkdir consul/usr/bin; chmod +x consul/DEBIAN/p*");
    await machines.box.output(
      `scp ${PROGRAMS["consul-1.16"]} ${MOVED}:/root/consul/usr/bin/consul`,
    );
    await shell("dpkg-deb -Znone --build consul consul.deb; dpkg -i consul.deb");
    await write("/etc/consul.d/consul.hcl", CONSUL_CONFIG);
    await shell(
      "mkdir /etc/consul.d/tls; cd /etc/consul.d/tls; consul tls ca create; chown -R consul .; systemctl enable --now consul",
    );
    await waitFor("consul kv put a before", "Success");
    const readNodeId = "curl -s localhost:8500/v1/agent/self | jq -r .Config.NodeID";
    const nodeId = await shell(readNodeId);

    const [, edit, restart = ""] = commandsOf(
      "migrate/moving-from-consul",
      "Migration at a glance",
    );
    // systemctl edits only at a terminal.
    const changeProgram = (to: string): Promise<string> =>
      shell(
        `SYSTEMD_EDITOR='sed -i /^ExecStart/s,/usr/bin/[a-z]*,/usr/bin/${to},' script -qec '${edit}' /dev/null </dev/null`,
      );
    await machines.install(MOVED, packages);
    await changeProgram("rollcall");
    await shell(restart);
    await waitFor("journalctl -u consul", "imported Consul's data");
    await waitFor("consul kv get a", "before");

    // The command of the other guides must not leave a second agent behind, which would get the
    // ports at the next restart.
    expect(await fails("systemctl restart rollcall")).toBe(true);
    expect(await show("ActiveState")).toBe("failed");

    // docs/migrate/back-to-consul.md
    await shell("consul kv put a later; consul snapshot save back.snap; systemctl stop consul");
    await changeProgram("consul");
    await shell("cd /opt/consul; mv raft raft.rollcall; mv raft.rollcall/consul-backup raft");
    await shell(restart);
    await waitFor("consul snapshot restore back.snap", "Restored");
    expect(await shell("consul kv get a")).toBe("later");

    await changeProgram("rollcall");
    await shell(restart);
    for (const command of commandsOf("migrate/moving-from-consul", "Switch to Rollcall's unit")) {
      await shell(command);
    }
    await shell("systemctl restart rollcall; systemctl reload rollcall");
    await waitFor("consul kv get a", "later");
    expect(await shell(readNodeId)).toBe(nodeId);
    expect(await shell("readlink /usr/bin/consul; systemctl is-enabled rollcall")).toBe(
      "rollcall\nenabled",
    );
    expect(await show("LoadState", "consul")).toBe("not-found");
    expect(await shell("systemctl is-system-running")).toBe("running");
  },
);
