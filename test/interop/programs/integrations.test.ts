/**
 * Runs Nomad, Traefik, OpenTofu and Vault with the files and the policies of
 * docs/develop/integrations.md. They use a client agent of a cluster with only TLS, and with ACLs
 * that deny. scripts/test/peers.sh installs them.
 *
 * @module-tag root-namespaces
 * @module-tag curl
 * @module-tag nightly
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { HealthCheck } from "../../../src/model/index.ts";
import { ENVOYS, findProgram } from "../harness/index.ts";
import { meshJob } from "./nomad-job.ts";
import { ADDRESS, SecureMachine, type ProgramToken } from "./secure-machine.ts";

const JOB_ENVOYS = { newest: "envoy", oldest: ENVOYS.at(-1) ?? "" };

let machine: SecureMachine;

/**
 * No agent of Nomad has the address of another one.
 *
 * @param port the first of its three ports
 */
function startNomad(port: number, token: ProgramToken, settings: string): void {
  const name = `nomad-${port}`;
  const common = `
    name = "${name}"
    data_dir = "/run/${name}"
    disable_update_check = true
    ports { http = ${port}, rpc = ${port + 1}, serf = ${port + 2} }
    advertise { http = "${ADDRESS}", rpc = "${ADDRESS}", serf = "${ADDRESS}" }`;
  machine.write(`${name}.hcl`, `${machine.readPage("nomad.hcl", token)}${common}\n${settings}`);
  machine.start(name, "nomad", "agent", `-config=${name}.hcl`);
}

const NOMAD_SERVER = "server { enabled = true, bootstrap_expect = 2 }";
const NOMAD_CLIENT = `
client {
  enabled = true
  network_interface = "eth0"
  cni_path = "${findProgram("cni-plugins")}"
  cpu_total_compute = 4000
  memory_total_mb = 4000
  options {
    "driver.allowlist" = "raw_exec"
    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean"
  }
}
plugin "raw_exec" {
  config {
    enabled = true
    no_cgroups = true
  }
}`;

const intend = (source: string, destination: string, Action: string) =>
  machine.api(`connect/intentions/exact?source=${source}&destination=${destination}`, { Action });

