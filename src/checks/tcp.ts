/**
 * TCP check: passing if a connection, with `tcp_use_tls` also the TLS handshake, succeeds. Sends no
 * data.
 */
import { messageOf } from "../errors/index.ts";
import { connectPermitted, parseDialAddress } from "../http-client/index.ts";
import { startActiveCheck, timeoutMsOf, tlsOptionsOf } from "./active-check.ts";
import type { CheckContext, CheckResult, RunningCheck } from "./check-context.ts";

export function startTcp(context: CheckContext): RunningCheck {
  const { platform, logger, checkId, definition, permitted } = context;
  const target = definition.TCP;
  const timeoutOutput = `dial tcp ${target}: i/o timeout`;

  function failed(message: string): CheckResult {
    const type = definition.TCPUseTLS ? "TCP+TLS" : "TCP";
    logger.warn(`Check ${type} connection failed`, { check: checkId, error: message });
    return { status: "critical", output: message };
  }

  async function run(signal: AbortSignal): Promise<CheckResult> {
    const parsed = parseDialAddress(target);
    if (parsed.kind === "invalid") return failed(parsed.message);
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
      return failed(signal.aborted ? timeoutOutput : messageOf(error));
    }
    return { status: "passing", output: `TCP connect ${target}: Success` };
  }

  const timeoutMs = timeoutMsOf(definition);
  return startActiveCheck(context, { run, timeoutMs, timeoutOutput });
}
