/** A certificate authority whose commands are applied at once, and requests for certificates. */
import { generateKeyPairSync } from "node:crypto";
import { createCertificateRequest, type AlternativeNames } from "../../mesh/csr/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import type { CaContext } from "../endpoints/index.ts";
import { Store } from "../state/index.ts";
import { CertificateAuthority, type CertificateAuthorityOptions } from "./certificate-authority.ts";

export const CLUSTER_ID = "11111111-2222-3333-4444-555555555555";
export const TRUST_DOMAIN = `${CLUSTER_ID}.consul`;
export const serviceUri = (service: string): string =>
  `spiffe://${TRUST_DOMAIN}/ns/default/dc/dc1/svc/${service}`;

export function authorityUnderTest(
  store = new Store(),
  overrides: Partial<CertificateAuthorityOptions> = {},
) {
  const platform = simPlatform({ seed: 1 });
  const authority = new CertificateAuthority({
    platform,
    logger: noLogger,
    store,
    datacenter: "dc1",
    domain: "consul.",
    primary: undefined,
    initialProvider: "consul",
    // Consul stores unknown settings too.
    initialConfig: { ClusterID: CLUSTER_ID, Comment: "needs-permission" },
    apply: async (command) => {
      const result = store.apply(store.lastIndex + 1, command);
      if (result.kind === "refused") throw result.error;
      return result.value;
    },
    ...overrides,
  });
  return { authority, store, platform };
}

/** Returns the `ca` of an `EndpointContext`, for `endpointsUnderTest`. */
export function caContextOf({
  platform,
  store,
}: Pick<CertificateAuthorityOptions, "platform" | "store">): CaContext {
  const { authority } = authorityUnderTest(store, { platform });
  return {
    authority: async () => authority,
    created: () => authority.initialize(),
    signsAgents: true,
  };
}

const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });

/** Returns a request for a certificate with these names. */
export const requestFor = (names: Partial<AlternativeNames>): string =>
  createCertificateRequest({ uris: [], ...names }, privateKey);
