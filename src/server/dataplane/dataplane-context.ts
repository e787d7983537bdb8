/**
 * The parts of a server that the services for dataplanes use, and the checks that all their methods
 * share.
 */
import type { PermissionSource, ResolvedToken } from "../../acl/index.ts";
import type { RuntimeConfig } from "../../config/index.ts";
import { RollcallError, type ErrorCode } from "../../errors/index.ts";
import { GrpcError, type Call, type Status } from "../../grpc/index.ts";
import { ANONYMOUS_ACCESSOR_ID, type NodeService } from "../../model/index.ts";
import type { Clock } from "../../platform/index.ts";
import { TOKEN_METADATA, type Delegate, type KnownServer } from "../../rpc/index.ts";
import type { Store } from "../state/index.ts";

/**
 * Answers a DNS message like the DNS port; undefined if it is dropped. A reply for TCP starts with
 * its length.
 */
export type AnswerDns = (
  message: Uint8Array,
  transport: "udp" | "tcp",
  client: string,
  token: string,
) => Uint8Array | undefined | Promise<Uint8Array>;

export interface DataplaneContext {
  readonly clock: Clock;
  readonly config: Pick<RuntimeConfig, "datacenter" | "connect">;
  readonly store: Store;
  readonly delegate: Delegate;
  /** Resolves the tokens of calls. Undefined if access control is disabled. */
  readonly tokens: Pick<PermissionSource, "resolve"> | undefined;
  /** Whether the condition of this server allows stale reads of its store. */
  readonly usesOwnState: () => boolean;
  /** Returns the voters and read replicas that are alive. */
  readonly readyServers: () => readonly KnownServer[];
  /** Returns an instance of the catalog; a proxy with the settings of config entries. */
  readonly findInstance: (node: string, id: string) => NodeService | undefined;
  /** Answers a DNS query. Undefined if DNS is disabled. */
  readonly answerDns: AnswerDns | undefined;
}

/**
 * Refuses a call unless this server may answer from its own state. Call it before each read of the
 * store, without a wait between the two.
 *
 * @throws {GrpcError} with the status after which a dataplane tries the next server
 */
export function requireOwnState({ usesOwnState }: DataplaneContext): void {
  if (usesOwnState()) return;
  const text = "this server has not caught up with the leader: use another one";
  throw new GrpcError("unavailable", text);
}

/** Rethrows an error with the status that Consul's method has for it. */
export const rethrowAs =
  (statuses: { readonly [Code in ErrorCode]?: Status }) =>
  (error: unknown): never => {
    const status = error instanceof RollcallError ? statuses[error.code] : undefined;
    throw status === undefined ? error : new GrpcError(status, (error as Error).message);
  };

/**
 * Returns the token of a call; undefined if access control is disabled.
 *
 * @throws {GrpcError} for an unknown token
 */
export async function callerOf(
  { tokens }: DataplaneContext,
  call: Call,
): Promise<ResolvedToken | undefined> {
  try {
    return await tokens?.resolve(call.header(TOKEN_METADATA));
  } catch (error) {
    return rethrowAs({ "request/forbidden": "unauthenticated" })(error);
  }
}

/**
 * Accepts a call with any token but the anonymous one, and returns it.
 *
 * @throws {GrpcError} with Consul's text
 */
export async function acceptAnyToken(
  context: DataplaneContext,
  call: Call,
): Promise<ResolvedToken | undefined> {
  const caller = await callerOf(context, call);
  if (caller?.accessor !== ANONYMOUS_ACCESSOR_ID) {
    call.accept();
    return caller;
  }
  throw new GrpcError(
    "unauthenticated",
    "An ACL token must be provided (via the `x-consul-token` metadata field) to call this endpoint",
  );
}
