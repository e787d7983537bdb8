/** A line on stderr that shows the progress of a long command. Only a terminal gets it. */
import type { CliHost } from "../base/command.ts";
import { control, styledTerminal } from "./terminal.ts";

/** The time between updates. Work that ends before the first update shows nothing. */
const UPDATE_MS = 200;
const ERASE_LINE = "\r\u001b[K";

/** Shows the current step, its amount and the elapsed time until it is disposed. */
export class Progress implements Disposable {
  readonly #host: CliHost;
  readonly #startedAtMs: number;
  #text: string;
  #isShown = false;
  #timer: Disposable | undefined;

  constructor(host: CliHost, text: string) {
    this.#host = host;
    this.#text = text;
    this.#startedAtMs = host.platform.clock.now();
    if (styledTerminal(host, "stderr") !== undefined) this.#schedule();
  }

  set(text: string): void {
    this.#text = text;
  }

  /**
   * Passes a stream on, and shows how much of it has been read.
   *
   * @param totalBytes 0 if the size is unknown
   */
  async *track(
    step: string,
    slices: AsyncIterable<Uint8Array>,
    totalBytes = 0,
  ): AsyncGenerator<Uint8Array, void> {
    const total = totalBytes === 0 ? "" : ` of ${formatMegabytes(totalBytes)}`;
    let doneBytes = 0;
    for await (const slice of slices) {
      doneBytes += slice.byteLength;
      this.set(`${step}: ${formatMegabytes(doneBytes)}${total}`);
      yield slice;
    }
  }

  /** Prints whole lines to stdout, above the progress. */
  print(lines: string): void {
    if (this.#isShown) this.#host.stderr(control(this.#host, ERASE_LINE));
    this.#host.stdout(lines);
    if (this.#isShown) this.#draw();
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
    if (this.#isShown) this.#host.stderr(control(this.#host, ERASE_LINE));
  }

  #schedule(): void {
    this.#timer = this.#host.platform.clock.after(UPDATE_MS, () => {
      this.#draw();
      this.#schedule();
    });
  }

  #draw(): void {
    const seconds = Math.floor((this.#host.platform.clock.now() - this.#startedAtMs) / 1000);
    // A line that wraps could not be erased.
    const { columns = 80 } = this.#host.terminalSize?.("stderr") ?? {};
    const line = `${this.#text} (${seconds} s)`.slice(0, columns - 1);
    this.#host.stderr(control(this.#host, ERASE_LINE) + line);
    this.#isShown = true;
  }
}

const formatMegabytes = (sizeBytes: number): string => `${(sizeBytes / 1e6).toFixed(1)} MB`;
