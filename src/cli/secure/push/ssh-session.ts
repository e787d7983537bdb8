/** One connection to a machine through the system's `ssh`. It holds that machine's lock. */
import { Duplex, PassThrough } from "node:stream";
import { TOOL_LIMITS } from "../../../limits/index.ts";
import { deadlineSignal, waitAtMost, type Platform } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";
import { ConnectionEnded, MachineConnection } from "../machine/machine-connection.ts";
import { MARKER, REMOTE_COMMAND } from "../machine/remote-command.ts";
import type { MachineFacts, ReplyOf, RequestName, RequestOf } from "../machine/requests.ts";

/**
 * A machine that may be compromised gets no forwarded agent or port. `ssh` refuses a command if the
 * user's configuration has one too.
 */
export const SSH = [
  "ssh",
  "-T",
  "-a",
  "-x",
  "-oClearAllForwardings=yes",
  "-oRemoteCommand=none",
] as const;
/** Several connections start at once, so none may prompt. */
const UNATTENDED = [
  "-oBatchMode=yes",
  "-oConnectTimeout=15",
  "-oServerAliveInterval=10",
  "-oServerAliveCountMax=3",
];
const OUTPUT_MAX_BYTES = 4096;
/** When `sudo` refuses, it quotes the whole remote command. */
const LINE_MAX_LENGTH = 200;
/** The limit for all replies of a machine, so that endless output can't exhaust the memory. */
const RECEIVED_MAX_BYTES = TOOL_LIMITS.push_output_size.value;
const CLOSE_TIMEOUT_MS = 5000;
const READ_TIMEOUT_MS = 2 * 60_000;
/** The limit for an upload or a change. The unit gives an agent ten minutes to start. */
const CHANGE_TIMEOUT_MS = 15 * 60_000;
const READS: ReadonlySet<RequestName> = new Set(["read", "plan", "pingServers", "readLog"]);

/** What to do about each usual complaint of `ssh` or `sudo`. The first match applies. */
const ADVICE: readonly (readonly [RegExp, (destination: string) => string])[] = [
  [/IDENTIFICATION HAS CHANGED/, () => "If you replaced the machine, update known_hosts."],
  [/Host key verification failed/, (to) => `Run "ssh ${to}" once to check its host key.`],
  [/Permission denied \(/, () => "The login needs a key. If yours has a passphrase, run ssh-add."],
  [
    /\bsudo\b|is not allowed to execute/,
    () => "Log in as root, or as a user who can run sudo without a password.",
  ],
];

/** The connection has failed or ended. A request that was under way may have taken effect. */
export class Unreachable extends Failure {
  /** Whether `ssh` would connect if a person confirmed the machine's host key. */
  readonly isHostUnknown: boolean;

  /** @param output of `ssh`, or another explanation */
  constructor(output: string) {
    super(output);
    this.isHostUnknown = /Host key verification failed/.test(output) && !/CHANGED/.test(output);
  }
}

export class SshSession implements AsyncDisposable {
  readonly #platform: Platform;
  readonly #destination: string;
  readonly #connection: MachineConnection;
  readonly #kill = new AbortController();
  /** Resolves when `ssh` has ended, with what it has printed besides the replies. */
  readonly #ended: Promise<string>;
  #facts: Promise<MachineFacts> | undefined;
  #serving: Promise<void> | undefined;

  constructor(platform: Platform, destination: string) {
    this.#platform = platform;
    this.#destination = destination;
    const stdin = new PassThrough();
    const stream = new Duplex({
      read: () => {},
      write: (chunk: Uint8Array, _, done) => void stdin.write(chunk, () => done()),
      final: (done) => void stdin.end(() => done()),
    });
    stdin.on("error", () => {});
    this.#connection = new MachineConnection(stream, platform.clock);

    let receivedBytes = 0;
    const running = platform.processes.run({
      argv: [...SSH, ...UNATTENDED, "--", destination, REMOTE_COMMAND],
      stdin,
      outputMaxBytes: OUTPUT_MAX_BYTES,
      onOutput: async (bytes) => {
        receivedBytes += bytes.byteLength;
        if (receivedBytes > RECEIVED_MAX_BYTES) this.#kill.abort();
        else if (!this.#kill.signal.aborted) stream.push(bytes);
      },
      signal: this.#kill.signal,
    });
    this.#ended = running.then((result) => {
      stream.push(null);
      if (result.kind === "unstartable") return result.message;
      if (receivedBytes > RECEIVED_MAX_BYTES) return "The machine has printed too much.";
      if (result.kind === "killed") return "The machine did not respond in time.";
      const lines = Buffer.from(result.output).toString("utf8").split(/\r?\n/);
      return lines
        .slice(result.outputTotalBytes > OUTPUT_MAX_BYTES ? 1 : 0)
        .filter((line) => line.trim() !== "" && !line.includes(MARKER))
        .map((line) => line.slice(0, LINE_MAX_LENGTH))
        .join("\n");
    });
  }

  /** Resolves when the machine is locked. */
  readFacts(): Promise<MachineFacts> {
    return (this.#facts ??= this.#within(READ_TIMEOUT_MS, this.#connection.readFacts()));
  }

  /** Starts the program that answers `call`, unless it runs. See `MachineConnection.serve`. */
  serve(executable?: Uint8Array): Promise<void> {
    const timeoutMs = executable === undefined ? READ_TIMEOUT_MS : CHANGE_TIMEOUT_MS;
    return (this.#serving ??= this.#within(timeoutMs, this.#connection.serve(executable)));
  }

  /** @throws {Failure} with the machine's message, or `Unreachable` */
  call<Name extends RequestName>(name: Name, request: RequestOf<Name>): Promise<ReplyOf<Name>> {
    const timeoutMs = READS.has(name) ? READ_TIMEOUT_MS : CHANGE_TIMEOUT_MS;
    return this.#within(timeoutMs, this.#connection.call(name, request));
  }

  sendPackage(bytes: Uint8Array): Promise<string> {
    return this.#within(CHANGE_TIMEOUT_MS, this.#connection.sendPackage(bytes));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#connection[Symbol.dispose]();
    await waitAtMost(this.#platform.clock, CLOSE_TIMEOUT_MS, this.#ended);
    this.#kill.abort();
  }

  async #within<T>(timeoutMs: number, work: Promise<T>): Promise<T> {
    using deadline = deadlineSignal(this.#platform.clock, timeoutMs);
    deadline.signal.addEventListener("abort", () => this.#kill.abort());
    try {
      return await work;
    } catch (error) {
      if (error instanceof SyntaxError) throw new Unreachable("The machine's reply is damaged.");
      if (!(error instanceof ConnectionEnded)) throw error;
      const output = (await this.#ended) || error.message;
      const advice = ADVICE.find(([pattern]) => pattern.test(output))?.[1](this.#destination);
      throw new Unreachable(advice === undefined ? output : `${output}\n${advice}`);
    }
  }
}
