/** The state directory of `rollcall run` and `rollcall forward`, used while the agent is down. */
import { setTimeout as sleep } from "node:timers/promises";
import { ALL, HOSTS, type Recording } from "./recording.ts";

const [AGENT, ...INSTANCE_HOSTS] = HOSTS;
const PORTS = { service: 19_191, query: 19_192 };

const isPassing = ({ length }: unknown[]): boolean => length > 0;

export async function recordApps(recording: Recording): Promise<void> {
  const agent = recording.startAgent("s1", AGENT, "-server", "-bootstrap");
  const common = [`-http-addr=${AGENT}:8500`, `-state-dir=${recording.path("state")}`];
  const forward = (): unknown =>
    recording.startCommand(
      "forward",
      ...common,
      "-datacenter=dc1",
      `db:${PORTS.service}`,
      `find-db.query:${PORTS.query}`,
    );
  const runFlags = ["run", ...common, "-name=orders", "-id=orders:1", "-config=orders/"];
  const timing = ["-settle=1s", "-drain=0s"];

  await recording.waitFor(AGENT, "PUT kv/ready");
  for (const Address of INSTANCE_HOSTS) {
    const Service = { Service: "db", Port: 15_432 };
    await recording.send(AGENT, "PUT catalog/register", { Node: Address, Address, Service });
  }
  await recording.send(AGENT, "POST query", { Name: "find-db", Service: { Service: "db" } });
  forward();

  // The first settings are good at once. The wrapper is killed while the second are on probation.
  await recording.send(AGENT, "PUT kv/orders/mode", 1);
  await recording.send(AGENT, "PUT kv/orders/db/password", "pässword");
  const wrapper = recording.startCommand(...runFlags, ...timing, "--", "sleep", "60");
  const withFiles = ["run", ...common, "-name=files", "-id=files", "-config=orders/", ...timing];
  withFiles.push(`-config-dir=${recording.path("settings")}`);
  const other = recording.startCommand(...withFiles, "--", "sleep", "60");
  await recording.waitFor(AGENT, "GET health/service/files?passing", isPassing);
  await sleep(3000);
  await other.kill("SIGTERM");
  await recording.waitFor(AGENT, "GET health/service/orders?passing", isPassing);
  await sleep(5000);
  await recording.send(AGENT, "PUT kv/orders/mode", 2);
  await sleep(15_000);
  await wrapper.kill("SIGTERM");
  await agent.kill("SIGKILL");

  await recording.freeze();
  forward();
  const instances = INSTANCE_HOSTS.map((host) => `${host}:15432`);
  for (const port of Object.values(PORTS)) await recording.connect(port, instances);
  // The app prints its settings and fails, so the wrapper rolls back before it gives up.
  const app = ["printenv", "MODE", "DB_PASSWORD", "MISSING"];
  await recording.command([...runFlags, ...timing, "--", ...app], { code: 1, keep: ALL });
  // Without its manifest, the wrapper would refuse a directory that has files.
  await recording.command([...withFiles, "--", "echo", "started"], { code: 1, keep: ALL });
}
