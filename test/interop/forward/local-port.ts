/** Starts `rollcall forward` for apps on loopback addresses. */
import { once } from "node:events";
import { createServer, type Server, type Socket } from "node:net";
import {
  createDirectory,
  eventually,
  nextAddress,
  Program,
  ROLLCALL,
  type AgentProcess,
} from "../harness/index.ts";

export const APP_PORT = 8080;
export const LOCAL_PORT = 9191;

export const waitForOutput = (program: Program, text: string): Promise<string> =>
  eventually(
    `the output has "${text}"`,
    async () => program.output,
    (all) => all.includes(text),
  );

/** Starts an app in this process, and returns its address. Its connections can be half open. */
export async function startApp(serve: (socket: Socket) => void): Promise<string> {
  const address = nextAddress();
  const server: Server = createServer({ allowHalfOpen: true }, (socket) =>
    serve(socket.on("error", () => {})),
  );
  await once(server.listen(APP_PORT, address).unref(), "listening");
  return address;
}

interface App {
  readonly Address: string;
  readonly Weights?: { readonly Passing: number; readonly Warning: number };
}

/**
 * Registers apps as the instances of a new service, and opens a local port for it.
 *
 * @param prefix a command that runs `rollcall forward`
 */
export async function forwardTo(
  agent: AgentProcess,
  apps: readonly App[],
  prefix: readonly string[] = [],
) {
  const host = nextAddress();
  const Name = `app-${host.replaceAll(".", "-")}`;
  for (const app of apps) {
    const body = JSON.stringify({ Name, ID: `${Name}-${app.Address}`, Port: APP_PORT, ...app });
    await agent.request("/v1/agent/service/register", { method: "PUT", body });
  }
  const list = async () => (await agent.request(`/v1/health/service/${Name}`)).json() as unknown[];
  await eventually("the catalog has the apps", list, ({ length }) => length === apps.length);

  const flags = [`-http-addr=${agent.address}:8500`, `-state-dir=${createDirectory()}`];
  const upstream = `${Name}:${host}:${LOCAL_PORT}`;
  const program = new Program([...prefix, ROLLCALL, "forward", ...flags, upstream]);
  await waitForOutput(program, "Forwarding");
  return { host, program, [Symbol.asyncDispose]: () => program[Symbol.asyncDispose]() };
}
