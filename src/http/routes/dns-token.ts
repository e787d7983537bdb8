/**
 * Explains which instances DNS omits because of its token. DNS reads the catalog with
 * `acl.tokens.dns`, whoever asks.
 */
import { unresolvedError } from "../../acl/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import type { CheckServiceNode } from "../../model/index.ts";
import type { ExcludedInstance, HealthServiceQuery, Instances } from "../../rpc/index.ts";
import { callerOf } from "../permission.ts";
import type { HttpRequest } from "../request.ts";

const keyOf = ({ Node, Service }: CheckServiceNode): string => `${Node.Node}\0${Service.ID}`;

/**
 * Reads the service again with the token of DNS, and excludes the instances that this read lacks.
 * It only removes instances from the caller's result, so the caller learns nothing about other
 * ones.
 */
export async function withDnsToken(
  request: HttpRequest,
  method: "Health.ServiceNodes" | "Health.ConnectNodes" | "Health.IngressNodes",
  query: HealthServiceQuery,
  found: Instances,
): Promise<Instances> {
  const { config, context, disconnectSignal: signal } = request;
  const Token = config.tokens.dns;
  if (Token === query.Token || found.Nodes.length === 0) return found;

  let reasonOf: (instance: CheckServiceNode) => string | undefined;
  try {
    // Read the instances of all statuses, so that a check that changes between the two reads does
    // not look like a missing permission.
    const all = { ...query, Token, Status: "any", Filter: "", MinQueryIndex: 0 } as const;
    const { value } = await context.delegate.call(method, all, { signal });
    const readable = new Set(value.Nodes.map(keyOf));
    const { authorizer, isUnresolved } = await callerOf(request, Token);
    if (isUnresolved) throw unresolvedError();
    reasonOf = (instance) => {
      if (readable.has(keyOf(instance))) return undefined;
      const { Service, Node } = instance;
      const needed = [
        ["service", Service.Service],
        ["node", Node.Node],
      ] as const;
      const denied = needed.filter(
        ([resource, name]) => !authorizer.allows(resource, name, "read"),
      );
      // This agent can have an older version of the token in its cache, and another datacenter can
      // have other policies.
      const texts = (denied.length > 0 ? denied : needed).map(
        ([resource, name]) => `${resource}:read on ${goQuote(name)}`,
      );
      return `lacks ${texts.join(denied.length > 0 ? " and " : " or ")}`;
    };
  } catch (error) {
    if (!(error instanceof RollcallError && error.code === "request/forbidden")) throw error;
    reasonOf = () => `is refused: ${messageOf(error)}`;
  }

  const subject = `The DNS token on ${config.nodeName} (${describeSlot(request)})`;
  const Nodes: CheckServiceNode[] = [];
  const Excluded: ExcludedInstance[] = [...found.Excluded];
  for (const instance of found.Nodes) {
    const reason = reasonOf(instance);
    if (reason === undefined) Nodes.push(instance);
    else {
      const Reasons = [{ Kind: "dns-token", Error: `${subject} ${reason}` }] as const;
      Excluded.push({ Node: instance.Node.Node, ServiceID: instance.Service.ID, Reasons });
    }
  }
  return { Nodes, Excluded, FailOpen: found.FailOpen === true && Nodes.length > 0 };
}

function describeSlot({ config: { acl, tokens } }: HttpRequest): string {
  if (acl.tokens.dns !== "") return "acl.tokens.dns";
  return tokens.dns === "" ? "the anonymous token" : "acl.tokens.default";
}
