/**
 * Finds the Kubernetes API and its credentials: in a kubeconfig file, or as a pod of the cluster.
 * Credential plugins (`exec`) are not supported.
 */
import type { HeaderLists } from "../../http-client/index.ts";
import { hostPort, type TlsOptions } from "../../platform/index.ts";
import {
  bearer,
  homePath,
  listAt,
  readDefaultFile,
  readText,
  textAt,
  TOLERANT,
  valueAt,
  type Arguments,
  type Cloud,
} from "../../http-client/cloud/index.ts";

export interface KubernetesApi {
  /** The URL of the API server, without a final slash. */
  readonly server: string;
  readonly headers: HeaderLists;
  readonly tls: TlsOptions;
}

/** The directory in which Kubernetes mounts the credentials of a pod's service account. */
const SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";

/**
 * Finds the address of the Kubernetes API and the credentials for it.
 *
 * @throws {Error} if there are no credentials, or they are not supported
 */
export async function findKubernetesApi(cloud: Cloud, args: Arguments): Promise<KubernetesApi> {
  const { host } = cloud.platform;
  const configured = args.get("kubeconfig") || kubeconfigOfEnvironment(cloud);
  if (configured) {
    const config = await parseYaml(await readText(cloud, configured));
    if (config === undefined) throw new Error(`${configured}: not a YAML document`);
    return useKubeconfig(cloud, configured, config);
  }
  const path = homePath(cloud, ".kube/config");
  const text = await readDefaultFile(cloud, path);
  const config = text && (await parseYaml(text));
  if (path !== undefined && textAt(config, "current-context") !== "") {
    return useKubeconfig(cloud, path, config);
  }

  const address = host.env("KUBERNETES_SERVICE_HOST");
  if (!address) {
    throw new Error("there is no usable kubeconfig file, and the agent is not running in a pod");
  }
  const port = Number(host.env("KUBERNETES_SERVICE_PORT") || "443");
  // The token is read each time, because Kubernetes replaces it.
  const token = (await readText(cloud, `${SERVICE_ACCOUNT}/token`)).trim();
  return {
    server: `https://${hostPort({ host: address, port })}`,
    headers: bearer(token),
    tls: { context: { ca: await readText(cloud, `${SERVICE_ACCOUNT}/ca.crt`) } },
  };
}

function kubeconfigOfEnvironment({ platform: { host } }: Cloud): string | undefined {
  const paths = host
    .env("KUBECONFIG")
    ?.split(host.os === "windows" ? ";" : ":")
    .filter(Boolean);
  if (paths !== undefined && paths.length > 1) {
    throw new Error("KUBECONFIG must name only one file");
  }
  return paths?.[0];
}

/** Returns undefined for invalid YAML, because the library's error quotes lines with secrets. */
async function parseYaml(text: string): Promise<unknown> {
  const { parse } = await import("yaml");
  try {
    return parse(text, { logLevel: "error" }) as unknown;
  } catch {
    return undefined;
  }
}

async function useKubeconfig(cloud: Cloud, path: string, config: unknown): Promise<KubernetesApi> {
  const named = (list: string, name: string, member: string): unknown =>
    valueAt(
      listAt(config, list).find((entry) => textAt(entry, "name") === name),
      member,
    );
  const context = named("contexts", textAt(config, "current-context"), "context");
  const cluster = named("clusters", textAt(context, "cluster"), "cluster");
  const user = named("users", textAt(context, "user"), "user");
  const server = textAt(cluster, "server").replace(/\/$/, "");
  if (server === "") throw new Error(`${path}: the current context has no server`);
  if (textAt(user, "as") !== "") throw new Error(`${path}: "as" is not supported`);

  /** Reads a value that is in the file itself (Base64), or in another file relative to it. */
  const content = async (from: unknown, name: string): Promise<string | undefined> => {
    const data = textAt(from, `${name}-data`);
    if (data !== "") return Buffer.from(data, "base64").toString();
    const file = textAt(from, name);
    if (file === "") return undefined;
    const isAbsolute = /^([/\\]|[a-z]:)/i.test(file);
    return readText(cloud, isAbsolute ? file : path.replace(/[^/\\]*$/, "") + file, TOLERANT);
  };
  const ca = await content(cluster, "certificate-authority");
  const cert = await content(user, "client-certificate");
  const key = await content(user, "client-key");
  const tokenFile = textAt(user, "tokenFile");
  const token =
    textAt(user, "token") || (tokenFile === "" ? "" : (await readText(cloud, tokenFile)).trim());
  if (token === "" && cert === undefined) {
    const hasPlugin = valueAt(user, "exec") !== undefined;
    const problem = hasPlugin ? "credential plugins are not supported" : "there is no credential";
    throw new Error(`${path}: ${problem}. Use a service account token`);
  }
  const serverName = textAt(cluster, "tls-server-name");
  return {
    server,
    headers: token === "" ? {} : bearer(token),
    tls: {
      skipVerify: valueAt(cluster, "insecure-skip-tls-verify") === true,
      ...(serverName === "" ? {} : { serverName }),
      context: {
        ...(ca === undefined ? {} : { ca }),
        ...(cert === undefined ? {} : { cert }),
        ...(key === undefined ? {} : { key }),
      },
    },
  };
}
