/**
 * ConnectCA: the certificate authority of the service mesh. Its code is loaded at the first use.
 */
import { MANAGE_ALL, requireAccess, requireChoices, type ResolvedToken } from "../../acl/index.ts";
import type { AlternativeNames, SpiffeId } from "../../mesh/csr/index.ts";
import { refused } from "../../errors/index.ts";
import { withoutPrivateKey, type CaRoots } from "../../model/index.ts";
import type { QueryOptions } from "../../rpc/index.ts";
import { indexRow } from "../state/index.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { caOf, type EndpointContext, type Handlers } from "./handler.ts";

/** The caller of every request without access control. */
const ANYONE: ResolvedToken = { accessor: "", authorizer: MANAGE_ALL };
/**
 * The length of a certificate request above which the caller needs `service:write` on some service.
 * Only gateways send longer requests. Parsing one can take 60 ms, and precedes the check of its
 * names.
 */
const SHORT_REQUEST_CHARS = 16_384;

/**
 * Returns a function that checks whether a caller may have a certificate with these names.
 *
 * @throws {RollcallError} `request/forbidden` for an unknown token, and for a long request of a
 *   caller that may write no service
 */
async function nameAuthorizer(
  { acl, ca, store }: EndpointContext,
  token: string,
  csr: string,
): Promise<(id: SpiffeId, names: AlternativeNames) => void> {
  const caller = acl === undefined ? ANYONE : await acl.tokens.resolve(token);
  if (csr.length > SHORT_REQUEST_CHARS && !caller.authorizer.allowsAny("service", "write")) {
    requireAccess(caller, "service", "any service", "write");
  }
  return (id, { dnsNames, ipAddresses }) => {
    const { find } = store.view().configEntries;
    // `find` ignores upper and lower case, but permissions do not. So the entry's name must match
    // exactly.
    const isGateway =
      id.kind === "service" &&
      [find("ingress-gateway", id.service), find("api-gateway", id.service)].some(
        (entry) => entry?.Name === id.service,
      );
    requireChoices(caller, {
      certificate: { id, hosts: [...dnsNames, ...ipAddresses], isGateway },
    });
    // The certificate of an agent can have any host names, and the token of each machine may
    // request one.
    if (id.kind === "agent" && ca?.signsAgents !== true) {
      throw refused(
        "agent certificates require auto_encrypt.allow_tls or auto_config.authorization on the servers",
      );
    }
  };
}

const roots = queryHandler<QueryOptions, CaRoots>(() => ({
  cacheKey: cacheKeyOf("ConnectCA.Roots"),
  evaluate: (view) => view.ca.publicRoots(),
  index: (indexes) => indexes.index(indexRow.caRoots),
}));

export const connectCaHandlers: Handlers<"ConnectCA"> = {
  "ConnectCA.Roots": async (context, args, signal) => {
    await caOf(context).created();
    return roots(context, args, signal);
  },
  "ConnectCA.Sign": async (context, { CSR, Token = "" }) => {
    const authority = await caOf(context).authority();
    return authority.sign(CSR, await nameAuthorizer(context, Token, CSR));
  },
  "ConnectCA.SignIntermediate": async (context, { CSR }) =>
    (await caOf(context).authority()).signIntermediate(CSR),
  "ConnectCA.ConfigurationGet": async (context) => {
    await caOf(context).created();
    const configuration = context.store.view().ca.configuration();
    if (configuration === undefined) throw refused("internal error: CA provider is nil");
    return withoutPrivateKey(configuration);
  },
  "ConnectCA.ConfigurationSet": async (context, { Config }) => {
    if (Config === null) throw refused("Config is missing");
    await (await caOf(context).authority()).configure(Config);
  },
};
