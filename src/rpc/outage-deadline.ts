/**
 * Ends calls before their callers give up, such as DNS resolvers, if no server responds at all.
 * While any server responds to a ping, a call waits as all others do: it can still succeed after an
 * election, or on another server.
 */
import { RollcallError } from "../errors/index.ts";
import { afterRunningFor, waitAtMost, type Clock } from "../platform/index.ts";
import type { Delegate } from "./methods/table.ts";

const PING_AFTER_MS = 700;
/**
 * The time in which only the current server gets a ping. The other servers get theirs afterwards,
 * so that a slow server does not cause new connections from all clients.
 */
const CURRENT_SERVER_MS = 300;
/**
 * The default time after which a call fails if no server responds. It is longer than the agent
 * cache waits before it uses a saved result.
 */
const DEADLINE_MS = 1900;
/**
 * The largest number of calls that continue in the background after their deadline. Beyond it,
 * callers wait, so that their own limits apply.
 */
const ABANDONED_MAX = 4096;

/**
 * Wraps a delegate so that a call fails at the deadline if no server responds to a ping.
 *
 * @param pings returns a function for each known server, first that of the current one
 */
export function withOutageDeadline(
  delegate: Delegate,
  clock: Clock,
  pings: () => readonly (() => Promise<void>)[],
  deadlineMs = DEADLINE_MS,
): Delegate {
  let pingedAt = -Infinity;
  let respondedAt = -Infinity;
  let abandonedCount = 0;
  const record = (): void => void (respondedAt = clock.now());
  const send = (ping: () => Promise<void>): Promise<void> => ping().then(record, () => {});
  const pingServers = async (): Promise<void> => {
    const startedAt = (pingedAt = clock.now());
    const [current, ...others] = pings();
    if (current !== undefined) await waitAtMost(clock, CURRENT_SERVER_MS, send(current));
    if (respondedAt < startedAt) await Promise.all(others.map(send));
  };
  return {
    call: (method, args, options) =>
      new Promise((resolve, reject) => {
        const startedAt = clock.now();
        const ended = delegate.call(method, args, options).then(resolve, reject);
        const expire = (): void => {
          if (respondedAt >= startedAt || abandonedCount >= ABANDONED_MAX) return;
          abandonedCount += 1;
          void ended.then(() => (abandonedCount -= 1));
          reject(new RollcallError("net/dial", `No server has responded within ${deadlineMs} ms`));
        };
        let timer = clock.after(PING_AFTER_MS, () => {
          if (pingedAt < startedAt) void pingServers();
          timer = afterRunningFor(clock, deadlineMs - PING_AFTER_MS, expire);
        });
        void ended.then(() => timer[Symbol.dispose]());
      }),
  };
}
