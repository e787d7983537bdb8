/**
 * The Unix socket through which the systemd unit reloads its agent. A signal cannot return an
 * error, and the HTTP API can need a token and a certificate, which the unit does not have.
 *
 * The socket answers each request as the API answers `PUT /v1/agent/reload`, so `rollcall reload`
 * is its client. Only the agent's user and root can connect, and both may also send SIGHUP.
 */
import type { Duplex } from "node:stream";
import type { LoadedConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import { DisposableScope, type Logger, type Platform } from "../../platform/index.ts";
import { answerPing, pingSocketOf } from "./ping-socket.ts";
import { answerPlan, planSocketOf } from "./plan-socket.ts";

const OWNER_ONLY = { user: "", group: "", mode: "600" };

/**
 * Listens at the path in `ROLLCALL_RELOAD_SOCKET`, if that variable is set. A failure is only
 * logged, because the agent works without the socket.
 *
 * @param started the configuration that the agent has loaded with the flags in `argv`
 * @param actions.reload resolves with the text of its error, or with undefined after a success
 */
export async function openReloadSocket(
  agent: Readonly<{ platform: Platform; argv: readonly string[] }>,
  logger: Logger,
  started: LoadedConfig,
  {
    reload,
    ping,
  }: Readonly<{ reload: () => Promise<string | undefined>; ping: () => Promise<unknown> }>,
): Promise<AsyncDisposable | undefined> {
  const { host, disk, network } = agent.platform;
  const path = host.env("ROLLCALL_RELOAD_SOCKET") ?? "";
  if (path === "") return undefined;

  const respond = async (stream: Duplex): Promise<void> => {
    const failure = await reload();
    const status = failure === undefined ? "200 OK" : "500 Internal Server Error";
    stream.end(Buffer.from(`HTTP/1.0 ${status}\r\n\r\n${failure ?? ""}`));
  };
  const sockets = new DisposableScope();
  const listen = async (at: string, accept: (stream: Duplex) => void): Promise<void> => {
    // An agent that was killed has left its socket file.
    await disk.remove(at);
    sockets.use(await network.listen({ path: at, access: OWNER_ONLY }, accept));
  };
  try {
    await listen(path, (stream) => stream.once("data", () => void respond(stream)));
    await listen(planSocketOf(path), (stream) => void answerPlan(stream, agent, started));
    await listen(pingSocketOf(path), (stream) => void answerPing(stream, agent.platform, ping));
  } catch (error) {
    logger.error("Failed to open the reload socket", { path, error: messageOf(error) });
  }
  return sockets;
}
