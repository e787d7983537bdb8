/**
 * A client with the unchanged files of `secure init` and `secure add-client`, on a machine that
 * also has Docker's bridge.
 *
 * @module-tag root-namespaces
 * @module-tag nightly
 */
import { join } from "node:path";
import { expect, test } from "vitest";
import { createDirectory, eventually, ROLLCALL, type Program } from "../harness/index.ts";
import { createLink, Host } from "./host.ts";

const SERVER = "10.0.0.1";

/**
 * Returns the first match in the output of a program, or all of its output if it ends without one.
 */
async function waitForOutput(program: Program, pattern: RegExp): Promise<string> {
  const hasEnded = async (): Promise<boolean> => pattern.test(program.output) || !program.isRunning;
  await eventually(`the output matches ${pattern}`, hasEnded, Boolean);
  return pattern.exec(program.output)?.[0] ?? program.output;
}

test("a client starts while the servers are down, and joins with the address that reaches them", async () => {
  await using serverHost = await Host.create("late address");
  await using clientHost = await Host.create("docker");
  const root = createDirectory();
  const secure = join(root, "secure");
  // The route to the servers is neither the default route, nor that of the client's own network.
  await clientHost.ip(
    ...createLink("vpn0", "10.8.0.2/32"),
    `link set p-vpn0 netns ${serverHost.pid}`,
    "route add 10.0.0.0/24 dev vpn0",
  );
  await serverHost.ip(`addr add ${SERVER}/8 dev p-vpn0`, "link set p-vpn0 up");
  const paths = [`-output=${secure}`, "-config-dir=/mnt/config", "-data-dir=/mnt/data"];
  expect(await serverHost.run([ROLLCALL, "secure", "init", ...paths, SERVER])).toMatchObject({
    code: 0,
  });
  const install = async (host: Host, files: string): Promise<void> => {
    const script = `mount -t tmpfs tmpfs /mnt; mkdir /mnt/config; cd "$0"; for one in ${files}; do cp -r $one /mnt/config; done`;
    expect(await host.run(["sh", "-ec", script, secure])).toMatchObject({ code: 0 });
  };
  const operate = (script: string) =>
    serverHost.run([
      "sh",
      "-ec",
      `PATH=$(dirname "$1"):$PATH; cd "$0"; . secure/operator/environment.sh; ${script}`,
      root,
      ROLLCALL,
    ]);
  const agent = [ROLLCALL, "agent", "-config-dir=/mnt/config"];

  await install(serverHost, "server-1/*");
  {
    await using _server = serverHost.start(agent);
    const added = await operate(
      "rollcall secure create-tokens && rollcall secure add-client app-1",
    );
    expect(added).toMatchObject({ code: 0 });
  }

  await install(clientHost, "client/* nodes/app-1/*");
  await using client = clientHost.start(agent);
  expect(await waitForOutput(client, /Cluster Addr: \S+/)).toBe("Cluster Addr: 10.8.0.2");

  await using _server = serverHost.start(agent);
  await eventually(
    "the client has registered its address",
    () => operate("rollcall catalog nodes -detailed"),
    ({ stdout }) => /^app-1 .*lan=10\.8\.0\.2\b/m.test(stdout),
  );
});
