/** The tokens that requests use. No secret ever comes from the snapshot. */
import { createAuthorizer, policiesOfToken, type NamedPolicy } from "../../../acl/index.ts";
import type { ValueOf } from "../../../api/index.ts";
import type { RuntimeConfig } from "../../../config/index.ts";
import { refused } from "../../../errors/index.ts";
import { readUserText } from "../../../limits/index.ts";
import type { ReadView } from "../../../server/state/index.ts";
import type { CommandContext } from "../../base/command.ts";
import { missingPermission } from "../read-cluster.ts";
import type { LiveAgent } from "./live-agent.ts";

/** The list into which the `-token-file` flag collects its paths. */
export const TOKEN_FILES = "token-files";

export interface Caller {
  /** The token as the report describes it, such as `the token in web.token`. */
  readonly label: string;
  readonly secret: string;
}

/** The user's own token, and then all others. */
export type Callers = readonly [Caller, ...Caller[]];

/** Its secret is public. A request without a token would get the agent's default token instead. */
export const ANONYMOUS: Caller = { label: "the anonymous token", secret: "anonymous" };

/**
 * Reads the token files.
 *
 * @param own the token from `-token` or the environment. Without one, the first file takes its
 *   place.
 * @throws {RollcallError} if a file is missing or empty
 */
export async function readCallers(context: CommandContext, own = ""): Promise<Callers> {
  const ofFiles: Caller[] = [];
  for (const path of context.flags.list(TOKEN_FILES)) {
    const secret = (await readUserText(context.platform.disk, path)).trim();
    if (!/^[ -~]+$/.test(secret)) throw refused(`${path} must contain only a token's secret`);
    ofFiles.push({ label: `the token in ${path}`, secret });
  }

  const secret = own || (ofFiles.shift()?.secret ?? "");
  return [{ label: "your token", secret }, ...ofFiles];
}

/** Returns the policies of a token, or none if the token is unknown. */
export function policiesOf(
  { secret }: Caller,
  state: ReadView,
  { datacenter }: RuntimeConfig,
): readonly NamedPolicy[] {
  const token = state.acl.tokenBySecret(secret);
  return token === undefined ? [] : policiesOfToken(state.acl, token, datacenter);
}

/**
 * Refuses tokens with which both sides would deny or hide data, and so would seem to agree.
 *
 * @throws {RollcallError}
 */
export function requireUsable(callers: Callers, state: ReadView, config: RuntimeConfig): void {
  if (callers[0].secret === "") throw refused("ACLs are enabled, so pass a token with -token");
  const unknown = callers.find(({ secret }) => state.acl.tokenBySecret(secret) === undefined);
  if (unknown !== undefined) {
    throw refused(
      `${unknown.label} is not stored in this datacenter. Pass a valid token. A secondary datacenter needs token replication`,
    );
  }

  const own = createAuthorizer(policiesOf(callers[0], state, config), config.acl.defaultPolicy);
  for (const resource of ["node", "service", "key", "session", "query"] as const) {
    if (own.allowsAll(resource, "read")) continue;
    const rule = `${resource}_prefix "" { policy = "read" }`;
    throw missingPermission(`${rule} and no ${resource} deny rules`, "compare all data");
  }
}

/**
 * Returns the token with which the agent answers DNS questions. Returns undefined if the token was
 * set through the API, and the user has not passed it.
 */
export async function findDnsCaller(
  live: LiveAgent,
  callers: Callers,
  state: ReadView,
): Promise<Caller | undefined> {
  const label = "the agent's DNS token";
  const { enabled, tokens } = live.config.acl;
  if (!enabled || tokens.dns !== "") return { label, secret: tokens.dns };

  const { status, body } = await live.ask(
    { kind: "http", path: "/v1/acl/token/self", query: [] },
    "",
  );
  if (status !== 200) return tokens.default === "" ? ANONYMOUS : { label, secret: tokens.default };

  const { AccessorID } = body as Pick<ValueOf<"GET /v1/acl/token/self">, "AccessorID">;
  const secret = [tokens.default, ...callers.map((one) => one.secret)].find(
    (one) => state.acl.tokenBySecret(one)?.AccessorID === AccessorID,
  );
  return secret === undefined ? undefined : { label, secret };
}
