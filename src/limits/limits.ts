/**
 * The table of all limits that a user can notice and that Consul does not have. docs/limits.md is generated from it.
 * The limits of protocols and of Consul are beside their codecs. Model: TigerBeetle's `src/constants.zig`.
 */
import type { ErrorCode } from "../errors/index.ts";

export interface Limit {
  /** A text describes a value that follows from the machine or the configuration. */
  readonly value: number | string;
  readonly unit: string;
  /** Decides the status: too large is 413, too busy is 429 or 503, full is 507. */
  readonly code: Extract<
    ErrorCode,
    "request/too-large" | "request/rate-limited" | "request/overloaded" | "storage/full"
  >;
  /** The configuration key that sets the value. */
  readonly key?: string;
  /** The subject of the limit, and why it exists. */
  readonly reason: string;
}

const MIB = 1024 * 1024;

/** The names are the values of the label `limit` of the counter `limits.exceeded`. */
export const LIMITS = {
  // Requests and replies.
  reply_size: {
    value: 256 * MIB,
    unit: "bytes",
    code: "request/too-large",
    reason:
      "One reply of a server to another agent. A JSON response can have twice as much. Read less at once, for example with a filter.",
  },

  // Work that cannot yield.
  filter_work: {
    value: 10_000_000,
    unit: "steps",
    code: "request/too-large",
    reason:
      "Operators and steps of regular expressions that a filter applies to all records: about 200 ms. The size of an expression is limited too.",
  },
  query_template_size: {
    value: 16_384,
    unit: "characters",
    code: "request/too-large",
    reason:
      "Texts with expressions in a prepared query template, which each lookup evaluates. The rendered texts can have 64 times as many.",
  },

  // Agents.

  // Storage.

  // Memory and connections.

  // Scheduler.

  // Service mesh.
  discovery_chain_size: {
    value: 16 * MIB,
    unit: "characters",
    code: "request/too-large",
    reason: "A compiled discovery chain, with the settings that each route repeats.",
  },
} as const satisfies Readonly<Record<string, Limit>>;

export type LimitName = keyof typeof LIMITS;
