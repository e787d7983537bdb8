/**
 * Keeps two workers on one machine from sharing an ID, as a port does for other apps. They would
 * appear as one instance, and so hide each other's failures and restart together.
 */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import {
  deadlineSignal,
  pause,
  temporaryPath,
  type Host,
  type Platform,
} from "../../platform/index.ts";
import { Failure, type CommandContext } from "../base/command.ts";

const HASH_CHARS = 24;
const CONNECT_TIMEOUT_MS = 1000;
const POLL_MS = 250;
/** What a wrapper's stop can take in addition to that of its app. */
const STOP_MARGIN_MS = 10_000;

interface Reservation {
  readonly id: string;
  /** How long a previous worker's app may take to stop. */
  readonly stopTimeoutMs: number;
  readonly log: (line: string) => void;
}

/**
 * Reserves an ID by listening on a local socket, which the kernel closes when the process ends. It
 * waits as long as a stop can take, because a restart may begin before the old worker has ended.
 *
 * @returns undefined if the machine doesn't allow such a socket
 * @throws {Failure} if another wrapper with the same agent has the ID
 */
export async function reserveWorkerId(
  { flags, platform }: CommandContext,
  { id, stopTimeoutMs, log }: Reservation,
): Promise<AsyncDisposable | undefined> {
  const { host, clock, network, disk } = platform;
  const agent = flags.text("http-addr") || (host.env("CONSUL_HTTP_ADDR") ?? "");
  const hash = bytesToHex(sha256(utf8ToBytes(`${id} ${agent}`))).slice(0, HASH_CHARS);
  const path = socketPathOf(`rollcall-run-${hash}`, host);
  const listen = () => network.listen({ path }, (stream) => stream.destroy()).catch(() => {});

  const problem = `another worker on this machine has the ID ${id}`;
  const advice = "Give each worker its own -id";
  const endAtMs = clock.now() + stopTimeoutMs + STOP_MARGIN_MS;
  for (let count = 0; ; count += 1) {
    const reservation = await listen();
    if (reservation) return reservation;

    if (!(await isListening(platform, path))) {
      // A socket that is a file remains after its process was killed.
      if (path.startsWith("/")) await disk.remove(path).catch(() => {});
      const second = await listen();
      if (second || !(await isListening(platform, path))) return second ?? undefined;
    }

    if (clock.now() >= endAtMs) throw new Failure(`Error: ${problem}. ${advice}`);
    if (count === 0) log(`Warning: ${problem}, so this one waits for it to stop. ${advice}`);
    await pause(clock, POLL_MS, new AbortController().signal);
  }
}

/** Linux's abstract sockets and Windows' named pipes need no disk, and all users share them. */
function socketPathOf(name: string, host: Host): string {
  if (host.os === "linux") return `\0${name}`;
  return host.os === "windows" ? `\\\\.\\pipe\\${name}` : temporaryPath(host, `${name}.sock`);
}

async function isListening({ clock, network }: Platform, path: string): Promise<boolean> {
  using deadline = deadlineSignal(clock, CONNECT_TIMEOUT_MS);
  const { signal } = deadline;
  const stream = await network.connect({ path }, { signal }).catch(() => undefined);
  stream?.destroy();
  return stream !== undefined;
}
