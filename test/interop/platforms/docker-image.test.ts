/**
 * The image of a release on Docker, with the inputs of compose files and Dockerfiles that are
 * written for Consul's image.
 *
 * @module-tag nightly
 */
import {
  mkdtempSync,
  chmodSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { VERSION } from "../../../src/model/version.ts";
import { blocksOf } from "../docs/page-blocks.ts";
import { PageShell } from "../docs/page-shell.ts";
import type { Box } from "./box.ts";
import {
  Container,
  dockerTags,
  ENGINES,
  IMAGE,
  quote,
  startDocker,
  waitForOutput,
} from "./docker.ts";

const SERVER = "agent -server -bootstrap-expect=1";

const pathOf = (name: string): string =>
  fileURLToPath(new URL(`../../../${name}`, import.meta.url));

/** Returns the flags that set these variables. */
const variables = (values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .map(([name, value]) => `-e ${name}=${quote(value)}`)
    .join(" ");

/** Returns `uid:gid` of the agent's process. */
const userOfAgent = (container: Container): Promise<string> =>
  container.exec(`awk '/^[UG]id/ { print $2 }' /proc/$(pidof consul)/status | paste -sd:`);

for (const engine of ENGINES) {
  test(`${engine} shows the age, history and labels`, { tags: dockerTags(engine) }, async () => {
    await using box = await startDocker(engine);
    const created = await box.output(`docker inspect -f {{.Created}} ${IMAGE}`);
    expect.soft(new Date(created).getFullYear()).toBeGreaterThan(2020);
    const history = await box.output(`docker history --no-trunc --format {{.CreatedBy}} ${IMAGE}`);
    expect.soft(history).toMatch(/^CMD .*^COPY /ms);
    const labels = await box.output(`docker inspect -f '{{json .Config.Labels}}' ${IMAGE}`);
    expect(JSON.parse(labels)).toMatchObject({
      "org.opencontainers.image.title": "Rollcall",
      "org.opencontainers.image.version": VERSION,
    });
  });
}

describe("the container image", { tags: dockerTags("docker-26") }, () => {
  let box: Box;
  beforeAll(async () => {
    box = await startDocker("docker-26");
  });
  afterAll(() => box[Symbol.asyncDispose]());

  /** Returns a new directory that root owns, as Docker creates it for a mount. */
  function createMount(): string {
    const directory = mkdtempSync(join(box.home, "mount-"));
    chmodSync(directory, 0o755);
    return directory;
  }

  /** Starts a container, and waits with curl until its agent has a leader. */
  async function startAgent(flags = "", command = "", host = "localhost:8500"): Promise<Container> {
    const container = await Container.start(box, flags, command);
    await container.waitFor(`curl -fsS ${host}/v1/status/leader`, /:8300/);
    return container;
  }

  test("runs the demo", async () => {
    await using container = await Container.start(box, "", "demo -client=0.0.0.0");
    await container.waitFor("curl -fsS 127.0.0.2:8700", /teapot/);
    expect(await container.exec("curl -fsS localhost:8500/ui/")).toContain("<html");
  });

  test("starts a development agent, and has the tools of Consul's image", async () => {
    await using container = await startAgent("--hostname container");
    expect(await userOfAgent(container)).toBe("100:1000");
    expect(await container.exec("consul members")).toMatch(/^container .* alive /m);
    await container.waitFor("curl -fsS localhost:8500/v1/catalog/services", /consul/);
    const commands = {
      "wget -qO- localhost:8500/v1/agent/self | jq -r .Config.NodeName": "container",
      "nslookup -type=a consul.service.consul 127.0.0.1:8600 | tail -n 2": "Address: 127.0.0.1",
      "cp /etc/group /tmp/a; sed -n s/consul:x://p /tmp/a": "1000:",
      "cat /proc/$(pidof consul)/comm": "consul",
      "su-exec consul id": "uid=100(consul) gid=1000(consul)",
      "su-exec 7:8 id": "uid=7 gid=8",
      "ping -c 1 127.0.0.1": "1 received",
      "su-exec consul ping -c 1 127.0.0.1": "1 received",
      "iptables --version": "iptables v1",
      "logger --prio-prefix --version": "util-linux",
      "grep -c BEGIN /etc/ssl/certs/ca-certificates.crt | wc -c": "4",
      "find / -xdev -type f -perm /6000 | wc -l": "0",
    };
    for (const [command, output] of Object.entries(commands)) {
      expect(await container.exec(command), command).toContain(output);
    }
  });

  test.for([
    ["version", /^Consul v1\.16\.4\n/],
    ["-version", /^Consul v1\.16\.4\n/],
    ["rollcall version", /^Rollcall v/],
    ["keygen", /^\S{43}=$/],
    ["kv -help", /^Usage: rollcall kv /],
    ["id -u", /^0$/],
  ] as const)("runs the command %j", async ([command, output]) => {
    expect(await box.output(`docker run --rm ${IMAGE} ${command} 2>&1`)).toMatch(output);
  });

  test.for([
    ["consul agent -dev", "100:1000"],
    ["sh -c 'exec /bin/consul agent -dev'", "0:0"],
  ] as const)("runs the agent with %j, and stops it on SIGINT", async ([command, user]) => {
    await using container = await startAgent("", command);
    expect(await userOfAgent(container)).toBe(user);
    await container.docker("kill --signal INT");
    await container.docker("wait");
    expect(await container.docker("logs")).toContain("shutdown complete");
  });

  test("has /bin/consul as one file that other images can copy", async () => {
    const copy = `docker cp $(docker create ${IMAGE}):/bin/consul .; test ! -L consul; ./consul version`;
    expect(await box.output(copy)).toMatch(/^Consul v1\.16\.4\n/);
  });

  test("runs with ACLs, another port and another interface, and has no health check", async () => {
    const flags = variables({
      CONSUL_BIND_INTERFACE: "eth0",
      CONSUL_CLIENT_INTERFACE: "eth0",
      CONSUL_LOCAL_CONFIG: '{"acl": {"enabled": true, "default_policy": "deny"}}',
    });
    await using container = await startAgent(
      flags,
      "agent -dev -http-port=8080",
      "$(hostname):8080",
    );
    expect(await container.docker("inspect -f '{{json .State}}'")).not.toContain("Health");
    const address = await container.address();
    expect(await container.docker("logs")).toContain(`Cluster Addr: ${address} `);
    const status = `curl -sS -o /dev/null -w %{http_code} ${address}:8080/v1/agent/self`;
    expect(await box.output(status)).toBe("403");
  });

  test("does not start with an interface that has no address", async () => {
    const { code, stderr } = await box.run(
      `docker run --rm -e CONSUL_BIND_INTERFACE=eth7 ${IMAGE}`,
    );
    expect(code).toBe(1);
    expect(stderr).toContain("The network interface eth7 has no IPv4 address");
  });

  test("keeps data in a mount that root owns, reads a read-only mount, and reloads on SIGHUP", async () => {
    const [data, config] = [createMount(), createMount()];
    const mounts = `-v ${data}:/consul/data -v ${config}:/consul/config:ro`;
    const command = `${SERVER} -bind=127.0.0.1`;
    {
      await using container = await startAgent(mounts, command);
      await container.exec("consul kv put a b");
      await container.docker("stop --time 120");
      expect(await container.docker("logs")).toContain("shutdown complete");
    }
    expect(statSync(data)).toMatchObject({ uid: 100, gid: 1000 });
    await using container = await startAgent(mounts, command);
    expect(await container.exec("consul kv get a")).toBe("b");
    writeFileSync(join(config, "web.hcl"), 'service { name = "web" }');
    await container.docker("kill --signal HUP");
    await container.waitFor("curl -fsS localhost:8500/v1/agent/services", /web/);
  });

  test("takes directories, user, addresses and privileged ports from variables", async () => {
    const [data, config] = [createMount(), createMount()];
    const flags = [
      variables({
        CONSUL_DATA_DIR: "/data",
        CONSUL_CONFIG_DIR: "/config",
        CONSUL_UID: "1234",
        CONSUL_GID: "5678",
        CONSUL_BIND: "-bind=127.0.0.2",
        CONSUL_CLIENT: "-client=127.0.0.3",
        CONSUL_ALLOW_PRIVILEGED_PORTS: "",
        CONSUL_LOCAL_CONFIG: '{"ports": {"http": 80}}',
      }),
      `-v ${data}:/data -v ${config}:/config`,
      // By default, Docker lets all users of a container listen on all ports.
      "--sysctl net.ipv4.ip_unprivileged_port_start=1024",
    ];
    await using container = await startAgent(flags.join(" "), SERVER, "127.0.0.3:80");
    expect(await userOfAgent(container)).toBe("1234:5678");
    expect(await container.docker("logs")).toContain("Cluster Addr: 127.0.0.2 ");
    expect(readdirSync(data)).toContain("raft");
    expect(readdirSync(config)).toEqual(["local.json"]);
  });

  test("changes neither user nor owner with CONSUL_DISABLE_PERM_MGMT", async () => {
    const flags = `-e CONSUL_DISABLE_PERM_MGMT= -v ${createMount()}:/consul/data`;
    await using container = await startAgent(flags);
    expect(await userOfAgent(container)).toBe("0:0");
    expect(await container.exec("stat -c %u /consul/data")).toBe("0");
  });

  test("runs as a user without capabilities on a read-only root", async () => {
    const limits = "--user 100:1000 --cap-drop ALL --read-only --security-opt no-new-privileges";
    const flags = `${limits} ${variables({ CONSUL_LOCAL_CONFIG: '{"datacenter": "east"}' })}`;
    await using container = await startAgent(flags, SERVER);
    expect(await container.docker("logs")).toContain("Datacenter: 'east'");
    const snapshot = "cd /consul/data; consul snapshot save a.snap; consul snapshot restore a.snap";
    expect(await container.exec(snapshot)).toContain("Restored snapshot");
  });

  test("leaves no zombie process when script checks time out", async () => {
    await using container = await startAgent("", "agent -dev -enable-script-checks");
    const Args = ["sh", "-c", "echo >>/tmp/runs; sleep 30 | cat"];
    const check = JSON.stringify({ Name: "slow", Args, Interval: "1s", Timeout: "300ms" });
    const api = "curl -fsS -X PUT localhost:8500/v1/agent/check";
    await container.exec(`${api}/register -d '${check}'`);
    await container.waitFor("test $(wc -l </tmp/runs) -ge 2");
    await container.exec(`${api}/deregister/slow`);
    // A zombie would stay in the list.
    await container.waitFor("exec ps -o stat,comm", /^(?![^]*(\nZ|sleep))/);
  });

  test("examples/compose/README.md, and its table", { tags: "docker-compose" }, async () => {
    const compose = `docker compose -f ${pathOf("examples/compose/compose.yaml")}`;
    expect((await box.run(`${compose} config --quiet`)).stderr).toBe("");
    const images = await box.output(`${compose} config --images | sort -u`);
    expect(images).toBe(IMAGE);
    using shell = new PageShell(box.command([]));
    const page = blocksOf(readFileSync(pathOf("examples/compose/README.md"), "utf8"));
    await shell.runBlocks(page);
    const waitFor = (path: string, expected: string | RegExp): Promise<string> =>
      waitForOutput(box, `curl -sS 'localhost:${path}'`, expected);
    await waitFor("8500/v1/status/peers", /(:8300.*){3}/s);
    await waitFor("8500/v1/health/service/web?passing", /"Port": ?8080/);
    await waitFor("8500/ui/", /<title>Rollcall/);
    await box.output(`${compose} stop --timeout 1 api`);
    await waitFor("8080", "api has no healthy instance");
    await box.output(`${compose} stop server-1`);
    await waitForOutput(box, "curl -sS -X PUT -d kept localhost:8500/v1/kv/a", "true");
    await box.output(`${compose} down; ${compose} up -d`);
    await waitFor("8500/v1/kv/a?raw", "kept");
    await waitFor("8080", "web received: hello from api");
  });
});
