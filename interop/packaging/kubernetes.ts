/**
 * A real kube-apiserver, and stand-ins for the controllers and the kubelet: they create the pods of workloads, and run them with runc.
 * They implement only the fields that the Helm chart uses.
 */
import { generateKeyPairSync } from "node:crypto";
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { Container } from "./containers.ts";
import { eventually, nextAddress, Program, run, type CommandResult } from "../harness/index.ts";

/** The address of the API server, which listens on port 6443. */
export const HOST = nextAddress();
const TOKEN = "admin";

type Labels = Readonly<Record<string, string>>;
interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string };
    readonly secretKeyRef?: { readonly name: string; readonly key: string };
  };
}
interface Volume {
  readonly name: string;
  readonly emptyDir?: object;
  /** Only with the token of the service account. */
  readonly projected?: { readonly sources: readonly [{ serviceAccountToken: { path: string } }] };
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly secret?: {
    readonly secretName: string;
    readonly defaultMode: number;
    readonly items: readonly { readonly key: string; readonly path: string }[];
  };
}
export interface Probe {
  readonly exec?: { readonly command: readonly string[] };
  readonly httpGet?: { readonly scheme: string; readonly port: string; readonly path: string };
}
interface ContainerSpec {
  readonly image: string;
  readonly args: readonly string[];
  readonly env: readonly Variable[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[];
  readonly securityContext: { readonly readOnlyRootFilesystem: boolean };
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
}
export interface Pod {
  readonly metadata: { readonly name: string; readonly labels: Labels };
  readonly spec: {
    readonly nodeName: string;
    readonly serviceAccountName?: string;
    readonly containers: readonly [ContainerSpec];
    readonly volumes: readonly Volume[];
    readonly securityContext: Readonly<Record<"runAsUser" | "runAsGroup" | "fsGroup", number>>;
  };
}
export interface Workload {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly replicas?: number;
    readonly template: Pod;
    readonly volumeClaimTemplates?: readonly Pick<Pod, "metadata">[];
  };
}

export class Kubernetes implements AsyncDisposable {
  readonly #directory: string;
  readonly #namespace: string;
  readonly #programs: readonly Program[];

