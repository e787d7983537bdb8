import { classifyError, type ErrorReason, type MissingPermission } from "./classify-error.ts";

/**
 * The agent has responded with an error. `message` is the text of the response. It can quote a key
 * or another name, so react to `reason` instead of searching it.
 *
 * @example
 *   try {
 *     await client.kv.put("app/color", "green");
 *   } catch (error) {
 *     if (!(error instanceof ApiError) || error.reason !== "permission-denied") throw error;
 *     console.error("ask for a token with", error.missingPermission?.access);
 *   }
 */
export class ApiError extends Error {
  /** The name of the class, which also identifies the errors of another copy of this package. */
  override readonly name = "ApiError";
  /** The HTTP status. Like Consul, Rollcall returns 500 for many invalid requests too. */
  readonly status: number;
  /** The endpoint that was called, such as `PUT /v1/session/create`. */
  readonly endpoint: string;
  /** The cause, such as `permission-denied` or `no-leader`. Undefined for other errors. */
  readonly reason: ErrorReason | undefined;
  /** Whether the agent reports that the write may have been executed, or may still be. */
  readonly mayHaveTakenEffect: boolean;
  /** The permission that the token lacks, if the error names it. */
  readonly missingPermission: MissingPermission | undefined;

  constructor(status: number, text: string, endpoint: string) {
    super(text.trim() || `status ${status}`);
    this.status = status;
    this.endpoint = endpoint;
    const meaning = classifyError(text);
    this.reason = meaning.reason;
    this.mayHaveTakenEffect = meaning.mayHaveTakenEffect;
    this.missingPermission = meaning.missingPermission;
  }
}

/**
 * There was no response: the agent is unreachable, the connection was closed, or the call timed
 * out.
 */
export class NoAnswerError extends Error {
  /** The name of the class, which also identifies the errors of another copy of this package. */
  override readonly name = "NoAnswerError";
  /** The endpoint that was called, such as `PUT /v1/session/create`. */
  readonly endpoint: string;
  /**
   * The way in which the call has failed. After `broken` (the connection was closed) and `late` (a
   * timeout), the agent may have executed the request.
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
  /** The name of the class, which also identifies the errors of another copy of this package. */
  override readonly name = "NoInstanceError";
  /** The name of the service. */
  readonly service: string;

  constructor(service: string) {
    super(`service ${service} has no healthy instance that the token can read`);
    this.service = service;
  }
}

/**
 * The key of a lock has other data, or belongs to a semaphore. The message starts with that of
 * Consul's Go client.
 */
export class LockConflictError extends Error {
  /** The name of the class, which also identifies the errors of another copy of this package. */
  override readonly name = "LockConflictError";
  /** The key that was to be locked. */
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
  /** The name of the class, which also identifies the errors of another copy of this package. */
  override readonly name = "InvalidConfigError";
  /** One text for each mismatch, which begins with the name of its key. */
  readonly issues: readonly string[];

  constructor(issues: readonly string[]) {
    super(`invalid configuration: ${issues.join("; ")}`);
    this.issues = issues;
  }
}

/** A request cannot be reverted. */
export class UndoError extends Error {
  /** The name of the class, which also identifies the errors of another copy of this package. */
  override readonly name = "UndoError";
  /**
   * The reason why the request cannot be reverted. `changed` means that a record is locked or has a
   * later change; the option `skipChanged` then reverts the other records. `secondary` means that
   * the record is a copy, whose change can be undone only in the primary datacenter.
   */
  readonly reason: "changed" | "gap" | "secondary" | "unknown" | "unsupported" | "withheld";

  constructor(reason: UndoError["reason"], message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Keys cannot be copied, moved or restored. Nothing was written. */
export class PlanError extends Error {
  /** The name of the class, which also identifies the errors of another copy of this package. */
  override readonly name = "PlanError";
  /**
   * The obstacle. With `exists`, the `force` option replaces the key. With `restored`, the
   * `version` option selects the value.
   */
  readonly reason:
    | "exists"
    | "invalid"
    | "locked"
    | "missing"
    | "permission"
    | "restored"
    | "unsupported";

  constructor(reason: PlanError["reason"], message: string) {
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
