/**
 * Reads the certificate authorities of peers. A peer chooses their content, and Envoy refuses a
 * whole update for one invalid value. So invalid parts are left out.
 */
import { X509Certificate } from "node:crypto";
import type { PeerBundle } from "../../mesh/xds/index.ts";
import { oncePer, type TrustBundle } from "../../model/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { optionalSource, readQuery, type SourceOptions } from "./proxy-sources.ts";
import type { Dependencies } from "./shared-sources.ts";

type Read = Dependencies["read"];
interface Context extends SourceOptions {
  readonly config: () => { readonly peeringEnabled: boolean };
}

const TRUST_DOMAIN = /^[a-z0-9][a-z0-9.-]{0,127}$/;
const PARTITION = /^[\w-]{0,64}$/;
const NO_BUNDLES: readonly PeerBundle[] = [];

/** Returns the first certificate of a text, without anything around it; none if it is invalid. */
function certificatesIn(pem: string): readonly string[] {
  try {
    return [new X509Certificate(pem).toString()];
  } catch {
    return [];
  }
}

const validPartOf = oncePer((bundle: TrustBundle): readonly PeerBundle[] => {
  const { PeerName, TrustDomain, ExportedPartition } = bundle;
  const pems = bundle.RootPEMs.flatMap((text) => text.split(/(?=-----BEGIN )/));
  const RootPEMs = pems.flatMap(certificatesIn);
  const isValid = TRUST_DOMAIN.test(TrustDomain) && PARTITION.test(ExportedPartition);
  return isValid && RootPEMs.length > 0
    ? [{ PeerName, TrustDomain, ExportedPartition, RootPEMs }]
    : [];
});

/**
 * Returns the bundle for connections to a peer: null if it has sent none, undefined until that is
 * known.
 */
export function readTrustBundle(
  context: Context,
  Name: string,
  Token: string,
  read: Read,
): PeerBundle | null | undefined {
  if (!context.config().peeringEnabled) return null;
  const value = readQuery(
    context,
    "Peering.TrustBundleRead",
    { ...DEFAULT_QUERY, Token, Name },
    read,
  );
  return value && ((value.Bundle && validPartOf(value.Bundle)[0]) ?? null);
}

/**
 * Returns the valid trust bundles, the oldest first. Peers with the same trust domain get only the
 * roots that all of them have sent. Roots are public, so a peer could otherwise copy those of
 * another one, and add its own.
 */
const withCommonRoots = oncePer((bundles: readonly TrustBundle[]): readonly PeerBundle[] => {
  const byAge = bundles.toSorted((a, b) => a.CreateIndex - b.CreateIndex).flatMap(validPartOf);
  return byAge.flatMap((bundle) => {
    const same = byAge.filter((one) => one.TrustDomain === bundle.TrustDomain);
    const sets = same.map((one) => new Set(one.RootPEMs));
    const RootPEMs = bundle.RootPEMs.filter((pem) => sets.every((pems) => pems.has(pem)));
    return RootPEMs.length === 0 ? [] : [{ ...bundle, RootPEMs }];
  });
});

/**
 * Returns the bundles of the peers that may connect to a service or to a mesh gateway; none until
 * they are known. A bundle with the own trust domain is left out: it would let the peer act as any
 * local service.
 */
export function readClientBundles(
  context: Context,
  request: Readonly<Record<"ServiceName" | "Kind" | "Token", string>>,
  trustDomain: string | undefined,
  read: Read,
): readonly PeerBundle[] {
  if (!context.config().peeringEnabled) return NO_BUNDLES;
  const method = "Peering.TrustBundleListByService";
  const query = { ...DEFAULT_QUERY, ...request };
  const source = optionalSource(context, method, query, "peering-disabled", { Bundles: [] });
  const bundles = read(JSON.stringify([method, request]), source)?.Bundles;
  if (!bundles?.length) return NO_BUNDLES;
  return withCommonRoots(bundles).filter(({ TrustDomain }) => TrustDomain !== trustDomain);
}
