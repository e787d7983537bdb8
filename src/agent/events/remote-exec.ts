/**
 * Runs the jobs of `consul exec` on this node; `model/remote-exec.ts` describes the protocol.
 * Created only if `disable_remote_exec` is false.
 *
 * Anyone who can write keys and fire events can start jobs.
 */
import { messageOf } from "../../errors/index.ts";
import { MILLISECOND } from "../../encoding/go/index.ts";
import {
  createUuid,
  jsonDecoder,
  RemoteExecEvent,
  RemoteExecJob,
  remoteExecKey,
  ZERO_KV_ENTRY,
  type UserEvent,
} from "../../model/index.ts";
import {
  SerialQueue,
  shellCommand,
  temporaryScript,
  withJoinedOutput,
  type Clock,
  type CommandLine,
  type Logger,
  type Platform,
} from "../../platform/index.ts";
import { DEFAULT_QUERY, type Delegate } from "../../rpc/index.ts";

/** Size of the parts in which the output is written, as in Consul. */
const CHUNK_BYTES = 4096;
/** Maximum time until output is written, as in Consul. */
const FLUSH_MS = 500;
const HEARTBEAT_MIN_MS = 100;
const HEARTBEAT_MAX_MS = 30_000;

/** Consul's exit code for a command that did not start, or whose output is incomplete. */
const FAILED = 255;
/** Go's exit code for a command that was ended by a signal. */
const KILLED = -1;

const decodeEvent = jsonDecoder(RemoteExecEvent, { unknown: "ignore" });
const decodeJob = jsonDecoder(RemoteExecJob, { unknown: "ignore" });
const NOTHING = new Uint8Array(0);

export interface RemoteExecOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly nodeName: string;
  readonly datacenter: string;
  readonly delegate: Delegate;
}

/**
 * Writes a key of this node.
 *
 * @returns false if that failed, which has been logged
 */
type Write = (path: string, value: Uint8Array) => Promise<boolean>;

export class RemoteExec implements AsyncDisposable {
  readonly #options: RemoteExecOptions;
  readonly #running = new Set<Promise<void>>();
  readonly #closed = new AbortController();

  constructor(options: RemoteExecOptions) {
    this.#options = options;
  }

  /** Starts the job of an event. Failures are logged. */
  start({ ID: id, Payload }: UserEvent): void {
    const { logger } = this.#options;
    logger.debug("received remote exec event", { id });
    const running = this.#run(Payload ?? NOTHING).finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Kills all running commands, and waits for their jobs to end. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed.abort();
    await Promise.all(this.#running);
  }

  async #run(payload: Uint8Array): Promise<void> {
    const event = await this.#try("failed to decode remote exec event", () =>
      decodeEvent(Buffer.from(payload).toString()),
    );
    if (event === undefined) return;
    const job = await this.#try("failed to get remote exec job", () => this.#accept(event));
    if (job === undefined) return;
    const write: Write = (path, value) => this.#write(event, path, value);
    if (!(await write("ack", NOTHING))) return;
    const exitCode = await this.#try("failed to start remote exec", () =>
      this.#execute(job, write),
    );
    await write("exit", Buffer.from(String(exitCode ?? FAILED)));
  }

  /** Returns the job, or undefined if there is nothing to run. */
  async #accept(event: RemoteExecEvent): Promise<RemoteExecJob | undefined> {
    const { logger, nodeName } = this.#options;
    const key = remoteExecKey(event, "job");
    // All agents read the job at the same time. Only those whose server does not have it yet ask
    // the leader.
    const value = (await this.#read(key, "stale")) ?? (await this.#read(key, "default"));
    if (value === undefined) {
      logger.debug("remote exec aborted, job spec missing");
      return undefined;
    }
    // Members resend recent events to an agent that has restarted, for example because of this very
    // job.
    if ((await this.#read(remoteExecKey(event, nodeName, "ack"), "default")) !== undefined) {
      logger.debug("remote exec aborted, this node has already run the job");
      return undefined;
    }
    return decodeJob(Buffer.from(value).toString());
  }

  /**
   * Runs the command or the script of a job.
   *
   * @returns the exit code
   */
  async #execute(job: RemoteExecJob, write: Write): Promise<number> {
    const { Args, Command, Script } = job;
    if (Script === null || Script.length === 0 || (Args ?? []).length > 0) {
      return this.#runProgram(this.#commandOf(Args ?? [], Command), job, write);
    }
    const { disk, host, random } = this.#options.platform;
    const { path, line } = temporaryScript(host, `rexec-${createUuid(random.bytes(16))}`);
    await disk.replace(path, Script, { mode: 0o750 });
    try {
      return await this.#runProgram(this.#commandOf([], line), job, write);
    } finally {
      await disk.remove(path);
    }
  }

  #commandOf([program, ...rest]: readonly string[], line: string): CommandLine {
    if (program !== undefined) return { argv: [program, ...rest] };
    const { host } = this.#options.platform;
    return withJoinedOutput(host, shellCommand(host, line));
  }

  async #runProgram(command: CommandLine, { Wait }: RemoteExecJob, write: Write): Promise<number> {
    const { platform, logger } = this.#options;
    const { clock, processes } = platform;
    const output = new OutputWriter({
      clock,
      heartbeatMs: Math.min(Math.max(Wait / MILLISECOND, HEARTBEAT_MIN_MS), HEARTBEAT_MAX_MS),
      write,
    });
    const details = { command: command.argv.at(-1) };
    logger.info("remote exec", details);
    const result = await processes.run({
      ...command,
      outputMaxBytes: 0,
      onOutput: (bytes) => output.push(bytes),
      signal: this.#closed.signal,
    });
    await output.end();
    if (result.kind === "unstartable") throw new Error(result.message);
    if (result.kind === "killed") logger.warn("remote exec killed", details);
    if (output.hasFailed) return FAILED;
    return result.kind === "exit" ? result.code : KILLED;
  }

  async #read(Key: string, Consistency: "stale" | "default"): Promise<Uint8Array | undefined> {
    const { delegate, datacenter: Datacenter } = this.#options;
    const args = { ...DEFAULT_QUERY, Datacenter, Key, Consistency };
    const { value } = await delegate.call("KVS.Get", args, { signal: this.#closed.signal });
    const [entry] = value.Entries;
    return entry === undefined ? undefined : (entry.Value ?? NOTHING);
  }

  async #write(event: RemoteExecEvent, path: string, Value: Uint8Array): Promise<boolean> {
    const { delegate, datacenter: Datacenter, nodeName } = this.#options;
    const Key = remoteExecKey(event, nodeName, path);
    const DirEnt = { ...ZERO_KV_ENTRY, Key, Value, Session: event.Session };
    const isWritten = await this.#try(`failed to write ${path} of remote exec job`, async () => {
      const args = { Datacenter, Op: "lock", DirEnt } as const;
      if (await delegate.call("KVS.Apply", args, { signal: this.#closed.signal })) return true;
      throw new Error("write failed");
    });
    return isWritten === true;
  }

  /**
   * Runs `work` and returns its result. After an error, it logs the error and returns undefined.
   */
  async #try<T>(message: string, work: () => T | Promise<T>): Promise<T | undefined> {
    try {
      return await work();
    } catch (error) {
      if (!this.#closed.signal.aborted) {
        this.#options.logger.error(message, { error: messageOf(error) });
      }
      return undefined;
    }
  }
}

