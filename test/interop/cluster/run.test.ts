/** A service under `rollcall run`, with a caller, on clusters of Rollcall and of Consul. */
import { readFileSync, writeFileSync } from "node:fs";
import { get as getHttp, type IncomingMessage } from "node:http";
import { get as getHttps } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { CheckServiceNode } from "@rollcall/client";
import { expect, test } from "vitest";
import {
  AGENT_NODE,
  Cluster,
  createDirectory,
  eventually,
  IS_FULL_SIZE,
  Program,
  ROLLCALL,
  run,
  tagsOf,
  type AgentProcess,
} from "../harness/index.ts";

const APP = [AGENT_NODE, fileURLToPath(new URL("orders-app.cjs", import.meta.url))];
const ROOT = "5e551011-0000-4000-8000-000000000000";
const CONFIG = "-config=config/orders/";

/** Sends a GET request on a new connection, and rejects unless it returns 200. */
async function fetchOnce(url: string, options: object = {}) {
  const get = url.startsWith("https") ? getHttps : getHttp;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(url, { agent: false, ...options }, resolve).on("error", reject);
  });
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`${url}: ${response.statusCode} ${body}`);
  return { body, index: String(response.headers["x-consul-index"]) };
}

/** Calls the passing instances in turn, as a blocking query reports them, and never retries. */
class Caller implements Disposable {
  readonly failures: string[] = [];
  /** The bodies of all successful responses. */
  readonly answers: string[] = [];
  addresses: readonly string[] = [];
  readonly #stopped = new AbortController();

  async follow(origin: string, options: object): Promise<void> {
    const { signal } = this.#stopped;
    try {
      for (let index = "0"; ;) {
        const url = `${origin}/v1/health/service/orders?passing&index=${index}`;
        const response = await fetchOnce(url, { ...options, signal });
        const instances = JSON.parse(response.body) as CheckServiceNode[];
        this.addresses = instances.map(({ Service }) => `${Service.Address}:${Service.Port}`);
        index = response.index;
      }
    } catch (error) {
      if (!signal.aborted) this.failures.push(String(error));
    }
  }

  async keepCalling(): Promise<void> {
    for (let count = 0; !this.#stopped.signal.aborted; count += 1) {
      const address = this.addresses[count % this.addresses.length];
      try {
        if (address === undefined) throw new Error("discovery has no instance");
        this.answers.push((await fetchOnce(`http://${address}/`)).body);
      } catch (error) {
        this.failures.push(String(error));
      }
      await sleep(20);
    }
  }

  [Symbol.dispose](): void {
    this.#stopped.abort();
  }
}

const until = (description: string, condition: () => boolean) =>
  eventually(description, async () => condition(), Boolean);

const secureSettings = (directory: string): string => `
  ports { http = -1 https = 8501 } disable_update_check = true
  tls {
    defaults {
      ca_file = "${directory}/consul-agent-ca.pem" verify_outgoing = true
      cert_file = "${directory}/dc1-server-consul-0.pem"
      key_file = "${directory}/dc1-server-consul-0-key.pem"
    }
    internal_rpc { verify_incoming = true verify_server_hostname = true }
  }
  acl {
    enabled = true default_policy = "deny" token_ttl = "1s"
    tokens { initial_management = "${ROOT}" agent = "${ROOT}" }
  }`;

