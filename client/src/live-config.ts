/**
 * The keys below a prefix as an object that a schema has validated, and that follows their changes.
 */
import { InvalidConfigError } from "./errors.ts";
import { Follower, Listeners } from "./follower.ts";
import { entriesOf, type KvEntry } from "./resources/kv.ts";
import type { CallOptions } from "./request.ts";
import { parseStoredValue, type StoredValue } from "./stored-value.ts";
import type { Transport } from "./transport.ts";
import { watch, type WatchOptions } from "./watch.ts";

/**
 * A schema of Zod, Valibot, ArkType or another library that implements https://standardschema.dev.
 */
export interface StandardSchema<T> {
  /** The part of the schema that all of these libraries have in common. */
  readonly "~standard": {
    /** Returns the parsed value, or the ways in which it differs from the schema. */
    readonly validate: (value: unknown) => Validation<T> | Promise<Validation<T>>;
  };
}
type Validation<T> =
  | Readonly<{ value: T; issues?: undefined }>
  | Readonly<{ issues: readonly Readonly<{ message: string; path?: Path | undefined }>[] }>;
type Path = readonly (PropertyKey | Readonly<{ key: PropertyKey }>)[];

/**
 * The settings of a live configuration. `onFailure` also gets an {@link InvalidConfigError} for
 * each invalid update, which by default causes a warning on the console.
 */
export type LiveConfigOptions = CallOptions &
  WatchOptions & {
    /** The datacenter of the keys. Default: that of the client. */
    readonly dc?: string;
    /**
     * Parsers for the keys with certain endings, such as `{ ".yml": YAML.parse }`. If a parser
     * throws, the configuration is invalid.
     */
    readonly parsers?: Readonly<Record<string, (text: string) => unknown>>;
  };

/** The key that `rollcall kv sync -retry` writes beside the settings. */
const RETRY_KEY = /(^|\/)\.retry$/;

/**
 * The keys below a prefix as a validated object that follows their changes, from
 * {@link Client.liveConfig}.
 *
 * @example
 *   await using config = await client.liveConfig("app/", z.object({ color: z.string() }));
 *   console.log(config.value.color);
 */
export class LiveConfig<T> implements AsyncDisposable {
  readonly #follower: Follower<Readonly<{ entries: KvEntry[]; isPartial: boolean }>>;
  readonly #listeners = new Listeners<T>();
  #value: T | undefined;
  #error: InvalidConfigError | undefined;

  private constructor(
    transport: Transport,
    { folder, schema }: { readonly folder: string; readonly schema: StandardSchema<T> },
    { parsers = {}, ...options }: LiveConfigOptions,
  ) {
    const { runtime, timeoutMs } = transport;
    const request = { ...options, path: folder, recurse: true };

    let hasValue = false;
    let lastState = "";
    const warn = (error: Error): void => {
      if (hasValue && error instanceof InvalidConfigError) runtime.warn?.(error.message);
    };

    this.#follower = new Follower({
      runtime,
      timeoutMs: options.timeoutMs ?? timeoutMs,
      signal: options.signal,
      onFailure: options.onFailure ?? warn,
      open: (own) =>
        watch(transport, "GET /v1/kv/:key", { ...request, ...own }, (value, isPartial) => ({
          entries: entriesOf(value).filter(({ Key }) => !RETRY_KEY.test(Key.slice(folder.length))),
          isPartial,
        })),
      onState: async ({ entries, isPartial }) => {
        // The watch also reports a write of the retry key, which changes no setting.
        const state = JSON.stringify([
          isPartial,
          entries.map((one) => [one.Key, one.ModifyIndex, one.text()]),
        ]);
        if (state === lastState) return;
        lastState = state;

        // The schema would replace the hidden keys by its defaults.
        if (isPartial) {
          throw (this.#error = new InvalidConfigError([
            `${folder}: the token cannot read all keys`,
          ]));
        }

