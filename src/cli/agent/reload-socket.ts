/**
 * The Unix socket through which the systemd unit reloads its agent. A signal cannot return an
 * error, and the HTTP API can need a token and a certificate, which the unit does not have.
 *
 * The socket answers each request as the API answers `PUT /v1/agent/reload`, so `rollcall reload`
 * is its client. Only the agent's user and root can connect, and both may also send SIGHUP.
 */
import type { Duplex } from "node:stream";
import { messageOf } from "../../errors/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";

const OWNER_ONLY = { user: "", group: "", mode: "600" };

/**
 * Listens at the path in `ROLLCALL_RELOAD_SOCKET`, if that variable is set. A failure is only
 * logged, because the agent works without the socket.
 *
 * @param reload resolves with the text of its error, or with undefined after a success
 */
export async function openReloadSocket(
  { host, disk, network }: Platform,
  logger: Logger,
  reload: () => Promise<string | undefined>,
): Promise<AsyncDisposable | undefined> {
  const path = host.env("ROLLCALL_RELOAD_SOCKET") ?? "";
  if (path === "") return undefined;

  const respond = async (stream: Duplex): Promise<void> => {
    const failure = await reload();
    const status = failure === undefined ? "200 OK" : "500 Internal Server Error";
    stream.end(Buffer.from(`HTTP/1.0 ${status}\r\n\r\n${failure ?? ""}`));
  };
  try {
    // An agent that was killed has left its socket file.
    await disk.remove(path);
    return await network.listen({ path, access: OWNER_ONLY }, (stream) => {
      stream.once("data", () => void respond(stream));
    });
  } catch (error) {
    logger.error("Failed to open the reload socket", { path, error: messageOf(error) });
    return undefined;
  }
}
