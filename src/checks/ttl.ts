/**
 * TTL check: the application reports the status through the API, and must do so again within the
 * TTL. Otherwise the check becomes critical until the next report. Its start period, if it is
 * longer than the TTL, delays the first expiry.
 */
import { MILLISECOND } from "../encoding/go/index.ts";
import type { CheckContext, CheckResult, RunningCheck } from "./check-context.ts";
import { capturedHead } from "./output.ts";

/**
 * The shortest delay of a timer that counts as a pause of the process. A busy event loop delays
 * timers by less than this.
 */
const PAUSE_MIN_MS = 100;

export function startTtl(context: CheckContext): RunningCheck {
  const { logger, checkId, outputMaxBytes, report, ttlLeftMs } = context;
  const { clock } = context.platform;
  const ttlMs = context.definition.TTL / MILLISECOND;
  let lastOutput = "";
  let isStopped = false;
  const startPeriodMs = context.definition.StartPeriod / MILLISECOND;
  // A restored status must not outlast its TTL, so it gets no start period.
  const firstMs =
    ttlLeftMs === undefined ? Math.max(ttlMs, startPeriodMs) : Math.min(ttlMs, ttlLeftMs);
  let timer = expireAfter(firstMs);

  /**
   * Starts the timer that makes the check critical. If it fires late, the agent was paused, and
   * could not receive a report. The application then gets that time once more, at most one TTL.
   * `afterRunningFor` is not used, because its steps would wake an agent with many TTL checks all
   * the time.
   */
  function expireAfter(durationMs: number): Disposable {
    const dueAt = clock.now() + durationMs;
    return clock.after(durationMs, () => {
      const lateMs = clock.now() - dueAt;
      if (lateMs < PAUSE_MIN_MS) expire();
      else timer = clock.after(Math.min(lateMs, ttlMs), expire);
    });
  }

  function expire(): void {
    logger.warn("Check missed TTL, is now critical", { check: checkId });
    report({ status: "critical", output: expiredOutput(lastOutput) });
    context.onTtlExpiry?.();
  }

  function setTtl({ status, output }: CheckResult): void {
    if (isStopped) return;
    logger.debug("Check status updated", { check: checkId, status });
    lastOutput = capturedHead(output, outputMaxBytes);
    timer[Symbol.dispose]();
    timer = expireAfter(ttlMs);
    report({ status, output: lastOutput });
  }

  return {
    setTtl,
    [Symbol.dispose]() {
      isStopped = true;
      timer[Symbol.dispose]();
    },
  };
}

function expiredOutput(lastOutput: string): string {
  return lastOutput === ""
    ? "TTL expired"
    : `TTL expired (last output before timeout follows): ${lastOutput}`;
}
