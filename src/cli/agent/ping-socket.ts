/**
 * The Unix socket on which an agent tells whether it reaches a server. It answers each connection
 * with one line, which is empty or has the error. Unlike the HTTP API, it needs no settings.
 */
import type { Duplex } from "node:stream";
import { messageOf } from "../../errors/index.ts";
import { deadlineSignal, waitAtMost, type Platform } from "../../platform/index.ts";
import { readLines } from "../base/read-lines.ts";

const PING_TIMEOUT_MS = 2000;
const ANSWER_TIMEOUT_MS = 10_000;

export const pingSocketOf = (reloadSocket: string): string => `${reloadSocket}-ping`;

export async function answerPing(
  stream: Duplex,
  { clock }: Platform,
  ping: () => Promise<unknown>,
): Promise<void> {
  let answer = "no server has answered";
  const pinging = ping().then(
    () => (answer = ""),
    (error: unknown) => (answer = messageOf(error)),
  );
  await waitAtMost(clock, PING_TIMEOUT_MS, pinging);
  stream.resume().end(`${answer}\n`);
}

/** Returns the agent's error. It is "" after a success, and for an agent without the socket. */
export async function askPing({ clock, network }: Platform, reloadSocket: string): Promise<string> {
  using deadline = deadlineSignal(clock, ANSWER_TIMEOUT_MS);
  const { signal } = deadline;
  const connecting = network.connect({ path: pingSocketOf(reloadSocket) }, { signal });
  const stream = await connecting.catch(() => undefined);
  if (stream === undefined) return "";

  signal.addEventListener("abort", () => stream.destroy());
  const line = await readLines(stream)
    .next()
    .catch(() => undefined);
  stream.destroy();
  return line?.value ?? "the agent isn't responding";
}
