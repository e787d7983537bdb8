/** Creates the caches for the certificates of the service mesh, and connects them to TLS. */
import { CaRootsCache } from "../mesh/ca-roots.ts";
import { LeafCertificates } from "../mesh/leaf-certificates.ts";
import type { Base } from "./base.ts";
import type { Calls } from "./calls.ts";

/** The certificates that the HTTP API and the proxies of an agent share. */
export interface MeshCertificates {
  readonly roots: CaRootsCache;
  readonly leaves: LeafCertificates;
}

/**
 * Creates the caches of the mesh's root and leaf certificates. Neither cache calls a server before
 * its first use.
 */
export function createMeshCertificates(
  { scope, platform, config, memory, tls, autoTls }: Base,
  { delegate, tokenlessDelegate }: Calls,
): MeshCertificates {
  const { datacenter, acl, connect, autoConfig } = config();
  const roots = scope.use(new CaRootsCache({ clock: platform.clock, delegate }));
  const leaves = scope.use(
    new LeafCertificates({ platform, delegate: tokenlessDelegate, datacenter, roots }),
  );
  if (acl.enabled) memory.sweeps.add(() => void leaves.sweep());

  // The roots also sign the certificates that servers issue to client agents. So such a client
  // agent renews its certificate for a new root, and such a server trusts the roots.
  autoTls.followRoots(roots);
  if (connect.signsClientAgents || autoConfig.authorization !== undefined) {
    scope.use(
      roots.follow(({ TrustDomain: trustDomain, Roots }) => {
        const authorities = (Roots ?? []).map(({ RootCert }) => RootCert).join("\n");
        tls.trustClientAgents({ trustDomain, authorities });
      }),
    );
  }
  return { roots, leaves };
}