  private constructor(directory: string, namespace: string) {
    this.#directory = directory;
    this.#namespace = namespace;
    const [etcd, peers, key] = [
      `http://${HOST}:2379`,
      `http://${HOST}:2380`,
      join(directory, "accounts.key"),
    ];
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    writeFileSync(key, privateKey.export({ type: "sec1", format: "pem" }));
    writeFileSync(join(directory, "tokens.csv"), `${TOKEN},admin,1,system:masters\n`);
    const flags = (text: string): string[] => text.split(/\s+/);
    this.#programs = [
      new Program([
        ...flags(
          `etcd --listen-client-urls=${etcd} --advertise-client-urls=${etcd} --listen-peer-urls=${peers}`,
        ),
        `--data-dir=${directory}/etcd`,
      ]),
      new Program([
        ...flags(`kube-apiserver --etcd-servers=${etcd} --bind-address=${HOST} --advertise-address=192.0.2.1
          --endpoint-reconciler-type=none --service-cluster-ip-range=10.96.0.0/16 --service-account-issuer=test
          --disable-admission-plugins=ServiceAccount --authorization-mode=RBAC`),
        `--cert-dir=${directory}`,
        `--token-auth-file=${directory}/tokens.csv`,
        `--service-account-key-file=${key}`,
        `--service-account-signing-key-file=${key}`,
      ]),
    ];
  }

  /** Starts the API server, with a namespace that admits only pods of the profile "restricted". */
  static async start(directory: string, name: string): Promise<Kubernetes> {
    const started = new Kubernetes(directory, name);
    const metadata = { name, labels: { "pod-security.kubernetes.io/enforce": "restricted" } };
    const hasExited = (): boolean => started.#programs.some(({ isRunning }) => !isRunning);
    await eventually(
      "the API server",
      async () => hasExited() || started.#send("/readyz"),
      Boolean,
    );
    await started.#send("/api/v1/namespaces", { metadata });
    return started;
  }

  helm(...args: readonly string[]): Promise<CommandResult> {
    return run([
      ..."env KUBECONFIG=/dev/null".split(" "),
      `HOME=${this.#directory}`,
      "helm",
      ...args,
      `--namespace=${this.#namespace}`,
      `--kube-apiserver=https://${HOST}:6443`,
      `--kube-token=${TOKEN}`,
      "--kube-insecure-skip-tls-verify",
    ]);
  }

  /** @param group such as `api/v1` or `apis/apps/v1` */
  async list<Item>(group: string, kind: string): Promise<readonly Item[]> {
    const body = await this.#send(`/${group}/namespaces/${this.#namespace}/${kind}`);
    return (JSON.parse(body) as { items: Item[] }).items;
  }

  async readSecret(name: string): Promise<Labels> {
    const body = await this.#send(`/api/v1/namespaces/${this.#namespace}/secrets/${name}`);
    const { type, data } = JSON.parse(body) as { type: string; data: Labels };
    if (type === "kubernetes.io/service-account-token") {
      const ca = readFileSync(join(this.#directory, "apiserver.crt"), "utf8");
      return { "ca.crt": ca, token: await this.#createToken(name) };
    }
    const entries = Object.entries(data);
    return Object.fromEntries(entries.map(([key, value]) => [key, atob(value)]));
  }

  /** Returns a token of a service account, for the pod if one is given. */
  async #createToken(account: string, pod?: string): Promise<string> {
    const boundObjectRef = pod && { apiVersion: "v1", kind: "Pod", name: pod };
    const path = `/api/v1/namespaces/${this.#namespace}/serviceaccounts/${account}/token`;
    const body = await this.#send(path, { spec: { boundObjectRef } });
    return (JSON.parse(body) as { status: { token: string } }).status.token;
  }

  /** Creates the pods of a workload, and returns them as the API server has admitted them. A DaemonSet has one node. */
  createPods({ metadata, spec }: Workload): Promise<readonly Pod[]> {
    const pods = Array.from({ length: spec.replicas ?? 1 }, async (_, at) => {
      const name = `${metadata.name}-${at}`;
      const claims = (spec.volumeClaimTemplates ?? []).map((claim) => ({
        name: claim.metadata.name,
        persistentVolumeClaim: { claimName: `${claim.metadata.name}-${name}` },
      }));
      const volumes = [...spec.template.spec.volumes, ...claims];
      const pod = {
        metadata: { ...spec.template.metadata, name },
        spec: { ...spec.template.spec, volumes, nodeName: "node.1" },
      };
      return JSON.parse(await this.#send(`/api/v1/namespaces/${this.#namespace}/pods`, pod)) as Pod;
    });
    return Promise.all(pods);
  }

  /** @param hosts path of a file that stands in for the DNS of the cluster */
  async runPod(
    { metadata, spec }: Pod,
    { address, network, hosts }: Readonly<Record<"address" | "network" | "hosts", string>>,
  ): Promise<Container> {
    const [container] = spec.containers;
    const fields: Labels = {
      "metadata.name": metadata.name,
      "spec.nodeName": spec.nodeName,
      "status.podIP": address,
    };
    const env: Record<string, string> = {};
    const expand = (text: string): string =>
      text.replaceAll(/\$\$|\$\((\w+)\)/g, (all, name?: string) =>
        name === undefined ? "$" : (env[name] ?? all),
      );
    for (const { name, value, valueFrom: { fieldRef, secretKeyRef: ref } = {} } of container.env) {
      const found = ref
        ? (await this.readSecret(ref.name))[ref.key]
        : fields[fieldRef?.fieldPath ?? ""];
      env[name] = value === undefined ? required(found, name) : expand(value);
    }
    const { runAsUser: uid, runAsGroup: gid, fsGroup } = spec.securityContext;
    const mounts = container.volumeMounts.map(async ({ name, mountPath, readOnly = false }) => {
      const volume = spec.volumes.find((one) => one.name === name);
      const source = await this.#createVolume(required(volume, name), fsGroup);
      for (const { serviceAccountToken } of volume?.projected?.sources ?? []) {
        const token = await this.#createToken(spec.serviceAccountName ?? "", metadata.name);
        writeFileSync(join(source, serviceAccountToken.path), token);
      }
      return { source, destination: mountPath, isReadOnly: readOnly };
    });
    return Container.start({
      hostname: metadata.name,
      network,
      command: container.args.map(expand),
      env,
      user: { uid, gid },
      capabilities: [],
      isReadOnly: container.securityContext.readOnlyRootFilesystem,
      mounts: [...(await Promise.all(mounts)), { source: hosts, destination: "/etc/hosts" }],
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#programs.map((program) => program[Symbol.asyncDispose]()));
  }

  /** As in Kubernetes, root owns a volume, and `fsGroup` can use it. Only a claim outlives its pod. */
  async #createVolume(
    { name, secret, emptyDir, projected, persistentVolumeClaim }: Volume,
    fsGroup: number,
  ): Promise<string> {
    required(secret ?? emptyDir ?? projected ?? persistentVolumeClaim, name);
    const path = persistentVolumeClaim
      ? join(this.#directory, persistentVolumeClaim.claimName)
      : mkdtempSync(join(this.#directory, "volume-"));
    mkdirSync(path, { recursive: true });
    chownSync(path, 0, fsGroup);
    chmodSync(path, 0o2775);
    if (secret === undefined) return path;
    const data = await this.readSecret(secret.secretName);
    for (const { key, path: file } of secret.items) {
      writeFileSync(join(path, file), required(data[key], key), { mode: secret.defaultMode });
    }
    return path;
  }

  /** Sends a GET request, or a POST request with a body. @throws the body of an error */
  async #send(path: string, body?: object): Promise<string> {
    const { status, text } = await requestHttps(`https://${HOST}:6443${path}`, {
      ...(body && { method: "POST", body: JSON.stringify(body) }),
      headers: { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" },
    });
    if (status >= 300) throw new Error(`${path}: ${text}`);
    return text;
  }
}

function required<T>(value: T | undefined, name: string): T {
  if (value === undefined)
    throw new Error(`the pod needs ${name}, which is missing or not implemented`);
  return value;
}

/** Verifies the server only with `ca`. */
export function requestHttps(
  url: string,
  {
    body,
    ...options
  }: { method?: string; body?: string; headers?: Labels; ca?: string; servername?: string },
): Promise<{ readonly status: number; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const all = { ...options, agent: false, rejectUnauthorized: options.ca !== undefined };
    const sent = request(url, all, (response) => {
      let text = "";
      response.on("data", (chunk: Buffer) => (text += chunk.toString()));
      response.on("end", () => resolve({ status: response.statusCode ?? 0, text }));
    });
    sent.on("error", reject).end(body);
  });
}

/** Runs a probe once, like the kubelet. */
export async function passesProbe(
  { spec }: Pod,
  kind: "startupProbe" | "livenessProbe" | "readinessProbe",
  container: Container,
  address: string,
): Promise<boolean> {
  const { ports, [kind]: probe } = spec.containers[0];
  if (probe?.exec) return (await container.exec(probe.exec.command)).code === 0;
  const { scheme, port, path } = required(probe?.httpGet, kind);
  const { containerPort } = required(
    ports?.find(({ name }) => name === port),
    port,
  );
  const url = `${scheme.toLowerCase()}://${address}:${containerPort}${path}`;
  return requestHttps(url, {}).then(
    ({ status }) => status < 400,
    () => false,
  );
}
