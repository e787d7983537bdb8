/** The wrapper's own looks at the app's port. They never decide whether the app is healthy. */
import {
  deadlineSignal,
  hostPort,
  pause,
  type IpAddress,
  type Network,
} from "../platform/index.ts";
import { RunError, type RunOptions } from "./run-options.ts";

export const LOOPBACK = "127.0.0.1";
const CONNECT_TIMEOUT_MS = 1000;
const POLL_MS = 100;

/** Whether a connection to this IP address stays on this machine. */
export const isOwnIp = (network: Network, ip: string): boolean =>
  /^(127\.|0\.0\.0\.0$|::$)/.test(ip) || network.interfaces().some(({ address }) => address === ip);

async function isListening({ platform }: RunOptions, address: IpAddress): Promise<boolean> {
  using deadline = deadlineSignal(platform.clock, CONNECT_TIMEOUT_MS);
  const { signal } = deadline;
  const stream = await platform.network.connect(address, { signal }).catch(() => undefined);
  stream?.destroy();
  return stream !== undefined;
}

/** @throws {RunError} if something listens on the app's port, because the probe would test that */
export async function requireFreePort(options: RunOptions, waitMs = 0): Promise<void> {
  const { platform, service, localHost, signal } = options;
  if (localHost === undefined) return;

  const address = { host: localHost, port: service.Port };
  const endAt = platform.clock.now() + waitMs;
  while (await isListening(options, address)) {
    if (platform.clock.now() >= endAt || signal.aborted) {
      throw new RunError(
        `another process is listening on ${hostPort(address)}. Stop it, or choose another port`,
      );
    }
    await pause(platform.clock, POLL_MS, signal);
  }
}

/** Returns an explanation if the app listens, but not at the address that callers get. */
export async function explainAddress(
  options: RunOptions,
  host: string,
): Promise<string | undefined> {
  const { Port: port } = options.service;
  const listed = { host, port };
  // The app may begin to listen between two tests, so the local one comes first.
  if (!(await isListening(options, { host: LOOPBACK, port }))) return undefined;
  if (await isListening(options, listed)) return undefined;

  if (!isOwnIp(options.platform.network, host) && options.service.Address === "") {
    return `Callers connect to the agent's ${host}, which is not an address of the app's machine. Set -address, or use -no-register`;
  }
  const fact = `The app listens on localhost, but not on ${hostPort(listed)}, where callers connect`;
  return `${fact}. Make it listen on all interfaces, or set -address`;
}
