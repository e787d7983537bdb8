/**
 * The gossip tags of faults beside Consul's servers and clients, with real packet loss between
 * network namespaces.
 *
 * @module-tag consul-1_16
 * @module-tag root-namespaces
 * @module-tag iptables
 * @module-tag nightly
 */
import { expect, test } from "vitest";
import { Cluster, eventually, PROGRAMS, run } from "../harness/index.ts";
import { Machines } from "../harness/machines.ts";

const AGENTS = ["s1", "c1", "app-11", "app-12"];

test("Consul passes the tags on, and keeps its catalog", async () => {
  await using machines = await Machines.create(AGENTS);
  await using cluster = new Cluster({ machines, servers: ["consul-1.16"] });
  const [server, client] = [cluster.agent("s1"), cluster.addClient("consul-1.16")];
  const app11 = cluster.addClient({ name: "app-11" });
  const app12 = cluster.addClient({ name: "app-12" });
  const iptables = async (rule: string): Promise<void> => {
    const command = [...machines.commandPrefix("app-12"), "iptables", ...rule.split(" ")];
    expect((await run(command)).code).toBe(0);
  };
  const readChecks = async () => (await server.request("/v1/health/state/passing")).body;
  const checks = await eventually("all nodes pass", readChecks, (text) =>
    AGENTS.every((name) => text.includes(`"${name}"`)),
  );
  /** Waits until `rollcall members` has these problems, through both agents of Consul. */
  const waitForProblems = async (...expected: readonly string[]): Promise<void> => {
    for (const { address } of [server, client]) {
      const read = async (): Promise<string> => {
        const { stdout } = await run([PROGRAMS.rollcall, "members", `-http-addr=${address}:8500`]);
        const found = stdout.matchAll(/^(\S+) .*? {2}((?:cannot update|no direct).*)$/gm);
        return [...found].map(([, name, problem]) => `${name}: ${problem}`).join("\n");
      };
      await eventually(expected.join(), read, (text) => text === expected.join("\n"));
    }
  };

  await iptables(`-A INPUT -s ${app11.address} -j DROP`);
  await iptables("-A OUTPUT -p tcp --dport 8300 -j REJECT --reject-with tcp-reset");
  await app12.request("/v1/agent/service/register", { method: "PUT", body: '{"Name": "web"}' });
  await waitForProblems(
    "app-11: no direct answer from app-12",
    "app-12: cannot update the catalog: no-server; no direct answer from app-11",
  );
  expect(app12.output).toMatch(/WARN.*app-12 gets no direct answer from app-11/);
  await iptables("-F");
  await waitForProblems();
  expect(await readChecks()).toBe(checks);
  for (const { output } of [server, client]) expect(output).not.toMatch(/(WARN|ERROR).*app-1/);
});
