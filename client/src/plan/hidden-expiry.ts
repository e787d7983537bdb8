/** Keeps a copy from outliving its original if the agent does not report expiry times. */
import { ApiError, PlanError } from "../errors.ts";
import { runTxn } from "../resources/txn.ts";
import type { Transport } from "../transport.ts";
import { READ, type PlanOptions } from "./plan.ts";
import { inTransactions, sizeOf } from "./write-keys.ts";

const MEMBER_ALIVE = 1;

/** @throws {PlanError} if one of the keys may have an expiry time that reads do not return */
export async function requireNoHiddenExpiry(
  transport: Transport,
  keys: readonly string[],
  call: PlanOptions,
): Promise<void> {
  // An agent that reports expiry times also has the `Omitted` field, whatever its servers run.
  const history = await transport.call("GET /v1/history", { ...call, request: 1, limit: 1 }).then(
    ({ value }) => value,
    (error: unknown) => {
      if (error instanceof ApiError) return undefined;
      throw error;
    },
  );
  if (history !== undefined && (Object.hasOwn(history, "Omitted") || !history.Server)) return;

  for (const part of inTransactions(keys, (key) => [1, sizeOf(key)])) {
    const checks = part.map((Key) => ({ KV: { Verb: "check-not-expiring", Key } }));
    const outcome = await runTxn(transport, checks, { ...call, ...READ });
    if (outcome.kind === "done") continue;

    const expiring = outcome.errors.find(({ What }) => What === "the key expires");
    if (expiring !== undefined) throw hidden(`${part[expiring.OpIndex]} expires`);

    // The leader does not know the operation. No key can expire while a server runs Consul.
    const { value: members } = await transport.call("GET /v1/agent/members", call);
    const servers = (members ?? []).flatMap(({ Status, Tags }) =>
      Status === MEMBER_ALIVE && Tags?.["role"] === "consul" ? [Tags] : [],
    );
    // ACLs can hide all servers. Then only a history shows that they run Rollcall.
    const canExpire =
      servers.length > 0 ? servers.every((tags) => "rollcall" in tags) : history !== undefined;
    if (canExpire) throw hidden("the keys may expire");
    return;
  }
}

const hidden = (fact: string): PlanError =>
  new PlanError(
    "unsupported",
    `${fact}, but this agent doesn't report expiry times. Use an agent that runs Rollcall 4.0 or later`,
  );
