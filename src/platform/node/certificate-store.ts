/** The authorities in the Windows certificate store or the macOS keychain. */

/** The part of `node:tls` that lists authorities. */
interface AuthorityLists {
  readonly rootCertificates: readonly string[];
  /** Node 20 lacks this function. */
  getCACertificates?(type: "system"): readonly string[];
}

/**
 * Returns the authorities that the system trusts, as PEM. Node's built-in list is included, because
 * Windows downloads public roots only on demand, and Node does not read Apple's own roots.
 *
 * @returns undefined on a system that keeps its authorities in files
 */
export function storedAuthorities(
  os: NodeJS.Platform,
  tls: AuthorityLists,
): readonly string[] | undefined {
  if (os !== "win32" && os !== "darwin") return undefined;
  return [...(tls.getCACertificates?.("system") ?? []), ...tls.rootCertificates];
}
