/**
 * Settings on servers of later Consul versions that restrict access, and that this agent cannot enforce. It denies all access that
 * they concern. `enforceableIntentions` does the same for intentions.
 */
import {
  hasLocalSource,
  isLocalScope,
  unenforceableFieldsOf,
  type IngressGateway,
  type DiscoveryTarget,
  type ServiceConfig,
} from "../../model/index.ts";
import { RepeatLimit, type Clock, type Logger } from "../../platform/index.ts";
import type { Delegate, MethodName, Methods } from "../../rpc/index.ts";

/** Returns the extensions without which a proxy must not run. External authorization restricts access even if it is not required. */
export const requiredExtensionsOf = ({ EnvoyExtensions }: ServiceConfig): readonly string[] =>
  (EnvoyExtensions ?? [])
    .filter(({ Name, Required }) => Required || Name === "builtin/ext-authz")
    .map(({ Name }) => Name);

/** Whether the instances are in a peer, a partition or a namespace. The local service with the same name is another service. */
export const isForeignTarget = (target: DiscoveryTarget): boolean =>
  !isLocalScope("namespace", target.Namespace) ||
  !isLocalScope("partition", target.Partition) ||
  target.Peer !== "";

/** Whether an ingress gateway, or the `TLS` of one of its services, gets certificates by SDS. Without them, it would accept plain text. */
export const usesSds = ({ TLS, Listeners }: IngressGateway): boolean =>
  [
    TLS,
    ...(Listeners ?? []).flatMap((listener) =>
      [listener, ...(listener.Services ?? [])].map((one) => one.TLS),
    ),
  ].some((tls) => tls?.SDS?.ClusterName || tls?.SDS?.CertResource);

type Describe<M extends MethodName> = (
  reply: Methods[M]["reply"],
  args: Methods[M]["args"],
) => readonly (readonly [subject: string, settings: string])[];

const RESTRICTIONS: { readonly [M in MethodName]?: Describe<M> } = {
  "Intention.Match": ({ value }) =>
    value.Matches.flat()
      .filter((one) => hasLocalSource(one) && unenforceableFieldsOf(one).length > 0)
      .map((one) => [
        `intention ${one.SourceName} => ${one.DestinationName}`,
        unenforceableFieldsOf(one).join(),
      ]),
  "ConfigEntry.ResolveServiceConfig": ({ value }, { Name }) =>
    requiredExtensionsOf(value).map((name) => [`Envoys of ${Name}`, `EnvoyExtensions ${name}`]),
  "DiscoveryChain.Get": ({ value }) =>
    Object.values(value.Chain?.Targets ?? {})
      .filter(isForeignTarget)
      .map(({ ID }) => [`upstream ${ID}`, "Peer, Partition or Namespace"]),
  "ConfigEntry.Get": ({ value: { Entry } }) =>
    Entry?.Kind === "ingress-gateway" && usesSds(Entry as IngressGateway)
      ? [[`ingress gateway ${Entry.Name}`, "TLS.SDS"]]
      : [],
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
