/** The operator's end of a connection to a machine that runs `REMOTE_COMMAND`. */
import { createHash } from "node:crypto";
import type { Duplex } from "node:stream";
import type { Clock } from "../../../platform/index.ts";
import { Failure } from "../../base/command.ts";
import { readLines } from "../../base/read-lines.ts";
import { MARKER, REFUSALS } from "./remote-command.ts";
import { isReplyLine } from "./reply-shapes.ts";
import type { MachineFacts, ReplyLine, ReplyOf, RequestName, RequestOf } from "./requests.ts";

/** A machine ends a silent connection, so that a laptop that lost its network frees the lock. */
const HEARTBEAT_MS = 15_000;
const PACKAGE_PART_BYTES = 4 * 1024 * 1024;
const ARCHITECTURES: Readonly<Record<string, string>> = { x86_64: "x64", aarch64: "arm64" };

/** The connection has ended without a reply. The standard error of `ssh` has the reason. */
export class ConnectionEnded extends Failure {
  constructor() {
    super("The connection to the machine has ended.");
  }
}

export const sha256Of = (content: Uint8Array | string): string =>
  createHash("sha256").update(content).digest("hex");

/** Call `readFacts`, then `serve`, and then make one request at a time. Disposal frees the lock. */
export class MachineConnection implements Disposable {
  readonly #stream: Duplex;
  readonly #clock: Clock;
  readonly #lines: AsyncGenerator<string, void>;
  #heartbeat: Disposable | undefined;

  /** @param stream the standard input and output of `ssh DESTINATION REMOTE_COMMAND` */
  constructor(stream: Duplex, clock: Clock) {
    this.#stream = stream.on("error", () => {});
    this.#clock = clock;
    this.#lines = readLines(stream);
  }

  /**
   * Waits until the machine is locked.
   *
   * @throws {Failure} if another push has the lock, or if the system isn't Linux with systemd
   */
  async readFacts(): Promise<MachineFacts> {
    const [, arch = "", format, sha256 = "", serves, version = ""] = (await this.#read()).split(
      " ",
    );
    return {
      target: `linux-${ARCHITECTURES[arch] ?? arch}`,
      packageFormat: format === "deb" || format === "rpm" ? format : undefined,
      installed: sha256 === "none" ? undefined : { sha256, version, canServe: serves === "yes" },
    };
  }

  /**
   * Starts the program that answers requests. An upload changes nothing that lasts.
   *
   * @param executable a standalone one for the machine's platform. It is needed if the installed
   *   one can't serve, and for an upgrade, also for one by package
   */
  async serve(executable?: Uint8Array): Promise<void> {
    if (executable === undefined) {
      this.#stream.write("installed\n");
    } else {
      this.#stream.write(`upload ${sha256Of(executable)} ${executable.byteLength}\n`);
      this.#stream.write(executable);
    }
    await this.#read();
    this.#scheduleHeartbeat();
  }

  /**
   * @throws {Failure} with the machine's message, or `ConnectionEnded`
   * @throws {SyntaxError} if the reply is damaged
   */
  async call<Name extends RequestName>(
    name: Name,
    request: RequestOf<Name>,
  ): Promise<ReplyOf<Name>> {
    this.#stream.write(`${JSON.stringify({ name, request })}\n`);
    const line: unknown = JSON.parse(await this.#read());
    if (!isReplyLine(name, line)) throw new SyntaxError(`invalid reply to ${name}`);
    const { reply, error } = line as ReplyLine;
    if (error !== undefined) throw new Failure(error);
    return reply as ReplyOf<Name>;
  }

  /** Sends a .deb or .rpm file, and returns the `packageSha256` for `install`. */
  async sendPackage(bytes: Uint8Array): Promise<string> {
    for (let offset = 0; offset < bytes.byteLength; offset += PACKAGE_PART_BYTES) {
      const part = Buffer.from(bytes.subarray(offset, offset + PACKAGE_PART_BYTES));
      await this.call("receivePackage", { offset, base64: part.toString("base64") });
    }
    return sha256Of(bytes);
  }

  [Symbol.dispose](): void {
    this.#heartbeat?.[Symbol.dispose]();
    this.#stream.end();
  }

  #scheduleHeartbeat(): void {
    if (!this.#stream.writable) return;
    this.#heartbeat = this.#clock.after(HEARTBEAT_MS, () => {
      this.#stream.write("\n");
      this.#scheduleHeartbeat();
    });
  }

  async #read(): Promise<string> {
    for (;;) {
      const { value } = await this.#lines.next().catch(() => ({ value: undefined }));
      if (value === undefined) throw new ConnectionEnded();
      const start = value.indexOf(MARKER);
      if (start < 0) continue;
      const line = value.slice(start + MARKER.length + 1);
      if (line.startsWith("refused ")) throw new Failure(REFUSALS[line.slice(8)] ?? line);
      return line;
    }
  }
}
