/** A complete server in virtual time, which sends its notifications to a test receiver. */
import { expect } from "vitest";
import { runCli } from "../../cli/run-cli.ts";
import { createTestHost } from "../../cli/testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { startTestAgent, writeFile } from "../testkit.ts";
import { startReceiver } from "./testkit.ts";
// Before the simulated clock starts: loading takes real time.
import "../../cli/notify/send-test.ts";
import "../../cli/status/status.ts";
import "./index.ts";

export const ROOT = "5e551011-0000-4000-8000-000000000001";
export const READER = "5e551011-0000-4000-8000-000000000002";
export const READER_ID = "5e551011-0000-4000-8000-000000000003";
const ACLS = `acl { enabled = true default_policy = "deny" tokens { initial_management = "${ROOT}" agent = "${ROOT}" } }`;
const LEAST_RULES =
  'operator = "read" node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
export const HOST = "10.0.9.1";

export const receiverBlock = (name: string, settings = ""): string =>
  `receiver "${name}" { url = "http://${HOST}/${name}" ${settings} }`;
export const OPS = receiverBlock("ops");

/** Starts a server with ACLs, adds the content of its `notify` block, and awaits the summary. */
export async function startServer(notify = OPS) {
  const platform = simPlatform({ seed: "notify", hostname: "s1" });
  const { clock } = platform;
  const receiver = await startReceiver(platform, HOST);
  await writeFile(platform, "/etc/notify.hcl", "");
  const argv = ["-dev", "-bind=127.0.0.1", "-config-file=/etc/notify.hcl"];
  const agent = await startTestAgent(ACLS, { platform, argv });

  const send = (request: string, body?: unknown, token = ROOT) =>
    agent.call(request.replace(" ", " /v1/"), JSON.stringify(body), token);
  const write = async (request: string, body?: unknown): Promise<void> => {
    const response = await send(request, body);
    expect(response.status, response.body).toBe(200);
  };
  const configure = async (text: string): Promise<void> => {
    await writeFile(platform, "/etc/notify.hcl", `notify { token = "${READER}" ${text} }`);
    await clock.until(agent.agent.reload());
  };
  const createToken = () =>
    write("PUT acl/token", { AccessorID: READER_ID, SecretID: READER, Policies: [{ Name: "s" }] });
  /** Lets time pass, and returns the texts of the messages that `ops` has received since. */
  const pass = async (seconds: number): Promise<string[]> => {
    await clock.run(1000 * seconds);
    return receiver.take().map(({ Text }) => Text);
  };

  await write("PUT acl/policy", { Name: "s", Rules: LEAST_RULES });
  await createToken();
  await configure(notify);
  return {
    agent: agent.agent,
    platform,
    lines: agent.lines,
    [Symbol.asyncDispose]: () => agent.stop(),
    first: await pass(35),
    receiver,
    sendRaw: agent.send,
    send,
    write,
    configure,
    createToken,
    pass,
    register: (Service: string, Status: string, check: object = {}, Node = "a") =>
      write("PUT catalog/register", {
        Node,
        Address: "10.0.8.1",
        Service: { ID: "id", Service },
        Check: { CheckID: "ready", Name: "ready", ServiceID: "id", Status, ...check },
      }),
    async run(...args: string[]) {
      const { host, output } = createTestHost(platform);
      const exitCode = await clock.until(runCli(args, host));
      return { exitCode, text: output.stdout + output.stderr };
    },
  };
}

export const AS_ROOT = `-token=${ROOT}`;
