/** Calls the handlers of this server's RPC methods. */
import type { ResolvedToken } from "../../acl/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { routingOf, type Delegate, type MethodName, type Methods } from "../../rpc/index.ts";
import { aclHandlers } from "./acl.ts";
import { autoConfigHandlers } from "./auto-config.ts";
import { accessContextOf, callAuthorized } from "./authorized-call.ts";
import { catalogHandlers } from "./catalog.ts";
import { configEntryHandlers } from "./config-entry.ts";
import { connectCaHandlers } from "./connect-ca.ts";
import { federationStateHandlers } from "./federation-state.ts";
import { withAuthor, type EndpointContext, type Handler, type HandlerContext } from "./handler.ts";
import { healthHandlers } from "./health.ts";
import { intentionHandlers } from "./intention.ts";
import { agentTaskHandlers, internalHandlers } from "./internal.ts";
import { kvHandlers } from "./kv.ts";
import { coordinateHandlers, operatorHandlers, statusHandlers } from "./operator.ts";
import { peeringHandlers } from "./peering.ts";
import { preparedQueryHandlers } from "./prepared-query.ts";
import { sessionHandlers } from "./session.ts";
import { TimerBuckets } from "./timer-buckets.ts";
import { txnHandlers } from "./txn.ts";

const HANDLERS: { readonly [M in MethodName]: Handler<M> } = {
  ...statusHandlers,
  ...agentTaskHandlers,
  ...catalogHandlers,
  ...healthHandlers,
  ...kvHandlers,
  ...sessionHandlers,
  ...preparedQueryHandlers,
  ...coordinateHandlers,
  ...internalHandlers,
  ...operatorHandlers,
  ...txnHandlers,
  ...aclHandlers,
  ...configEntryHandlers,
  ...intentionHandlers,
  ...connectCaHandlers,
  ...federationStateHandlers,
  ...peeringHandlers,
  ...autoConfigHandlers,
};

/**
 * Returns a delegate that handles every call with this server's own state, also if it does not
 * lead.
 */
export function localDelegate(
  endpointContext: EndpointContext,
  timeouts = new TimerBuckets(endpointContext.platform.clock),
): Delegate {
  const context: HandlerContext = { ...endpointContext, timeouts };
  const { acl } = context;
  const access = acl && { acl, context: accessContextOf(context, acl) };

  return {
    call: <M extends MethodName>(
      method: M,
      args: Methods[M]["args"],
      options?: Parameters<Delegate["call"]>[2],
    ): Promise<Methods[M]["reply"]> => {
      try {
        const { Datacenter = "" } = args;
        if (Datacenter !== "" && Datacenter !== context.datacenter) {
          throw new RollcallError("dc/unknown");
        }

        const handle = (
          given: typeof args,
          signal: AbortSignal | undefined,
          caller?: ResolvedToken,
        ) => {
          if (routingOf(method) !== "leader") {
            return HANDLERS[method](context, given, signal, caller);
          }
          const source = options?.origin ?? context.settings.address ?? "";
          const author = { accessorId: caller?.accessor ?? "", source };
          return HANDLERS[method](withAuthor(context, author), given, signal, caller);
        };

        const reply =
          access === undefined
            ? handle(args, options?.signal)
            : callAuthorized(
                { acl: access.acl, context: access.context, server: context, method, args, handle },
                options?.signal,
              );
        return reply instanceof Promise ? reply : Promise.resolve(reply);
      } catch (error) {
        return Promise.reject(error);
      }
    },
  };
}
