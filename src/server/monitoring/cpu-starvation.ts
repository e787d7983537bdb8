/**
 * Notices that a server has work all the time, but gets almost no processor time, as on an
 * overloaded host.
 */
import { everyAligned, type Clock, type Host, type Logger } from "../../platform/index.ts";

const INTERVAL_MS = 5000;
/**
 * The number of consecutive intervals after which the server counts as starved. One interval is not
 * enough, because a pause of the process, as by SIGSTOP, looks the same.
 */
const INTERVALS_MIN = 2;
const BUSY_RATIO_MIN = 0.9;
/**
 * The share of one core below which a busy server counts as starved. A server that is only
 * overloaded by requests gets much more, so callers cannot cause this.
 */
const CPU_RATIO_MAX = 0.05;

interface StarvationOptions {
  readonly clock: Clock;
  readonly host: Pick<Host, "loopBusyMs" | "cpuMs">;
  readonly logger: Logger;
  readonly onChange: (isStarved: boolean) => void;
}

/** Runs until it is disposed. */
export function monitorCpuStarvation({
  clock,
  host,
  logger,
  onChange,
}: StarvationOptions): Disposable {
  const measure = () => ({ at: clock.now(), busyMs: host.loopBusyMs(), cpuMs: host.cpuMs() });
  let last = measure();
  let starvedCount = 0;
  return everyAligned(clock, INTERVAL_MS, () => {
    const now = measure();
    const busyRatio = (now.busyMs - last.busyMs) / (now.at - last.at);
    const cpuRatio = (now.cpuMs - last.cpuMs) / (now.at - last.at);
    last = now;
    const wasStarved = starvedCount >= INTERVALS_MIN;
    starvedCount = busyRatio >= BUSY_RATIO_MIN && cpuRatio < CPU_RATIO_MAX ? starvedCount + 1 : 0;
    const isStarved = starvedCount >= INTERVALS_MIN;
    if (isStarved === wasStarved) return;
    const fields = { percent_of_core: Math.round(100 * cpuRatio) };
    if (isStarved) {
      logger.error(
        "This server is not getting enough CPU time. Raise its limit or move it",
        fields,
      );
    } else logger.info("This server is getting enough CPU time again", fields);
    onChange(isStarved);
  });
}