        const conflicts: string[] = [];
        const keys = entries.map((entry) => ({
          Key: entry.Key,
          path: entry.Key.slice(folder.length),
          ...parseEntry(entry, parsers, conflicts),
        }));
        const result = await validate(schema, folder, keys, conflicts);
        const issues = (result.issues ?? []).map(
          ({ path = [], message }) => `${folder}${textOf(path)}: ${message}`,
        );
        this.#error = undefined;
        if (result.issues !== undefined || conflicts.length > 0) {
          throw (this.#error = new InvalidConfigError([...conflicts, ...issues]));
        }

        hasValue = true;
        this.#listeners.notify((this.#value = result.value));
      },
    });
  }

  /**
   * Reads the keys, and starts to watch them. Programs call {@link Client.liveConfig} instead.
   *
   * @throws {InvalidConfigError | ApiError | NoAnswerError} if there is no valid first value
   */
  static async start<T>(
    transport: Transport,
    { prefix, schema }: { readonly prefix: string; readonly schema: StandardSchema<T> },
    options: LiveConfigOptions,
  ): Promise<LiveConfig<T>> {
    const folder = prefix === "" || prefix.endsWith("/") ? prefix : `${prefix}/`;
    const config = new LiveConfig(transport, { folder, schema }, options);
    try {
      await config.#follower.ready();
    } catch (error) {
      config.close();
      throw error;
    }
    return config;
  }

  /** The last valid configuration. A change of the keys replaces this object. */
  get value(): T {
    return this.#value as T;
  }

  /** The reason why the current keys are not used, or undefined if they are valid. */
  get error(): InvalidConfigError | undefined {
    return this.#error;
  }

  /**
   * Calls the listener with each new valid value.
   *
   * @returns a function that ends this
   */
  subscribe(listener: (value: T) => void): () => void {
    return this.#listeners.add(listener);
  }

  /** Ends the watch, which keeps a program running. */
  close(): void {
    this.#follower.close();
  }

  /** Ends the watch at the end of an `await using` block. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.close();
  }
}

const textOf = (path: Path): string =>
  path.map((step) => String(typeof step === "object" ? step.key : step)).join("/");

/**
 * Parses a key's value with the parser for its ending, or else as JSON or text.
 *
 * @param conflicts receives the reason if the value is unreadable
 */
function parseEntry(
  { Key, Value }: KvEntry,
  parsers: NonNullable<LiveConfigOptions["parsers"]>,
  conflicts: string[],
): StoredValue {
  const [, parse] = Object.entries(parsers).find(([ending]) => Key.endsWith(ending)) ?? [];
  try {
    const stored = parseStoredValue(Value, parse);
    if (stored !== undefined) return stored;
    if (!Key.endsWith("/")) conflicts.push(`${Key}: is not UTF-8 text`);
  } catch (error) {
    // Further lines usually quote the value, which can hold secrets.
    conflicts.push(`${Key}: ${String(error).replace(/:?\n.*/s, "")}`);
  }
  return { value: undefined };
}

/**
 * Only the schema knows whether `1.10` is a version or a number. So it gets the text first, and the
 * number if it refuses the text.
 *
 * @param conflicts receives the keys that cannot be part of the object
 */
async function validate<T>(
  schema: StandardSchema<T>,
  folder: string,
  keys: readonly (Row & StoredValue)[],
  conflicts: string[],
): Promise<Validation<T>> {
  const first = await schema["~standard"].validate(objectOf(keys, conflicts));
  const refused = (first.issues ?? []).map(({ path = [] }) => `${folder}${textOf(path)}`);
  // The issue of a union names the folder.
  const isRefused = (key: string): boolean =>
    refused.some((name) => key === name || key.startsWith(name === folder ? name : `${name}/`));
  const second = keys.map((key) =>
    key.alternative !== undefined && isRefused(key.Key) ? { ...key, value: key.alternative } : key,
  );
  if (second.every((key, at) => key === keys[at])) return first;
  return schema["~standard"].validate(objectOf(second, []));
}

/** `path` is the part of the key after the current folder */
type Row = Readonly<{ Key: string; path: string; value: unknown }>;

/**
 * Returns an object with a field for each key and for each folder.
 *
 * @param conflicts receives the keys that are both
 */
function objectOf(rows: readonly Row[], conflicts: string[]): object {
  const values = new Map<string, Row>();
  const folders = new Map<string, Row[]>();
  for (const row of rows) {
    const { path } = row;
    const slash = path.indexOf("/");
    const name = slash < 0 ? path : path.slice(0, slash);
    const inner = { ...row, path: path.slice(slash + 1) };
    // A key that ends with a slash only marks a folder.
    if (path === "") continue;
    if (slash < 0) values.set(name, row);
    else if (!folders.has(name)) folders.set(name, [inner]);
    else folders.get(name)?.push(inner);
  }
  for (const [name, { Key }] of values) {
    if (folders.has(name)) conflicts.push(`${Key}: is a key and a folder`);
  }
  return Object.fromEntries([
    ...[...values].map(([name, { value }]) => [name, value] as const),
    ...[...folders].map(([name, inner]) => [name, objectOf(inner, conflicts)] as const),
  ]);
}