describe("a secure cluster", () => {
  beforeAll(() => (machine = new SecureMachine()).boot());
  afterAll(() => machine[Symbol.asyncDispose]());

  test(
    "Nomad runs two sidecars, an exposed check and an ingress gateway; an intention stops the traffic",
    { concurrent: true, tags: ["nomad", "cni-plugins", "iptables", ...Object.values(JOB_ENVOYS)] },
    async () => {
      const tokens = [
        await machine.createToken("nomad-server"),
        await machine.createToken("nomad-client"),
      ] as const;
      startNomad(4646, tokens[0], NOMAD_SERVER);
      // A server that finds no other one waits 45 seconds.
      await machine.until(
        "the first server registers itself",
        async () => (await machine.api<object[]>("catalog/service/nomad?tag=serf")).length,
      );
      startNomad(5646, tokens[0], NOMAD_SERVER);
      const readLeader = () => machine.request("http://127.0.0.1:4646/v1/status/leader");
      await machine.until("the servers elect a leader", async () =>
        (await readLeader()).includes(ADDRESS),
      );
      startNomad(6646, tokens[1], NOMAD_CLIENT);
      await machine.api("config", { Kind: "proxy-defaults", Config: { protocol: "http" } });
      await machine.api("kv/shop/greeting", "hello");
      await intend("edge", "web", "allow");
      await intend("web", "api", "allow");
      machine.write("shop.nomad", meshJob(JOB_ENVOYS));
      const readNodes = () => machine.request("http://127.0.0.1:4646/v1/nodes");
      await machine.until("the client finds the server", async () =>
        (await readNodes()).includes('"ready"'),
      );
      await machine.succeed("nomad", "job", "run", "-detach", "shop.nomad");

      const visit = () => machine.request(`http://${ADDRESS}:8080/cart`, "-HHost:shop.example.com");
      await machine.until("edge reaches api through web", visit, "200 hello /cart");
      const [check] = await machine.api<HealthCheck[]>("health/checks/api");
      expect(check).toMatchObject({ Name: "exposed", Status: "passing" });
      const [exposed = ""] = /http:\/\/[\d.:]+/.exec(check?.Output ?? "") ?? [];
      expect(await machine.request(`${exposed}/health`)).toBe("200 hello /health");
      expect(await machine.request(`${exposed}/cart`)).toBe("404 ");

      await intend("web", "api", "deny");
      await machine.until("api denies web", visit, "403 RBAC: access denied");
      await intend("web", "api", "allow");
      await machine.until("api allows web again", visit, "200 hello /cart");

      const listIdentities = async (): Promise<string> => {
        const all =
          await machine.api<{ ServiceIdentities?: { ServiceName: string }[] }[]>("acl/tokens");
        const identities = all.flatMap(({ ServiceIdentities = [] }) => ServiceIdentities);
        return identities
          .map(({ ServiceName }) => ServiceName)
          .toSorted()
          .join();
      };
      expect(await listIdentities()).toBe("api,edge,web");
      // The end of a deployment writes the job again, so the job stops only afterward.
      await machine.until("Nomad sees all checks pass", async () =>
        (await machine.request("http://127.0.0.1:4646/v1/job/shop/deployment")).includes(
          '"Status":"successful"',
        ),
      );
      await machine.succeed("nomad", "job", "stop", "-detach", "shop");
      await machine.until("Nomad stops the allocations", async () => {
        const list = await machine.request("http://127.0.0.1:4646/v1/job/shop/allocations");
        return list.startsWith("200") && !/"ClientStatus":"(pending|running)"/.test(list);
      });
      await machine.until("Nomad deletes its tokens", listIdentities, "");
      await machine.until("Nomad deregisters the services", async () => {
        const names = Object.keys(await machine.api<object>("catalog/services"));
        return !names.some((name) => /^(api|web|edge)/.test(name));
      });
      for (const token of tokens) await token.expectLeastPolicy();
    },
  );

  test(
    "Traefik routes to the healthy instances of a service",
    { concurrent: true, tags: ["traefik"] },
    async () => {
      const token = await machine.createToken("traefik");
      const own = `entryPoints: { web: { address: ":8000" } }\nglobal: { checkNewVersion: false }\n`;
      machine.write("traefik.yml", `${machine.readPage("traefik.yml", token)}${own}`);
      machine.start("traefik", "traefik", "--configFile=traefik.yml");
      const serve =
        "for (const port of [8001, 8002]) http.createServer((_, response) => response.end(`${port}`)).listen(port)";
      machine.start("blog", process.execPath, "-e", serve);
      const Tags = ["traefik.enable=true", "traefik.http.routers.blog.rule=PathPrefix(`/blog`)"];
      for (const [Port, Status] of [
        [8001, "passing"],
        [8002, "critical"],
      ]) {
        const Check = { TTL: "1h", Status };
        await machine.api("agent/service/register", {
          ID: `blog-${Port}`,
          Name: "blog",
          Port,
          Tags,
          Check,
        });
      }
      const visit = () => machine.request("http://127.0.0.1:8000/blog");
      const visitTwice = async () => `${await visit()}, ${await visit()}`;
      await machine.until("the first instance responds", visitTwice, "200 8001, 200 8001");
      await machine.api("agent/check/fail/service:blog-8001", "");
      await machine.api("agent/check/pass/service:blog-8002", "");
      await machine.until("the second instance responds", visitTwice, "200 8002, 200 8002");
      await token.expectLeastPolicy();
    },
  );

  test(
    "OpenTofu locks its state, and stores one that exceeds the size of a key",
    { concurrent: true, tags: ["tofu"] },
    async () => {
      const token = await machine.createToken("tofu");
      // The state has the text twice. The provisioner holds the lock until the test creates a file.
      const resource = `
      resource "terraform_data" "large" {
        input = format("%0300000d", 7)
        provisioner "local-exec" { command = "touch started; until [ -e ../done ]; do sleep 0.1; done" }
      }`;
      const tofu = (directory: string, ...args: readonly string[]) =>
        machine.run(
          "env",
          `CONSUL_HTTP_TOKEN=${token.secret}`,
          "tofu",
          `-chdir=${directory}`,
          ...args,
          "-no-color",
        );
      for (const directory of ["first", "second"]) {
        machine.write(`${directory}/main.tf`, `${machine.readPage("backend.tf")}${resource}`);
        expect(await tofu(directory, "init")).toMatchObject({ code: 0, stderr: "" });
      }
      const applying = tofu("first", "apply", "-auto-approve");
      await machine.until("the first run holds the lock", async () =>
        existsSync(join(machine.directory, "first/started")),
      );
      expect((await tofu("second", "plan")).stderr).toContain("Error acquiring the state lock");
      machine.write("done", "");
      expect(await applying).toMatchObject({ code: 0, stderr: "" });
      expect((await tofu("second", "plan")).stdout).toContain("No changes.");
      expect(await machine.api("kv/tofu/?keys")).toContainEqual(
        expect.stringMatching(/^tofu\/shop\/tfstate\.\w+\/1$/),
      );
      await token.expectLeastPolicy();
    },
  );

  test(
    "Vault keeps its data through a change of the leader, and of its active instance while the KV store is full",
    { tags: ["vault"] },
    async () => {
      const token = await machine.createToken("vault");
      const ports = [8200, 8210] as const;
      for (const port of ports) {
        const own = `listener "tcp" { address = "127.0.0.1:${port}", tls_disable = true }
        api_addr = "http://127.0.0.1:${port}"
        disable_mlock = true
        disable_cache = true`;
        machine.write(`vault-${port}.hcl`, `${machine.readPage("vault.hcl", token)}${own}`);
        machine.start(`vault-${port}`, "vault", "server", `-config=vault-${port}.hcl`);
      }
      let rootToken = "";
      const vault = (port: number, path: string, body?: object) =>
        machine.request(
          `http://127.0.0.1:${port}/v1/${path}`,
          `-HX-Vault-Token:${rootToken}`,
          ...(body === undefined ? [] : ["-XPUT", "-d", JSON.stringify(body)]),
        );
      const readActive = async (): Promise<string> => {
        const found = await machine.api<{ Service: { Port: number } }[]>(
          "health/service/vault?tag=active&passing",
        );
        return found.map(({ Service }) => Service.Port).join();
      };
      /** Vault refuses requests while its instances elect the active one. */
      const store = (port: number, key: string) =>
        machine.until(`Vault stores ${key}`, () => vault(port, `secret/${key}`, { key }), "204 ");

      for (const port of ports) {
        await machine.until("Vault listens", async () =>
          (await vault(port, "sys/init")).startsWith("200"),
        );
      }
      const initialized = await vault(8200, "sys/init", { secret_shares: 1, secret_threshold: 1 });
      const secrets = JSON.parse(initialized.slice(4)) as { keys: string[]; root_token: string };
      rootToken = secrets.root_token;
      for (const port of ports) {
        expect(await vault(port, "sys/unseal", { key: secrets.keys[0] })).toContain(
          '"sealed":false',
        );
        await machine.until("the first instance is active", readActive, "8200");
      }
      expect(await vault(8200, "sys/mounts/secret", { type: "kv" })).toBe("204 ");
      expect(await vault(8200, "secret/before", { key: "before" })).toBe("204 ");
      await token.expectLeastPolicy();

      await machine.replaceLeader();
      await store(8210, "after");
      // The change of the leader can also have replaced the active instance.
      await machine.until("one instance is active", async () => /^\d+$/.test(await readActive()));
      const [stopped, remaining] =
        (await readActive()) === "8200" ? ports : ([8210, 8200] as const);
      // The standby waits, so that the filler also takes the space that the active instance frees.
      await machine.signal(`vault-${remaining}`, "STOP");
      await machine.signal(`vault-${stopped}`, "TERM");
      await machine.until("the lock is free", async () => {
        const [lock] = await machine.api<{ Session?: string }[]>("kv/vault/core/lock");
        return !lock?.Session;
      });
      const expectFull = await machine.fillKeys();
      await machine.signal(`vault-${remaining}`, "CONT");
      await machine.until("the standby becomes active", readActive, String(remaining));
      await machine.until("Vault returns a secret", async () =>
        (await vault(remaining, "secret/before")).startsWith("200"),
      );
      await expectFull();
      await machine.api("txn", [{ KV: { Verb: "delete-tree", Key: "logs/" } }]);
      await store(remaining, "last");
      for (const key of ["before", "after", "last"]) {
        expect(await vault(remaining, `secret/${key}`)).toContain(`"data":{"key":"${key}"}`);
      }
    },
  );
});
