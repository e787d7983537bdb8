/** The format of the survey's tables. */

/**
 * One operation, in one of these forms:
 *
 * - `GET kv/a`: an HTTP request. A path without a leading slash is below `/v1/`. A body that is not
 *   text is sent as JSON, and `@NAME` sends a file that a command has written.
 * - `UDP SRV web.service.consul`, or `TCP …`: a DNS query.
 * - `rollcall kv get a`: a command line for the shell, with either product as the program.
 *
 * A remark after ` #` tells steps with the same request apart. Placeholders such as `$service` vary
 * from one operation to the next. `Server.valuesOf` lists them.
 */
export type Step = string | readonly [request: string, body: unknown];

/** The sizes of the data, as multiples of the smaller one. */
export const SCALES = { small: 1, large: 10 };

export interface Options {
  /** The write that changes the answer. The call is then also timed together with that write. */
  readonly write?: Step;
  /** Untimed steps before each operation. `$id` is the ID in the last response that has one. */
  readonly before?: readonly Step[] | ((scale: number) => readonly Step[]);
  /** Untimed steps that undo each operation. */
  readonly after?: readonly Step[];
  /** The number of operations in a sample. Default: as many as fit into its time. */
  readonly count?: number;
  /** The secret of the caller. Default: the management token. */
  readonly token?: string;
  /** Text that the answer must contain. */
  readonly has?: string;
  /** Whether the response is a stream, which is read until it contains `has`. */
  readonly isStream?: true;
  /** Whether the products may answer with different numbers of records, or DNS codes. */
  readonly mayDiffer?: true;
  /** Whether the exit code of a command reports the health of the records, and is ignored. */
  readonly mayFail?: true;
  /** Whether Consul lacks the feature. */
  readonly isOwn?: true;
}

export interface Call extends Options {
  readonly step: Step;
  /** Whether the call was once slow, and so has the tighter bound. */
  readonly isKnown?: true;
}

export const call = (step: Step, options: Options = {}): Call => ({ step, ...options });

/** Returns a call for each line of `lines`. */
export const calls = (lines: string, options: Options = {}): Call[] =>
  lines
    .trim()
    .split("\n")
    .map((line) => call(line.trim(), options));

/** Marks calls as features that Consul lacks. */
export const own = (...list: readonly Call[]): Call[] =>
  list.map((one) => ({ ...one, isOwn: true }));

export const requestOf = (step: Step) => (typeof step === "string" ? step : step[0]);

/** Returns the first word of a step, and the others. */
export function splitStep(step: Step) {
  const [request = ""] = requestOf(step).split(" #");
  const space = request.indexOf(" ");
  return { verb: request.slice(0, space), rest: request.slice(space + 1) };
}

export const fullPath = (path: string) => (path.startsWith("/") ? path : `/v1/${path}`);
