/** Runs `rollcall forward`, its instances and its callers on a simulated machine. */
import type { Duplex } from "node:stream";
import type { SimPlatform } from "../../platform/sim/index.ts";
import type { SignalName } from "../base/command.ts";
import { runCli } from "../run-cli.ts";
import { createTestHost } from "../testkit.ts";

// Before the simulated clock starts: loading takes real time.
await import("./forward.ts");

const NO_SIGNAL = new AbortController().signal;
export const LOCAL_PORT = 9191;

/** Starts the command, and gives it three seconds. */
export async function startForward(platform: SimPlatform, ...args: readonly string[]) {
  const handlers = new Map<SignalName, () => void>();
  const { host, output } = createTestHost(platform, {
    onSignal: (name, fire) => {
      handlers.set(name, fire);
      return { [Symbol.dispose]: () => void handlers.delete(name) };
    },
  });
  const exitCode = runCli(["forward", "-state-dir=/state", ...args], host);
  await platform.clock.run(3000);

  const terminate = (): void => handlers.get("SIGTERM")?.();
  return {
    output,
    exitCode,
    terminate,
    /** Returns the number of log lines with this text. */
    count: (text: string): number => output.stdout.split(text).length - 1,
    async [Symbol.asyncDispose](): Promise<void> {
      terminate();
      await platform.clock.until(exitCode);
    },
  };
}

/** Starts an app that answers each message with its name. */
export const startApp = ({ network }: SimPlatform, name: string, host: string, port: number) =>
  network.listen({ host, port }, (stream) => stream.on("data", () => stream.write(name)));

export const connect = ({ network, clock }: SimPlatform, port = LOCAL_PORT): Promise<Duplex> =>
  clock.until(network.connect({ host: "127.0.0.1", port }, { signal: NO_SIGNAL }));

/** Sends a message, and returns the answer, or "closed". */
export function askOn({ clock }: SimPlatform, stream: Duplex): Promise<string> {
  if (stream.closed) return Promise.resolve("closed");
  stream.write("hi");
  const answer = new Promise<string>((resolve) => {
    stream.once("data", (bytes: Buffer) => resolve(bytes.toString()));
    stream.once("close", () => resolve("closed"));
  });
  return clock.until(answer);
}

/** Sends a message on a new connection, and returns the answer, or "closed". */
export async function ask(platform: SimPlatform, port = LOCAL_PORT): Promise<string> {
  const stream = await connect(platform, port);
  const answer = await askOn(platform, stream);
  stream.destroy();
  return answer;
}

/** Returns the different answers to 20 connections, sorted. */
export async function askMany(platform: SimPlatform): Promise<readonly string[]> {
  const answers = new Set<string>();
  for (let i = 0; i < 20; i += 1) answers.add(await ask(platform));
  return [...answers].toSorted();
}
