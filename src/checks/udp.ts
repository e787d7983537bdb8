/**
 * UDP check: sends an empty datagram. A response is passing, and so is none until the timeout,
 * because few services respond to unknown data. Critical if the address cannot be resolved or the
 * port is closed.
 */
import { messageOf } from "../errors/index.ts";
import { parseDialAddress } from "../http-client/index.ts";
import { startActiveCheck, timeoutMsOf } from "./active-check.ts";
import type { CheckContext, CheckResult, RunningCheck } from "./check-context.ts";

const EMPTY = new Uint8Array(0);

export function startUdp(context: CheckContext): RunningCheck {
  const { platform, logger, checkId, definition } = context;
  const target = definition.UDP;
  const passing: CheckResult = { status: "passing", output: `UDP connect ${target}: Success` };

  function failed(message: string): CheckResult {
    logger.warn("Check socket connection failed", { check: checkId, error: message });
    return { status: "critical", output: message };
  }

  async function run(signal: AbortSignal): Promise<CheckResult> {
    const parsed = parseDialAddress(target, "udp");
    if (parsed.kind === "invalid") return failed(parsed.message);
    try {
      await platform.network.exchangeDatagram(parsed.address, EMPTY, { signal });
    } catch (error) {
      if (!signal.aborted) return failed(messageOf(error));
    }
    return passing;
  }

  return startActiveCheck(context, {
    run,
    timeoutMs: timeoutMsOf(definition),
    timeoutOutput: `dial udp ${target}: i/o timeout`,
  });
}
