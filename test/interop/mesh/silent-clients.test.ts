/**
 * What a client that sends nothing receives from a TCP service that speaks first, through real
 * Envoys.
 *
 * @module-tag envoy
 * @module-tag extended
 */
import { createServer } from "node:net";
import { connect, type ConnectionOptions } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { ENVOYS, eventually, nextAddress } from "../harness/index.ts";
import { startEnvoy } from "./envoy-process.ts";
import { startMeshAgent } from "./mesh-agent.ts";
import { identityOf, PASSING, put } from "./mesh-client.ts";

const PORTS = { service: 5000, proxy: 21_000, admin: 19_000 };

/** Returns the first data, or "closed". */
const listen = (options: ConnectionOptions): Promise<string> =>
  new Promise((resolve) => {
    const socket = connect(options).on("error", () => {});
    socket.once("close", () => resolve("closed"));
    socket.once("data", (bytes) => {
      resolve(bytes.toString());
      socket.destroy();
    });
  });

async function expectNothingForDeniedSources(envoy: string): Promise<void> {
  const host = nextAddress();
  const agent = await startMeshAgent({ address: host });
  const db = createServer((socket) => socket.on("error", () => {}).write("greeting"));
  db.listen(PORTS.service, host);
  onTestFinished(() => void db.close());
  const SidecarService = {
    Port: PORTS.proxy,
    Checks: PASSING,
    Proxy: { LocalServiceAddress: host },
  };
  await put(agent, "agent/service/register", {
    Name: "db",
    Address: host,
    Port: PORTS.service,
    Connect: { SidecarService },
  });
  startEnvoy(host, PORTS.admin, ["-sidecar-for=db", `-envoy-binary=${envoy}`]);
  const names = ["web", "WEB", "web-1", "api"];
  const clients = await Promise.all(names.map((name) => identityOf(agent, name)));
  const readAll = async () =>
    (await Promise.all(clients.map((tls) => listen({ ...tls, host, port: PORTS.proxy })))).join();
  /** More denied names than the handshake can check. They sort after `web`. */
  const many = Array.from({ length: 200 }, (_, at) => `x${at}-${"y".repeat(20)} deny`);
  for (const [sources, expected] of [
    [["* allow"], "greeting,greeting,greeting,greeting"],
    [["web deny", ...many, "* allow"], "closed,closed,greeting,greeting"],
    [["api allow", "* deny"], "closed,closed,closed,greeting"],
    [["* deny"], "closed,closed,closed,closed"],
  ] as const) {
    const Sources = sources.map((line) => ({
      Name: line.split(" ")[0],
      Action: line.split(" ")[1],
    }));
    await put(agent, "config", { Kind: "service-intentions", Name: "db", Sources });
    expect(await eventually(expected, readAll, (found) => found === expected)).toBe(expected);
  }
}

for (const envoy of new Set([ENVOYS[0] ?? "", ENVOYS.at(-1) ?? ""])) {
  test(`a denied source receives nothing through ${envoy}`, { tags: [envoy] }, () =>
    expectNothingForDeniedSources(envoy),
  );
}
