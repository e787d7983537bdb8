/**
 * Services that use a client library register themselves, find each other, and read their configuration from keys: with the npm
 * package `consul`, and with Spring Cloud Consul. The first build of the latter downloads its packages.
 */
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import {
  createDirectory,
  eventually,
  Program,
  run,
  startDevAgent,
  type AgentProcess,
} from "../harness/index.ts";

/** With only its simple compiler and collector, Java needs less time for a short run. */
const JAVA_FLAGS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];
const SPRING_SOURCES = fileURLToPath(new URL("spring-client/pom.xml", import.meta.url));

/** Prints the instances of the service "orders" and the value of a key, after each change. */
const NODE = `
const Consul = require("consul");
const consul = new Consul({ host: process.argv[2] });
const watch = (name, method, options, toText) =>
  consul.watch({ method, options }).on("change", (data) => console.log(name, toText(data)));
consul.agent.service
  .register({ name: "orders", port: 80, check: { ttl: "1h" } })
  .then(() => consul.agent.check.pass({ id: "service:orders" }))
  .then(() => {
    const instances = { service: "orders", passing: true };
    watch("instances:", consul.health.service, instances, (found) => found.map((one) => one.Service.Port).join());
    watch("greeting:", consul.kv.get, { key: "config/orders/greeting" }, (pair) => pair?.Value);
  });
`;

async function write(agent: AgentProcess, body: string): Promise<void> {
  const response = await agent.request("/v1/kv/config/orders/greeting", { method: "PUT", body });
  expect(response.json()).toBe(true);
}

test(
  "the npm package consul registers, discovers and watches",
  { tags: ["node-consul"] },
  async () => {
    await using agent = await startDevAgent();
    await write(agent, "hello");
    await using client = new Program(["node-consul", "-e", NODE, "client", agent.address]);
    const prints = (text: string) =>
      eventually(
        text,
        () => Promise.resolve(client.output),
        (output) => output.includes(text),
      );
    await prints("instances: 80\n");
    await prints("greeting: hello\n");
    await write(agent, "bye");
    await prints("greeting: bye\n");
    await agent.request("/v1/agent/service/deregister/orders", { method: "PUT" });
    await prints("instances: \n");
  },
);

test(
  "Spring Cloud Consul registers, discovers and reloads its configuration",
  { tags: ["mvn"] },
  async () => {
    const directory = createDirectory();
    const maven = [
      "env",
      `MAVEN_OPTS=${process.env["MAVEN_OPTS"] ?? ""} ${JAVA_FLAGS.join(" ")}`,
      "mvn",
      "-B",
      "-q",
    ];
    const built = await run([
      ...maven,
      "-f",
      SPRING_SOURCES,
      `-DoutputDirectory=${directory}`,
      "package",
    ]);
    expect(built.code, built.stdout).toBe(0);
    await using agent = await startDevAgent();
    const { address } = agent;
    await write(agent, "hello");
    await using client = new Program([
      "java",
      ...JAVA_FLAGS,
      "-jar",
      join(directory, "client.jar"),
      `--server.address=${address}`,
      "--server.port=8080",
      `--spring.cloud.consul.host=${address}`,
      `--spring.cloud.consul.discovery.hostname=${address}`,
    ]);
    const responds = (path: string, text: string) =>
      eventually(
        `${path} responds ${text}`,
        async () => (await fetch(`http://${address}:8080${path}`)).text(),
        (body) => body === text,
      );
    await responds("/greeting", "hello");
    await responds("/find?service=orders", `[${address}:8080]`);
    await write(agent, "bye");
    await responds("/greeting", "bye");
    await client.kill("SIGTERM");
    await eventually(
      "the service is deregistered",
      async () => (await agent.request("/v1/health/service/orders")).json() as unknown[],
      ({ length }) => length === 0,
    );
  },
);
