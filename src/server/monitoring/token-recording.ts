/**
 * Records what a token uses on all servers of this datacenter, since any of them can answer a
 * request.
 */
import { UsedPermissions, parsePolicy, type AccessRecorder } from "../../acl/index.ts";
import { messageOf } from "../../errors/index.ts";
import type { AclRecording } from "../../model/index.ts";
import type { AclRecordQuery, CallOptions, KnownServer, Methods } from "../../rpc/index.ts";

/** The time within which a server must respond, or is reported as missing. */
const TIMEOUT_MS = 5000;
/** The recording of a caller that stops calling ends at the latest after this time. */
const DURATION_MAX_MS = 600_000;

export interface TokenRecordingOptions {
  readonly recorder: AccessRecorder;
  readonly nodeName: string;
  /** Returns all servers of this datacenter. */
  readonly servers: () => readonly KnownServer[];
  readonly call: (
    server: KnownServer,
    query: AclRecordQuery,
    options: CallOptions,
  ) => Promise<Methods["ACL.Record"]["reply"]>;
}

export async function recordToken(
  { recorder, nodeName, servers, call }: TokenRecordingOptions,
  query: AclRecordQuery,
): Promise<AclRecording> {
  const { AccessorID, Forwarded } = query;
  const own = recorder.record(AccessorID, Math.min(query.DurationMs, DURATION_MAX_MS));
  const others = Forwarded ? [] : servers().filter(({ name }) => name !== nodeName);
  const used = new UsedPermissions();
  const folded = new Set<string>(own.folded);
  const Agents = [nodeName];
  const Missing: Record<string, string> = {};
  for (const rule of own.rules()) used.addRule(rule);
  await Promise.all(
    others.map(async (server) => {
      try {
        const forwarded = { ...query, Forwarded: true };
        const reply = await call(server, forwarded, { timeoutMs: TIMEOUT_MS });
        for (const rule of parsePolicy(reply.Rules).rules) used.addRule(rule);
        for (const resource of reply.Folded ?? []) folded.add(resource);
        Agents.push(server.name);
      } catch (error) {
        Missing[server.name] = messageOf(error);
      }
    }),
  );
  return {
    AccessorID,
    Rules: used.format(),
    Folded: [...new Set([...folded, ...used.folded])].toSorted(),
    Agents: Agents.toSorted(),
    Missing,
  };
}
