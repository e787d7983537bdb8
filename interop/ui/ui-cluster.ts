/** A small cluster with typical problems, for the tests and the screenshots of the web UI. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, Program, ROLLCALL } from "../harness/programs.ts";

export interface UiCluster extends AsyncDisposable {
  /** `http://127.0.3.1:8500` */
  readonly origin: string;
  readonly server: Program;
  /** Sends a request with a JSON body to the server. @throws {Error} for another status than 200 */
  put(path: string, body?: unknown): Promise<void>;
  /** Like `put`. */
  post(path: string, body: unknown): Promise<void>;
  /** Returns the body of a response. @param path after `/v1/` */
  read(path: string): Promise<string>;
}

interface ServiceSpec {
  readonly id: string;
  readonly name?: string;
  readonly port: number;
  readonly tags?: readonly string[];
  readonly meta?: Readonly<Record<string, string>>;
  /** Output of its check; none: the check is passing. */
  readonly critical?: string;
  readonly warning?: string;
}

const USUAL: readonly string[] =
  "api billing catalog gateway images login mail metrics queue".split(" ");

/**
 * @param address a loopback address; the next one is used too
 * @param flags of both agents
 */
export async function startUiCluster(
  address: string,
  flags: readonly string[] = [],
): Promise<UiCluster> {
  const dataDir = mkdtempSync(join(tmpdir(), "rollcall-ui-"));
  const server = startAgent("s1", address, ["-dev", ...flags]);
  const cluster: UiCluster = {
    origin: `http://${address}:8500`,
    server,
    put: (path, body) => send("PUT", address, path, body),
    post: (path, body) => send("POST", address, path, body),
    read: (path) => read(address, path),
    [Symbol.asyncDispose]: async () => {
      await server.kill("SIGKILL");
      rmSync(dataDir, { recursive: true, force: true });
    },
  };
  try {
    // An agent that finds no server tries again only after 30 seconds.
    await eventually("a leader", () => read(address, "status/leader"), includes(address));
    await failNode(address, dataDir, flags);
    await registerServices(cluster);
    const failed = includes("web-17");
    await eventually("web-17 fails", () => read(address, "health/state/critical"), failed, 60_000);
    return cluster;
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}

const startAgent = (node: string, at: string, mode: readonly string[]): Program =>
  new Program([ROLLCALL, "agent", `-node=${node}`, `-bind=${at}`, `-client=${at}`, ...mode]);
const read = async (at: string, path: string): Promise<string> =>
  (await fetch(`http://${at}:8500/v1/${path}`)).text();
const includes =
  (part: string) =>
  (text: string): boolean =>
    text.includes(part);

async function send(method: string, at: string, path: string, body?: unknown): Promise<void> {
  const text = body === undefined ? "" : typeof body === "string" ? body : JSON.stringify(body);
  const response = await fetch(`http://${at}:8500${path}`, { method, body: text });
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
}

/** Starts the node web-17 with three services, and kills its agent. */
async function failNode(
  serverAddress: string,
  dataDir: string,
  flags: readonly string[],
): Promise<void> {
  const address = serverAddress.replace(/\d+$/, (last) => String(Number(last) + 1));
  await using _agent = startAgent("web-17", address, [
    `-retry-join=${serverAddress}`,
    `-data-dir=${dataDir}`,
    ...flags,
  ]);
  const checks = (): Promise<string> => read(serverAddress, "health/node/web-17");
  await eventually("web-17 joins", checks, includes("serfHealth"));
  for (const [i, Name] of ["api", "images", "session-cache"].entries()) {
    await send("PUT", address, "/v1/agent/service/register", {
      ID: `${Name}-17`,
      Name,
      Port: 8000 + i,
    });
  }
  const instances = (): Promise<string> => read(serverAddress, "catalog/service/session-cache");
  await eventually("its services are in the catalog", instances, includes("web-17"));
}

async function registerServices(cluster: UiCluster): Promise<void> {
  for (const i of [0, 1, 2]) {
    for (const service of servicesOn(i)) {
      const record = registration(`web-${i + 1}`, `10.0.3.${7 + i}`, service);
      await cluster.put("/v1/catalog/register", record);
    }
  }
  for (const SourceName of ["checkout", "*"]) {
    const Action = SourceName === "*" ? "deny" : "allow";
    const intention = { SourceName, DestinationName: "billing", Action };
    await cluster.post("/v1/connect/intentions", intention);
  }
  for (const [key, value] of Object.entries(KEYS)) await cluster.put(`/v1/kv/${key}`, value);
  const db = { ID: "db-1", Name: "db", Port: 5432, Tags: ["primary"] };
  await cluster.put("/v1/agent/service/register", db);
  await cluster.put("/v1/agent/service/maintenance/db-1?enable=true&reason=new%20disk");
}

const KEYS: Readonly<Record<string, string>> = {
  "app/db/host": "10.0.3.20",
  "app/db/pool": '{\n  "size": 20,\n  "idle": "30s",\n  "tls": false\n}',
  "app/features": '{ "newCheckout": true }',
  "app/motd": "Maintenance of the db on Sunday",
  "test/a": "1",
  "test2/b": "2",
  banner: "",
};

const REFUSED = "connect ECONNREFUSED 10.0.3.7:8080\nGET http://10.0.3.7:8080/health";

function servicesOn(i: number): readonly ServiceSpec[] {
  const zone = { zone: i === 0 ? "eu-1b" : "eu-1a", version: "2.4.1" };
  return [
    ...[1, 2].map((number) => ({
      id: `checkout-${2 * i + number}`,
      name: "checkout",
      port: 8079 + number,
      tags: i === 2 ? ["v1", "canary"] : ["v2"],
      meta: zone,
      ...(i === 0 ? { critical: REFUSED } : {}),
    })),
    {
      id: "search",
      port: 9200,
      ...(i === 1 ? { warning: "DISK WARNING: /data is 91 % full" } : {}),
    },
    ...USUAL.map((id, at) => ({
      id,
      port: 8100 + at,
      tags: at % 2 === 0 ? ["v2", "grpc"] : ["http"],
    })),
  ];
}

function registration(Node: string, Address: string, service: ServiceSpec): unknown {
  const { id, name = id, port, tags = [], meta = {}, critical, warning } = service;
  const Status =
    critical !== undefined ? "critical" : warning !== undefined ? "warning" : "passing";
  return {
    Node,
    Address,
    Service: { ID: id, Service: name, Port: port, Tags: tags, Meta: meta },
    Check: {
      CheckID: `service:${id}`,
      Name: warning === undefined ? "HTTP /health" : "disk",
      Status,
      Output: critical ?? warning ?? "HTTP GET http://10.0.3.8:8080/health: 200 OK",
      ServiceID: id,
    },
  };
}
