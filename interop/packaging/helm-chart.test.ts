/** The Helm chart at a real kube-apiserver, and its pods under runc, each in a network namespace. */
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { pipeline } from "node:stream";
import { readFileSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { VERSION } from "../../src/model/index.ts";
import { CONTAINER_TAGS, type Container } from "./containers.ts";
import {
  HOST,
  Kubernetes,
  passesProbe,
  requestHttps,
  type Pod,
  type Workload,
} from "./kubernetes.ts";
import { Machines } from "../harness/machines.ts";
import { createDirectory, DEADLINE_MS } from "../harness/index.ts";

const CHART = fileURLToPath(new URL("../../packaging/helm", import.meta.url));
const POLL = { timeout: DEADLINE_MS, interval: 250 };
const SERVERS = ["s0", "s1", "s2"];

test("the chart has the version of the release", () => {
  const chart = readFileSync(join(CHART, "Chart.yaml"), "utf8");
  expect(chart).toContain(`\nversion: ${VERSION}\nappVersion: ${VERSION}\n`);
});

interface Service {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly clusterIP: string;
    readonly publishNotReadyAddresses?: boolean;
    readonly selector: Readonly<Record<string, string>>;
  };
}

interface Registered {
  readonly Node: { readonly Meta: object };
}
interface Token {
  readonly AuthMethod?: string;
  readonly NodeIdentities?: readonly { readonly NodeName: string }[];
}

