/**
 * Keeps two workers on one machine from sharing an ID, as a port does for other apps. They would
 * appear as one instance, and so hide each other's failures and restart together.
 */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";
import { deadlineSignal, temporaryPath, type Host, type Platform } from "../../platform/index.ts";
import { Failure, type CommandContext } from "../base/command.ts";

const HASH_CHARS = 24;
const CONNECT_TIMEOUT_MS = 1000;

/**
 * Reserves an ID by listening on a local socket, which the kernel closes when the process ends.
 *
 * @returns undefined if the machine doesn't allow such a socket
 * @throws {Failure} if another wrapper with the same agent has the ID
 */
export async function reserveWorkerId(
  { flags, platform }: CommandContext,
  id: string,
): Promise<AsyncDisposable | undefined> {
  const { host, network, disk } = platform;
  const agent = flags.text("http-addr") || (host.env("CONSUL_HTTP_ADDR") ?? "");
  const hash = bytesToHex(sha256(utf8ToBytes(`${id} ${agent}`))).slice(0, HASH_CHARS);
  const path = socketPathOf(`rollcall-run-${hash}`, host);
  const listen = () => network.listen({ path }, (stream) => stream.destroy()).catch(() => {});

  const reservation = await listen();
  if (reservation) return reservation;
  if (await isListening(platform, path)) {
    throw new Failure(
      `Error: another worker on this machine has the ID ${id}. Give each worker its own -id`,
    );
  }

  // A socket that is a file remains after its process was killed.
  if (path.startsWith("/")) await disk.remove(path).catch(() => {});
  return (await listen()) ?? undefined;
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
