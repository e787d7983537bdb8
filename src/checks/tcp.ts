/**
 * TCP check: passing if a connection, with `tcp_use_tls` also the TLS handshake, succeeds. Sends no
 * data.
 *
 * The default probe of `rollcall run` connects only until that succeeds, and then looks for the
 * listening socket. Servers such as MariaDB block an address that keeps connecting without a login.
 */
import { messageOf } from "../errors/index.ts";
import { connectPermitted, parseDialAddress } from "../http-client/index.ts";
import { LISTENING_OUTPUT, LISTENING_PROBE } from "../model/index.ts";
import type { IpAddress } from "../platform/index.ts";
import { startActiveCheck, timeoutMsOf, tlsOptionsOf } from "./active-check.ts";
import type { CheckContext, CheckResult, RunningCheck } from "./check-context.ts";

/** However many probes look for their sockets, they cause two reads of the table per second. */
const TABLE_AGE_MS = 500;

export function startTcp(context: CheckContext): RunningCheck {
  const { platform, logger, checkId, definition, permitted } = context;
  const target = definition.TCP;
  const timeoutOutput = `dial tcp ${target}: i/o timeout`;
  const isWrapperProbe = checkId.startsWith(`${definition.ServiceID}:run:`);
  const looksForSocket = isWrapperProbe && definition.Name === LISTENING_PROBE;
  const listening = {
    status: "passing",
    output: `${LISTENING_OUTPUT} ${target}: Success`,
  } as const;
  /** The address at which the agent has found the socket, after it had accepted a connection. */
  let socket: IpAddress | undefined;
  /** It is 0 until the app accepts a connection, because an older table may lack its socket. */
  let maxAgeMs = 0;

  async function findSocket({ host, port }: IpAddress): Promise<IpAddress | undefined> {
    for (const ip of await platform.network.resolve(host).catch(() => [])) {
      if (await platform.network.isListening({ host: ip, port }, maxAgeMs)) {
        return { host: ip, port };
      }
    }
    return undefined;
  }

  function failed(message: string): CheckResult {
    const type = definition.TCPUseTLS ? "TCP+TLS" : "TCP";
    logger.warn(`Check ${type} connection failed`, { check: checkId, error: message });
    return { status: "critical", output: message };
  }

  async function run(signal: AbortSignal): Promise<CheckResult> {
    const parsed = parseDialAddress(target);
    if (parsed.kind === "invalid") return failed(parsed.message);
    if (socket !== undefined && (await platform.network.isListening(socket, maxAgeMs))) {
      return listening;
    }

    socket = undefined;
    try {
      const tls = definition.TCPUseTLS ? { tls: tlsOptionsOf(context) } : {};
      const stream = await connectPermitted(
        platform.network,
        parsed.address,
        { signal, ...tls },
        permitted,
      );
      stream.on("error", () => {}); // Irrelevant once connected.
      stream.destroy();
    } catch (error) {
      maxAgeMs = 0;
      return failed(signal.aborted ? timeoutOutput : messageOf(error));
    }

    if (looksForSocket) socket = await findSocket(parsed.address);
    maxAgeMs = TABLE_AGE_MS;
    if (socket !== undefined) return listening;
    return { status: "passing", output: `TCP connect ${target}: Success` };
  }

  const timeoutMs = timeoutMsOf(definition);
  return startActiveCheck(context, { run, timeoutMs, timeoutOutput });
}
