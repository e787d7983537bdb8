/**
 * A service that uses the npm package `consul` registers itself, finds instances, and reads its
 * configuration from keys.
 *
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { eventually, Program, startDevAgent, type AgentProcess } from "../harness/index.ts";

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
