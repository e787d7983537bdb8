/**
 * Settings on servers of later Consul versions that restrict access, and that this agent cannot
 * enforce. It denies all access that they concern. `enforceableIntentions` does the same for
 * intentions.
 */
import { unsupportedPartOf } from "../../mesh/config-entries/index.ts";
import {
  hasLocalSource,
  isLocalScope,
  unknownRestrictionsOf,
  type DiscoveryTarget,
} from "../../model/index.ts";
import { RepeatLimit, type Clock, type Logger } from "../../platform/index.ts";
import type { Delegate, MethodName, Methods } from "../../rpc/index.ts";

/**
 * Whether the instances are in another partition or namespace. The local service with the same name
 * is another service.
 */
export const isForeignTarget = (target: DiscoveryTarget): boolean =>
  !isLocalScope("namespace", target.Namespace) || !isLocalScope("partition", target.Partition);

type Describe<M extends MethodName> = (
  reply: Methods[M]["reply"],
  args: Methods[M]["args"],
) => readonly (readonly [subject: string, settings: string])[];

const OF_API_GATEWAYS = /^(api-gateway|http-route|tcp-route)$/;

const RESTRICTIONS: { readonly [M in MethodName]?: Describe<M> } = {
  "Intention.Match": ({ value }) =>
    value.Matches.flat()
      .filter((one) => hasLocalSource(one) && unknownRestrictionsOf(one).length > 0)
      .map((one) => [
        `intention ${one.SourceName} => ${one.DestinationName}`,
        unknownRestrictionsOf(one).join(),
      ]),
  "DiscoveryChain.Get": ({ value }) =>
    Object.values(value.Chain?.Targets ?? {})
      .filter(isForeignTarget)
      .map(({ ID }) => [`upstream ${ID}`, "Partition or Namespace"]),
  "ConfigEntry.Get": ({ value: { Entry } }) => {
    const part = Entry && OF_API_GATEWAYS.test(Entry.Kind) && unsupportedPartOf(Entry);
    return part ? [[`the listeners of ${Entry.Kind} ${Entry.Name}`, part]] : [];
  },
};

/** Logs the restrictions in the replies of the servers. */
export function withRestrictionLog(delegate: Delegate, clock: Clock, logger: Logger): Delegate {
  const repeats = new RepeatLimit(clock);
  return {
    call(method, args, options) {
      const describe: Describe<typeof method> | undefined = RESTRICTIONS[method];
      const replying = delegate.call(method, args, options);
      if (describe === undefined) return replying;
      return replying.then((reply) => {
        for (const [denied, settings] of describe(reply, args)) {
          if (repeats.admit(`${denied} ${settings}`) === undefined) continue;
          logger.error(
            "Denying access, because a restriction is not supported: remove it, or run Consul on this node",
            { denied, settings },
          );
        }
        return reply;
      });
    },
  };
}
