/** Logs a lasting problem once, although the attempt that meets it is repeated every second. */
export class Warning {
  readonly #log: (line: string) => void;
  #text: string | undefined;

  constructor(log: (line: string) => void) {
    this.#log = log;
  }

  raise(text: string): void {
    if (text !== this.#text) this.#log(`Warning: ${text}`);
    this.#text = text;
  }

  /** Ends the problem. If there was one, logs `recovery`. */
  clear(recovery?: string): void {
    if (this.#text !== undefined && recovery !== undefined) this.#log(recovery);
    this.#text = undefined;
  }
}