for (const implementation of ["rollcall", "consul-1.16"] as const) {
  const options = { tags: tagsOf(implementation), timeout: 360_000 };

  test(
    `no request fails through stops, rollouts and a token rotation on ${implementation}`,
    options,
    async () => {
      const [directory, settings] = [createDirectory(), createDirectory()];
      const inDirectory = ["env", `--chdir=${directory}`, "MODE=inherited"];
      await run([...inDirectory, ROLLCALL, "tls", "ca", "create"]);
      await run([...inDirectory, ROLLCALL, "tls", "cert", "create", "-server"]);
      await using cluster = new Cluster({
        servers: [implementation],
        clients: [implementation, implementation, implementation],
        flags: [`-hcl=${secureSettings(directory)}`],
      });

      const originOf = ({ address }: AgentProcess) => `https://${address}:8501`;
      const commandOn = (agent: AgentProcess, token: string) => [
        ...inDirectory,
        `CONSUL_HTTP_ADDR=${originOf(agent)}`,
        "CONSUL_CACERT=consul-agent-ca.pem",
        "CONSUL_TLS_SERVER_NAME=localhost",
        token,
        ROLLCALL,
      ];
      const adminCommand = (line: string) => [
        ...commandOn(cluster.agent("c1"), `CONSUL_HTTP_TOKEN=${ROOT}`),
        ...line.split(" "),
      ];
      const admin = async (line: string): Promise<string> => {
        const { code, stdout, stderr } = await run(adminCommand(line));
        expect(code, stdout + stderr).toBe(0);
        return stdout + stderr;
      };
      const prepareSync = (mode: string): string => {
        writeFileSync(join(settings, "mode"), `${mode}\n`);
        return `kv sync -yes -wait ${settings} config/orders/`;
      };
      const sync = (mode: string): Promise<string> => admin(prepareSync(mode));
      const startOn = (agent: AgentProcess) =>
        new Program([
          ...commandOn(agent, "CONSUL_HTTP_TOKEN_FILE=orders.token"),
          ...`run -name=orders -port=8080 -address=${agent.address} -check=/health`.split(" "),
          ...`${CONFIG} -state-dir=. -drain=2s -settle=1s -timeout=5s --`.split(" "),
          ...APP,
          agent.address,
          "8080",
        ]);

      const ca = readFileSync(join(directory, "consul-agent-ca.pem"));
      const tls = { ca, servername: "localhost", headers: { "X-Consul-Token": ROOT } };
      for (const agent of cluster.clients) {
        const read = () => fetchOnce(`${originOf(agent)}/v1/acl/token/self`, tls);
        await eventually(`${agent.name} knows the management token`, read, Boolean);
      }
      await admin("kv put config/orders/mode v1");
      await admin(`secure add-service orders ${CONFIG}`);
      const wrappers = cluster.clients.map(startOn);

      using caller = new Caller();
      const waitForThree = () => until("three instances pass", () => caller.addresses.length === 3);
      void caller.follow(originOf(cluster.agent("c2")), tls);
      await waitForThree();
      void caller.keepCalling();

      expect(await wrappers.shift()?.kill("SIGTERM")).toBe(0);
      wrappers.push(startOn(cluster.agent("c1")));
      await waitForThree();

      expect(await sync("v2")).toContain("applied by 3 of 3");

      const logs = () => wrappers.map(({ output }) => output).join("");
      const rotation = await admin("secure add-service orders -rotate");
      await until("all use the new token", () => logs().split("to the new token").length === 4);
      await admin(/acl token delete.*/.exec(rotation)?.[0] ?? "");
      expect(await sync("v3")).toContain("applied by 3 of 3");

      const countStarts = () => logs().split("Starting the app").length - 1;
      const startCount = countStarts();
      await using badSync = new Program(adminCommand(prepareSync("sick")));
      await expect.poll(() => badSync.output).toMatch(/failed at orders-\S+-8080 on c\d: .* 503/);
      // The second trial follows after a minute or more.
      if (IS_FULL_SIZE) {
        await expect.poll(() => badSync.child.exitCode, { timeout: 180_000 }).toBe(1);
        expect(badSync.output).toMatch(/rejected by orders-\S+-8080 on c\d: .* 503/);
      }
      expect(await sync("v3")).toContain("applied by 3 of 3");
      expect(countStarts() - startCount).toBe(IS_FULL_SIZE ? 4 : 2);

      await until("the caller has seen v3", () => caller.answers.includes("v3"));
      expect(caller.failures).toEqual([]);
      expect([...new Set(caller.answers)]).toEqual(["v1", "v2", "v3"]);
      console.log(`${implementation}: 0 of ${caller.answers.length} requests failed`);
    },
  );
}
