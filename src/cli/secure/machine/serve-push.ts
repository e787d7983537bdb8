/** Answers the requests of `push` on standard input, one at a time. */
import { messageOf } from "../../../errors/index.ts";
import { TOOL_LIMITS } from "../../../limits/index.ts";
import type { Platform } from "../../../platform/index.ts";
import { LocalMachine } from "./local-machine.ts";
import { readLines } from "../../base/read-lines.ts";
import { MARKER } from "./remote-command.ts";
import type { MachineRequests, ReplyLine, RequestName } from "./requests.ts";

/** The time without a request or a heartbeat after which the lock is given up. */
const SILENCE_MAX_MS = 1000 * TOOL_LIMITS.push_silence.value;

/** Resolves at the end of the input, or after a long silence. A request is never cut short. */
export async function servePush(
  platform: Platform,
  input: AsyncIterable<Uint8Array>,
  print: (text: string) => void,
): Promise<void> {
  const format = platform.host.env("ROLLCALL_PACKAGE_FORMAT");
  const packageFormat = format === "deb" || format === "rpm" ? format : undefined;
  const machine = new LocalMachine(platform, packageFormat);
  const lines = readLines(input);
  const readLine = async (): Promise<string | void> => {
    let expire: () => void = () => {};
    const silence = new Promise<void>((resolve) => (expire = resolve));
    using _timer = platform.clock.after(SILENCE_MAX_MS, expire);
    return await Promise.race([lines.next().then(({ value }) => value), silence]);
  };

  print(`${MARKER} ready\n`);
  for (let line = await readLine(); typeof line === "string"; line = await readLine()) {
    if (line !== "") print(`${MARKER} ${JSON.stringify(await answer(machine, line))}\n`);
  }
}

async function answer(machine: MachineRequests, line: string): Promise<ReplyLine> {
  let call: Readonly<{ name: RequestName; request: never }>;
  try {
    call = JSON.parse(line) as typeof call;
  } catch {
    // The parser's message could quote a secret.
    return { error: "The machine received a damaged request." };
  }
  try {
    return { reply: await machine[call.name](call.request) };
  } catch (error) {
    return { error: messageOf(error) };
  }
}
