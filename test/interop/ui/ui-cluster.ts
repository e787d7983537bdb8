/** A small cluster with typical problems, for the tests and the screenshots of the web UI. */
import { eventually, type AgentProcess } from "../harness/index.ts";
import { startUiAgents } from "./settings/start-agents.ts";

export interface UiCluster {
  /** Such as `http://127.1.1.101:8500`. */
  readonly origin: string;
  /**
   * Sends a request with a JSON body to the server.
   *
   * @throws {Error} for another status than 200
   */
  put(path: string, body?: unknown): Promise<void>;
  /** Like `put`. */
  post(path: string, body: unknown): Promise<void>;
  /**
   * Returns the body of a response.
   *
   * @param path after `/v1/`
   */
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
 * Starts a server, which runs until the test file ends. Development mode would mark a slow client
 * agent as failed too early.
 */
export async function startUiCluster(): Promise<UiCluster> {
  const { agents, agent: server } = await startUiAgents({ name: "s1", clients: ["web-17"] });
  const cluster: UiCluster = {
    origin: `http://${server.address}:8500`,
    put: (path, body) => send("PUT", server, path, body),
    post: (path, body) => send("POST", server, path, body),
    read: (path) => read(server, path),
  };
  await failNode(server, agents.agent("web-17"));
  await registerServices(cluster);
  await eventually("web-17 fails", () => read(server, "health/state/critical"), includes("web-17"));
  return cluster;
}

const read = async (agent: AgentProcess, path: string): Promise<string> =>
  (await agent.request(`/v1/${path}`)).body;
const includes =
  (part: string) =>
  (text: string): boolean =>
    text.includes(part);

async function send(
  method: string,
  agent: AgentProcess,
  path: string,
  body?: unknown,
): Promise<void> {
  const text = body === undefined ? "" : typeof body === "string" ? body : JSON.stringify(body);
  const response = await agent.request(path, { method, body: text });
  if (response.status !== 200) throw new Error(`${path}: ${response.status} ${response.body}`);
}

/** Registers three services at the client agent, and kills it. */
async function failNode(server: AgentProcess, client: AgentProcess): Promise<void> {
  const checks = (): Promise<string> => read(server, "health/node/web-17");
  await eventually("web-17 joins", checks, includes("serfHealth"));
  const names = ["api", "images", "session-cache"];
  for (const [i, Name] of names.entries()) {
    await send("PUT", client, "/v1/agent/service/register", {
      ID: `${Name}-17`,
      Name,
      Port: 8000 + i,
    });
  }
  const services = (): Promise<string> => read(server, "catalog/node/web-17");
  await eventually("its services are in the catalog", services, (text) =>
    names.every((name) => text.includes(`${name}-17`)),
  );
  await client.kill("SIGKILL");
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
