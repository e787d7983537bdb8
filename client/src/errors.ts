/** The agent returned an error. `message` is its text. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  /** HTTP status. Consul returns 500 for many invalid requests too. */
  readonly status: number;
  /** For example `PUT /v1/session/create`. */
  readonly endpoint: string;

  constructor(status: number, text: string, endpoint: string) {
    super(text.trim() || `status ${status}`);
    this.status = status;
    this.endpoint = endpoint;
  }
}

/**
 * There was no response: the agent is unreachable, the connection was closed, or the call timed
 * out.
 */
export class NoAnswerError extends Error {
  override readonly name = "NoAnswerError";
  readonly endpoint: string;
  /**
   * After `broken` (connection closed) and `late` (timeout), the agent may have executed the
   * request.
   */
  readonly reason: "unreachable" | "broken" | "late";

  constructor(
    message: string,
    { endpoint, reason, cause }: Pick<NoAnswerError, "endpoint" | "reason"> & { cause?: unknown },
  ) {
    super(message, { cause });
    this.endpoint = endpoint;
    this.reason = reason;
  }
}

/** A service has no instance that is not critical, or the token may not read any. */
export class NoInstanceError extends Error {
  override readonly name = "NoInstanceError";
  readonly service: string;

  constructor(service: string) {
    super(`the service ${service} has no healthy instance that the token may read`);
    this.service = service;
  }
}

/**
 * The key of a lock has other data, or belongs to a semaphore. The message starts with that of
 * Consul's Go client.
 */
export class LockConflictError extends Error {
  override readonly name = "LockConflictError";
  readonly key: string;

  constructor(key: string) {
    super(
      `Existing key does not match lock use: ${key} has other data. Use another key, or delete it`,
    );
    this.key = key;
  }
}

/** The keys of a live configuration do not match its schema. */
export class InvalidConfigError extends Error {
  override readonly name = "InvalidConfigError";
  /** Each begins with its key. */
  readonly issues: readonly string[];

  constructor(issues: readonly string[]) {
    super(`invalid configuration: ${issues.join("; ")}`);
    this.issues = issues;
  }
}

/** A request cannot be reverted. */
export class UndoError extends Error {
  override readonly name = "UndoError";
  /**
   * `changed`: a record is locked or has a later change. The option `skipChanged` reverts the
   * others.
   */
  readonly reason: "changed" | "gap" | "unknown" | "unsupported" | "withheld";

  constructor(reason: UndoError["reason"], message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Returns undefined instead of an error with status 404. */
export const unlessMissing = <T>(call: Promise<T>): Promise<T | undefined> =>
  call.catch((error: unknown) => {
    if (error instanceof ApiError && error.status === 404) return undefined;
    throw error;
  });
