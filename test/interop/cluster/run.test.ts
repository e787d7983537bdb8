/**
 * A service under `rollcall run`, with a caller, on clusters of Rollcall and of Consul.
 *
 * @module-tag extended
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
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
import { fetchOnce, OrdersCaller } from "./orders-caller.ts";

const APP = [AGENT_NODE, fileURLToPath(new URL("orders-app.cjs", import.meta.url))];
const ROOT = "5e551011-0000-4000-8000-000000000000";
const CONFIG = "-config=config/orders/";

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

      using caller = new OrdersCaller();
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
      expect([...caller.failures, ...caller.lookupFailures]).toEqual([]);
      expect([...new Set(caller.answers)]).toEqual(["v1", "v2", "v3"]);
      console.log(`${implementation}: 0 of ${caller.answers.length} requests failed`);
    },
  );
}
