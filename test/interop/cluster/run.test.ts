/** `rollcall run` with real processes, on agents of Rollcall and of Consul. */
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { get as getHttp, type IncomingMessage } from "node:http";
import { get as getHttps } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { CheckServiceNode } from "@rollcall/client";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  AGENT_NODE,
  Cluster,
  createDirectory,
  eventually,
  nextAddress,
  Program,
  ROLLCALL,
  run,
  startDevAgent,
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
      // Vitest sets MODE, and an inherited variable would win over the setting.
      const inDirectory = ["env", "--unset=MODE", `--chdir=${directory}`];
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
      const admin = async (line: string, expectedCode = 0): Promise<string> => {
        const command = commandOn(cluster.agent("c1"), `CONSUL_HTTP_TOKEN=${ROOT}`);
        const { code, stdout, stderr } = await run([...command, ...line.split(" ")]);
        expect(code, stdout + stderr).toBe(expectedCode);
        return stdout + stderr;
      };
      const sync = (mode: string, expectedCode: number): Promise<string> => {
        writeFileSync(join(settings, "mode"), `${mode}\n`);
        return admin(`kv sync -yes -wait ${settings} config/orders/`, expectedCode);
      };
      const startOn = (agent: AgentProcess) =>
        new Program([
          ...commandOn(agent, "CONSUL_HTTP_TOKEN_FILE=orders.token"),
          ...`run -name=orders -port=8080 -address=${agent.address} -check=/health`.split(" "),
          ...`${CONFIG} -drain=2s -settle=1s -timeout=10s --`.split(" "),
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

      expect(await sync("v2", 0)).toContain("applied by 3 of 3");
      expect(await sync("sick", 1)).toMatch(/rejected by orders-8080 on c\d: not healthy.* 503/);
      expect(await sync("v2", 0)).toContain("applied by 3 of 3");
      const rejection = await sync("crash", 1);
      expect(rejection).toMatch(/rejected by orders-8080 on c\d: exit status 3/);

      // Consul has no history, so the undo there is a sync of the earlier value.
      const hasHistory = implementation === "rollcall";
      if (hasHistory) await admin(`undo -yes ${/rollcall undo (\d+)/.exec(rejection)?.[1]}`);
      expect(await sync("v2", 0)).toContain(hasHistory ? "0 to change" : "1 to change");
      const logs = () => wrappers.map(({ output }) => output).join("");
      expect(logs().match(/Trying settings/g)).toHaveLength(3 + 1 + 1);

      const rotation = await admin("secure add-service orders -rotate");
      await until("all use the new token", () => logs().split("to the new token").length === 4);
      await admin(/acl token delete.*/.exec(rotation)?.[0] ?? "");
      expect(await sync("v3", 0)).toContain("applied by 3 of 3");

      await until("the caller has seen v3", () => caller.answers.includes("v3"));
      expect(caller.failures).toEqual([]);
      expect([...new Set(caller.answers)]).toEqual(["v1", "v2", "v3"]);
      console.log(`${implementation}: 0 of ${caller.answers.length} requests failed`);
    },
  );
}

describe("the processes of one wrapper", () => {
  let agent: AgentProcess;
  beforeAll(async () => void (agent = await startDevAgent()));
  afterAll(() => agent[Symbol.asyncDispose]());

  /** Wraps a shell that runs the app as its child, and prints its own process ID. */
  async function startShell(name: string, ...flags: readonly string[]) {
    const address = nextAddress();
    const script = `trap 'echo reloaded' HUP; echo "shell $$"; "$@" & while :; do wait; sleep 1; done`;
    const argv = [
      ROLLCALL,
      ...`run -http-addr=${agent.address}:8500 -name=${name} -address=${address}`.split(" "),
    ];
    const shell = ["sh", "-c", script, "sh", ...APP, address, "8080"];
    const wrapper = new Program([...argv, "-port=8080", "-drain=0s", ...flags, "--", ...shell]);
    await until("the app is healthy", () => wrapper.output.includes("is healthy"));
    const isServing = () => fetchOnce(`http://${address}:8080/`).then(Boolean, () => false);
    return { wrapper, isServing, shellPid: Number(/shell (\d+)/.exec(wrapper.output)?.[1]) };
  }
  const registered = async () => (await agent.request("/v1/agent/services")).body;

  test("get SIGHUP only at the app, and SIGTERM in the whole group", async () => {
    const { wrapper, isServing } = await startShell("signaled");
    wrapper.child.kill("SIGHUP");
    await until("the shell has reloaded", () => wrapper.output.includes("reloaded"));
    expect(await isServing()).toBe(true);

    expect([await wrapper.kill("SIGTERM"), await isServing()]).toEqual([0, false]);
    expect(await registered()).not.toContain("signaled");
  });

  test("all end if the wrapper is killed", async () => {
    const { wrapper, isServing } = await startShell("killed");
    // This waits until no process has the wrapper's output open.
    await wrapper.kill("SIGKILL");
    expect(await isServing()).toBe(false);
  });

  test("all end if the app crashes", async () => {
    const { wrapper, isServing, shellPid } = await startShell("crashed");
    process.kill(shellPid, "SIGKILL");
    await until("the wrapper has exited", () => !wrapper.isRunning);
    expect([wrapper.child.exitCode, await isServing()]).toEqual([137, false]);
    expect(await registered()).not.toContain("crashed");
  });

  test("can read their settings from private files", async () => {
    const directory = createDirectory();
    await agent.request("/v1/kv/config/orders/db/password", { method: "PUT", body: "x" });
    const { wrapper } = await startShell("files", CONFIG, `-config-dir=${directory}`);
    expect(statSync(join(directory, "db/password")).mode & 0o777).toBe(0o600);
    await wrapper.kill("SIGTERM");
  });

  test("are not left behind by a missing executable", async () => {
    const flags = `-http-addr=${agent.address}:8500 -name=missing -address=${nextAddress()} -port=1`;
    expect(await run([ROLLCALL, "run", ...flags.split(" "), "--", "no-such-app"])).toEqual({
      code: 1,
      stdout: "",
      stderr:
        'Error: cannot start the app: exec: "no-such-app": executable file not found in $PATH\n',
    });
    expect(await registered()).not.toContain("missing");
  });
});