describe("the installed chart", { tags: ["helm", "kube-apiserver", "etcd"] }, () => {
  let directory: string;
  let kubernetes: Kubernetes;
  let secret: Readonly<Record<string, string>>;
  /** By the name of its machine. */
  const pods = new Map<string, Pod>();

  beforeAll(async () => {
    directory = createDirectory();
    kubernetes = await Kubernetes.start(directory, "mesh");
    const values = `--set=${[
      "clients.enabled=true,clients.config.node_meta.role=client",
      "servers.config.performance.raft_multiplier=3,servers.config.node_meta.role=server",
    ].join(",")}`;
    const { code, stderr } = await kubernetes.helm("install", "rollcall", CHART, values);
    expect([code, stderr]).toEqual([0, ""]);
    secret = await kubernetes.readSecret("rollcall");
    for (const [prefix, group, kind] of [
      ["s", "apis/apps/v1", "statefulsets"],
      ["c", "apis/apps/v1", "daemonsets"],
      ["j", "apis/batch/v1", "jobs"],
    ] as const) {
      const [workload] = await kubernetes.list<Workload>(group, kind);
      const created = await kubernetes.createPods(workload as Workload);
      for (const [at, pod] of created.entries()) pods.set(`${prefix}${at}`, pod);
    }
  });
  afterAll(() => kubernetes?.[Symbol.asyncDispose]());

  test(
    "forms a secure cluster, and again after all pods were lost and have other addresses",
    { tags: CONTAINER_TAGS },
    async () => {
      await using machines = await Machines.create([...pods.keys()]);
      const containers = new Map<string, Container>();
      await using _containers = {
        [Symbol.asyncDispose]: async () => {
          for (const container of containers.values()) await container[Symbol.asyncDispose]();
        },
      };
      /** The machine on which each pod runs. */
      const placement = new Map([...pods.keys()].map((name) => [name, name]));
      const addressOf = (name: string): string => machines.address(placement.get(name) ?? "");
      const hosts = join(directory, "hosts");
      const services = await kubernetes.list<Service>("api/v1", "services");

      // Servers verify the logins of clients at the API server.
      const relay = createServer((from) => pipeline(from, connect(6443, HOST), from, () => {}));
      await once(relay.listen(443, machines.hostAddress), "listening");
      using _relay = { [Symbol.dispose]: () => void relay.close() };

      /** Publishes the names of the headless Services that list pods before they are ready. */
      function publishAddresses(): void {
        const lines = services
          .filter(({ spec }) => spec.clusterIP === "None" && spec.publishNotReadyAddresses)
          .flatMap(({ metadata, spec }) =>
            [...pods]
              .filter(([, pod]) =>
                Object.entries(spec.selector).every(
                  ([key, value]) => pod.metadata.labels[key] === value,
                ),
              )
              .map(([name]) => `${addressOf(name)} ${metadata.name}.mesh.svc\n`),
          );
        writeFileSync(hosts, `${lines.join("")}${machines.hostAddress} kubernetes.default.svc\n`);
      }
      async function start(name: string): Promise<Container> {
        const network = machines.namespacePath(placement.get(name) ?? "");
        const container = await kubernetes.runPod(pods.get(name) as Pod, {
          address: addressOf(name),
          network,
          hosts,
        });
        await containers.get(name)?.[Symbol.asyncDispose]();
        containers.set(name, container);
        return container;
      }
      const probe = (name: string, kind: Parameters<typeof passesProbe>[1]): Promise<boolean> =>
        passesProbe(
          pods.get(name) as Pod,
          kind,
          containers.get(name) as Container,
          addressOf(name),
        );
      async function waitFor(name: string, kind: Parameters<typeof passesProbe>[1]): Promise<void> {
        await expect
          .poll(async () => (await probe(name, kind)) || containers.get(name)?.output, POLL)
          .toBe(true);
      }
      const send = (
        name: string,
        path: string,
        body?: string,
        token = secret["management-token"],
      ) =>
        requestHttps(`https://${addressOf(name)}:8501/v1/${path}`, {
          ...(body !== undefined && { method: "PUT", body }),
          headers: { "x-consul-token": token ?? "" },
          ca: secret["ca.crt"] ?? "",
          servername: name === "c0" ? "rollcall-client.mesh.svc" : "rollcall.mesh.svc",
        });
      const read = async <T>(path: string): Promise<T> =>
        JSON.parse((await send("c0", path)).text) as T;
      /** Waits until Raft, the catalog and DNS have the current addresses. */
      async function expectCluster(): Promise<void> {
        for (const name of [...SERVERS, "c0"]) await waitFor(name, "readinessProbe");
        const peers = async () => {
          type Peer = { Node: string; Address: string; Voter: boolean };
          const { Servers } = await read<{ Servers: Peer[] }>("operator/raft/configuration");
          return Servers.map(
            ({ Node, Address, Voter }) => `${Node} ${Address} ${Voter}`,
          ).toSorted();
        };
        const voters = SERVERS.map(
          (name, at) => `rollcall-server-${at} ${addressOf(name)}:8300 true`,
        );
        await expect.poll(peers, POLL).toEqual(voters);
        const resolver = new Resolver({ timeout: 1000, tries: 1 });
        resolver.setServers([`${addressOf("s1")}:8600`]);
        const resolve = (name: string) => async () => (await resolver.resolve4(name)).toSorted();
        await expect
          .poll(resolve("consul.service.consul"), POLL)
          .toEqual(SERVERS.map(addressOf).toSorted());
        await expect.poll(resolve("node-1.node.consul"), POLL).toEqual([addressOf("c0")]);
      }

      // Without a leader, agents are alive, but not ready.
      publishAddresses();
      const job = await start("j0");
      for (const name of ["s0", "c0"]) await start(name);
      for (const name of ["s0", "c0"]) {
        await waitFor(name, "startupProbe");
        expect([await probe(name, "livenessProbe"), await probe(name, "readinessProbe")]).toEqual([
          true,
          false,
        ]);
      }
      for (const name of ["s1", "s2"]) await start(name);
      expect(await job.exited, job.output).toBe(0);
      await expectCluster();
      expect(await send("c0", "kv/kept", "1")).toEqual({ status: 200, text: "true" });
      expect((await send("c0", "kv/kept", "2", "")).status).toBe(403);
      await expect(fetch(`http://${addressOf("s0")}:8500`)).rejects.toThrow("fetch failed");
      expect(await read("agent/self")).toMatchObject({
        Stats: { serf_lan: { encrypted: "true" } },
      });
      const members = "CONSUL_HTTP_TOKEN=$MANAGEMENT_TOKEN rollcall members | grep -c alive";
      await expect
        .poll(() => containers.get("s0")?.exec(["sh", "-c", members]), POLL)
        .toMatchObject({
          stdout: "4\n",
        });
      // The agent has logged in, and has written its node.
      const tagged = async () => (await read<Registered>("catalog/node/node-1")).Node.Meta;
      await expect.poll(tagged, POLL).toMatchObject({ role: "client" });
      const serverNodes = () => read<unknown[]>("catalog/nodes?node-meta=role:server");
      await expect.poll(serverNodes, POLL).toHaveLength(SERVERS.length);
      const identities = (await read<Token[]>("acl/tokens")).flatMap(
        (token) => token.NodeIdentities ?? [],
      );
      expect(new Set(identities.map(({ NodeName }) => NodeName))).toEqual(
        new Set(["node-1", ...SERVERS.map((_, at) => `rollcall-server-${at}`)]),
      );
      const metrics =
        'curl -sk -H "X-Consul-Token: $(cat /dev/shm/recovery-token)" https://127.0.0.1:8501/v1/agent/metrics?format=prometheus';
      expect((await containers.get("c0")?.exec(["sh", "-c", metrics]))?.stdout).toContain(
        "consul_client_rpc ",
      );
      await expect.poll(() => read("operator/backup"), POLL).toMatchObject({ Healthy: true });
      const secrets = await containers.get("c0")?.exec(["sh", "-c", "env; ls /consul/tls"]);
      expect(secrets?.stdout).toContain("client.key");
      expect(secrets?.stdout).not.toMatch(new RegExp(`server.key|${secret["management-token"]}`));

      // First all addresses are new. Then each server gets that of another one.
      for (const signal of ["SIGKILL", "SIGTERM"] as const) {
        await Promise.all([...containers.values()].map((container) => container.stop(signal)));
        if (signal === "SIGKILL")
          for (const name of pods.keys()) await machines.changeAddress(name);
        else placement.set("s0", "s1").set("s1", "s2").set("s2", "s0");
        publishAddresses();
        await Promise.all([...SERVERS, "c0"].map(start));
        await expectCluster();
        expect((await send("c0", "kv/kept?raw")).text).toBe("1");
      }
      const repeated = await start("j0");
      expect(await repeated.exited, repeated.output).toBe(0);
      // The management token, the anonymous one, and those of DNS and of the servers.
      const created = (await read<Token[]>("acl/tokens")).filter(({ AuthMethod }) => !AuthMethod);
      expect(created).toHaveLength(6);
      expect(await read("acl/binding-rules")).toHaveLength(1);
    },
  );

  test("an upgrade keeps the Secret, and refuses unknown values", async () => {
    const values = "--set=image=registry.example/rollcall:next,servers.replicas=5";
    expect(await kubernetes.helm("upgrade", "rollcall", CHART, values)).toMatchObject({
      code: 0,
      stderr: "",
    });
    expect(await kubernetes.readSecret("rollcall")).toEqual(secret);
    expect(await kubernetes.list("apis/policy/v1", "poddisruptionbudgets")).toHaveLength(1);
    expect(await kubernetes.list("apis/apps/v1", "daemonsets")).toEqual([]);
    const { stderr } = await kubernetes.helm(
      "upgrade",
      "rollcall",
      CHART,
      "--set=server.replicas=3",
    );
    expect(stderr).toContain("'server' not allowed");
  });

  test("with an existing Secret, the chart creates none", async () => {
    const values =
      "--set=existingSecret=own,dns.clusterIP=10.96.0.53,servers.storageClassName=fast";
    expect(await kubernetes.helm("install", "second", CHART, values)).toMatchObject({
      code: 0,
      stderr: "",
    });
    await expect(kubernetes.readSecret("second")).rejects.toThrow("NotFound");
    const sets = await kubernetes.list<Workload>("apis/apps/v1", "statefulsets");
    const { volumes } =
      sets.find(({ metadata }) => metadata.name === "second-server")?.spec.template.spec ?? {};
    expect(volumes).toMatchObject([{ secret: { secretName: "own" } }]);
  });
});