interface OutputWriterOptions {
  readonly clock: Clock;
  readonly heartbeatMs: number;
  /**
   * Writes a part of the output to the KV store. After the first failed write, further output is
   * discarded.
   */
  readonly write: Write;
}

/**
 * Writes the output of a command in numbered chunks, one at a time, and heartbeats while there is
 * none.
 */
class OutputWriter {
  readonly #options: OutputWriterOptions;
  #state: "open" | "failed" | "ended" = "open";
  #pending: Uint8Array = NOTHING;
  #chunkCount = 0;
  #timer: Disposable;
  readonly #steps = new SerialQueue();

  constructor(options: OutputWriterOptions) {
    this.#options = options;
    this.#timer = this.#startTimer();
  }

  get hasFailed(): boolean {
    return this.#state === "failed";
  }

  /** Adds output of the program. Resolves when less than a chunk is left to write. */
  push(bytes: Uint8Array): Promise<void> {
    return this.#enqueue(async () => {
      // Only the first output of a chunk and a full chunk restart the timer. Otherwise a program
      // that constantly prints a little would delay its earlier output.
      const isFirst = this.#pending.length === 0 && bytes.length > 0;
      this.#pending = Buffer.concat([this.#pending, bytes]);
      const isFull = this.#pending.length >= CHUNK_BYTES;
      while (this.#pending.length >= CHUNK_BYTES) await this.#writeChunk();
      if (isFirst || isFull) this.#restartTimer();
    });
  }

  /** Writes the rest, and ends the heartbeats. */
  end(): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#pending.length > 0) await this.#writeChunk();
      this.#timer[Symbol.dispose]();
      if (this.#state === "open") this.#state = "ended";
    });
  }

  #enqueue(step: () => Promise<void>): Promise<void> {
    return this.#steps.run(() => (this.#state === "open" ? step() : undefined));
  }

  async #writeChunk(): Promise<void> {
    const chunk = this.#pending.subarray(0, CHUNK_BYTES);
    this.#pending = this.#pending.subarray(CHUNK_BYTES);
    const number = this.#chunkCount.toString(16).padStart(5, "0");
    this.#chunkCount += 1;
    if (await this.#options.write(`out/${number}`, chunk)) return;
    this.#state = "failed";
    this.#pending = NOTHING;
  }

  #restartTimer(): void {
    this.#timer[Symbol.dispose]();
    if (this.#state === "open") this.#timer = this.#startTimer();
  }
  #startTimer(): Disposable {
    const { clock, heartbeatMs } = this.#options;
    const delayMs = this.#pending.length > 0 ? FLUSH_MS : heartbeatMs;
    return clock.after(delayMs, () => {
      void this.#enqueue(async () => {
        await this.#writeChunk();
        this.#restartTimer();
      });
    });
  }
}
