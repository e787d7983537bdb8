/**
 * Tests service discovery with the built program. The quick suite contains only this interop test.
 * Its agents share 127.0.0.1, which is the only loopback address on macOS.
 */
import { expect, test } from "vitest";
import { Cluster, eventually, nextPort, ROLLCALL, run } from "../harness/index.ts";

const ADDRESS = "127.0.0.1";

/** Describes an agent on ports of its own, so that `npm start` can run at the same time. */
function describeAgent(name: string) {
  const ports = { http: nextPort(), "serf-lan": nextPort(), server: nextPort() };
  const flags = Object.entries({ ...ports, dns: -1, "serf-wan": -1, "grpc-tls": -1 }).map(
    ([name, port]) => `-${name}-port=${port}`,
  );
  return {
    name,
    address: ADDRESS,
    flags,
    gossipAddress: `${ADDRESS}:${ports["serf-lan"]}`,
    run: (...words: string[]) => run([ROLLCALL, ...words, `-http-addr=${ADDRESS}:${ports.http}`]),
  };
}

test("registers a service through a client agent, and finds it through the client and the server", async () => {
  const server = describeAgent("server");
  const client = { ...describeAgent("client"), peers: () => [server.gossipAddress] };
  await using _cluster = new Cluster({ servers: [server], clients: [client] });
  const waitForServices = (agent: typeof server, names: string) =>
    eventually(
      `\`rollcall catalog services\` prints ${JSON.stringify(names)} at the ${agent.name}`,
      () => agent.run("catalog", "services"),
      ({ stdout }) => stdout === names,
    );
  await waitForServices(client, "consul\n");

  const registered = await client.run("services", "register", "-name=web", "-port=8080");
  expect(registered).toMatchObject({ code: 0 });
  for (const agent of [server, client]) await waitForServices(agent, "consul\nweb\n");
});
