/** The reads that come before the first write of a plan. Each one is complete, or fails. */
import { ApiError, PlanError } from "../errors.ts";
import { KvEntry } from "../resources/kv.ts";
import { runTxn } from "../resources/txn.ts";
import type { Transport } from "../transport.ts";
import { READ, type PlanOptions } from "./plan.ts";
import { inTransactions, sizeOf, txnError } from "./write-keys.ts";

const ANONYMOUS_ACCESSOR_ID = "00000000-0000-0000-0000-000000000002";
const AUTHORIZATIONS_MAX = 64;

/**
 * Returns the keys that exist. Unlike a URL, a transaction can have any key.
 *
 * @throws {PlanError} if the token may not read one
 */
export async function readKeys(
  transport: Transport,
  keys: readonly string[],
  call: PlanOptions,
): Promise<ReadonlyMap<string, KvEntry>> {
  const entries = new Map<string, KvEntry>();
  for (const part of inTransactions(keys, (key) => [1, sizeOf(key)])) {
    const reads = part.map((Key) => ({ KV: { Verb: "get-or-empty", Key } }));
    const outcome = await runTxn(transport, reads, { ...call, ...READ });
    if (outcome.kind === "refused") throw txnError(outcome.errors[0]?.What);

    const hidden = part.find((key, at) => outcome.results[at]?.KV?.Key !== key);
    if (hidden !== undefined) throw denied("read", hidden);
    for (const { KV } of outcome.results) if (KV?.ModifyIndex) entries.set(KV.Key, KV);
  }
  return entries;
}

/**
 * Returns all keys under a prefix. It uses one request, because pages would show different moments.
 *
 * @throws {PlanError} if ACLs may have hidden some
 */
export async function readTree(
  transport: Transport,
  prefix: string,
  call: PlanOptions,
): Promise<readonly KvEntry[]> {
  const body = [{ KV: { Verb: "get-tree", Key: prefix } }];
  const { value, status } = await transport.call("PUT /v1/txn", { ...call, ...READ, body });
  if (status === 409) throw txnError(value.Errors?.[0]?.What);

  if ("ResultsFilteredByACLs" in value && value.ResultsFilteredByACLs) {
    const text = `the token can't read all keys under ${prefix}. Grant it key_prefix "${prefix}" with no deny rules, or use a longer prefix`;
    throw new PlanError("permission", text);
  }
  if ((await isAnonymousWithRules(transport, call)) && !(await ownsTree(transport, prefix, call))) {
    const text = `without a token, the agent may silently hide keys. Use a token that can read all keys under ${prefix}`;
    throw new PlanError("permission", text);
  }
  return (value.Results ?? []).flatMap(({ KV }) => (KV ? [new KvEntry(KV)] : []));
}

/**
 * Agents do not tell the anonymous token that they have hidden keys. If it has no rules, it can
 * read either all keys or none.
 */
async function isAnonymousWithRules(transport: Transport, call: PlanOptions): Promise<boolean> {
  const read = async (options: PlanOptions) =>
    (await transport.call("GET /v1/acl/token/self", options)).value;
  const token = await read(call).catch((error: unknown) => {
    if (isWithoutAcls(error)) return undefined;
    // This endpoint finds the anonymous token only by its secret.
    if (isForbidden(error)) return read({ ...call, token: "anonymous" });
    throw error;
  });
  if (token?.AccessorID !== ANONYMOUS_ACCESSOR_ID) return false;
  return Boolean(token.Policies?.length || token.Roles?.length);
}

/** Returns whether the token may write, and therefore read, every key under a prefix. */
async function ownsTree(transport: Transport, Segment: string, call: PlanOptions) {
  const body = [{ Resource: "key", Segment, Access: "write-prefix" }];
  try {
    const { value } = await transport.call("POST /v1/internal/acl/authorize", { ...call, body });
    return value?.[0]?.Allow === true;
  } catch (error) {
    if (error instanceof ApiError) return false;
    throw error;
  }
}

/**
 * Checks the permissions of a plan with several writes, which would otherwise stop halfway.
 *
 * @throws {PlanError} if the token may not write one of the keys
 */
export async function requireWritable(
  transport: Transport,
  keys: readonly string[],
  call: PlanOptions,
): Promise<void> {
  for (let at = 0; at < keys.length; at += AUTHORIZATIONS_MAX) {
    const body = keys
      .slice(at, at + AUTHORIZATIONS_MAX)
      .map((Segment) => ({ Resource: "key", Segment, Access: "write" }));
    const answer = await transport
      .call("POST /v1/internal/acl/authorize", { ...call, body })
      .catch((error: unknown) => {
        // An agent can block this endpoint. The servers still check each write.
        if (isWithoutAcls(error) || isForbidden(error)) return undefined;
        throw error;
      });
    if (answer === undefined) return;

    const refused = answer.value?.find(({ Allow }) => !Allow);
    if (refused !== undefined) throw denied("write", refused.Segment ?? "");
  }
}

const denied = (access: string, key: string): PlanError =>
  new PlanError("permission", `the token lacks permission 'key:${access}' on ${key}`);
const isWithoutAcls = (error: unknown): boolean =>
  error instanceof ApiError && error.reason === "acls-disabled";
const isForbidden = (error: unknown): boolean => error instanceof ApiError && error.status === 403;
