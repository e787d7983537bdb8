/**
 * Services that use a client library register themselves, find each other, and read their configuration from keys: with the npm
 * package `consul`, and with Spring Cloud Consul. The latter needs Java, Maven, and Maven Central or the downloaded packages.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Agent } from "../../src/agent/index.ts";
import { eventually, http, Program, run, startAgentAt } from "../harness/testkit.ts";

const ADDRESS = "127.0.49.2";
const BUILD_LIMIT_MS = 300_000;
const START_LIMIT_MS = 60_000;
const SPRING_SOURCES = fileURLToPath(new URL("spring-client/pom.xml", import.meta.url));

/** Prints the instances of the service "orders" and the value of a key, after each change. */
const NODE = `
const Consul = require("consul");
const consul = new Consul({ host: process.argv[2] });
const watch = (name, method, options, toText) =>
  consul.watch({ method, options }).on("change", (data) => console.log(name, toText(data)));
consul.agent.service
  .register({ name: "orders", port: 80, check: { ttl: "30s" } })
  .then(() => consul.agent.check.pass({ id: "service:orders" }))
  .then(() => {
    const instances = { service: "orders", passing: true };
    watch("instances:", consul.health.service, instances, (found) => found.map((one) => one.Service.Port).join());
    watch("greeting:", consul.kv.get, { key: "config/orders/greeting" }, (pair) => pair?.Value);
  });
`;

let agent: Agent;
beforeAll(async () => {
  agent = await startAgentAt(ADDRESS);
  await write("hello");
});
afterAll(() => agent[Symbol.asyncDispose]());

const write = (body: string) =>
  eventually(
    "the key is written",
    () => http(ADDRESS, "/v1/kv/config/orders/greeting", { method: "PUT", body }),
    ({ status }) => status === 200,
  );
const isInstalled = async (command: string): Promise<boolean> =>
  (await run(["sh", "-c", `command -v ${command}`])).code === 0;

test("the npm package consul registers, discovers and watches", async ({ skip }) => {
  if (!(await isInstalled("node-consul"))) return skip("the npm package consul is not installed");
  await using client = new Program(["node-consul", "-e", NODE, "client", ADDRESS]);
  const prints = (text: string) =>
    eventually(
      text,
      () => Promise.resolve(client.output),
      (output) => output.includes(text),
    );
  await prints("instances: 80\n");
  await prints("greeting: hello\n");
  await write("bye");
  await prints("greeting: bye\n");
  await http(ADDRESS, "/v1/agent/service/deregister/orders", { method: "PUT" });
  await prints("instances: \n");
});

test(
  "Spring Cloud Consul registers, discovers and reloads its configuration",
  { timeout: BUILD_LIMIT_MS },
  async ({ skip }) => {
    if (!(await isInstalled("mvn"))) return skip("Maven is not installed");
    const directory = mkdtempSync(join(tmpdir(), "rollcall-spring-"));
    try {
      const output = `-DoutputDirectory=${directory}`;
      const built = await run(["mvn", "-B", "-q", "-f", SPRING_SOURCES, output, "package"]);
      if (built.code !== 0) return skip(`the client cannot be built: ${built.stdout}`);
      await write("hello");
      await using client = new Program([
        "java",
        "-jar",
        join(directory, "client.jar"),
        `--server.address=${ADDRESS}`,
        "--server.port=8080",
        `--spring.cloud.consul.host=${ADDRESS}`,
        `--spring.cloud.consul.discovery.hostname=${ADDRESS}`,
      ]);
      const ask = async (path: string): Promise<string> =>
        (await fetch(`http://${ADDRESS}:8080${path}`)).text();
      const responds = (path: string, text: string) =>
        eventually(
          `${path} responds ${text}`,
          () => ask(path),
          (body) => body === text,
          START_LIMIT_MS,
        );
      await responds("/greeting", "hello");
      await responds("/find?service=orders", `[${ADDRESS}:8080]`);
      await write("bye");
      await responds("/greeting", "bye");
      await client.kill("SIGTERM");
      expect((await http(ADDRESS, "/v1/health/service/orders")).json()).toEqual([]);
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
);
