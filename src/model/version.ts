/** Rollcall's version. */
export const VERSION = "4.0.0";
/**
 * The last release, which is the earliest version that can run beside this one. It equals `VERSION`
 * until the next release gets its number.
 *
 * It does not limit what this version reads: every later release opens all that 3.0.0 has stored,
 * without steps through the releases between.
 */
export const PREVIOUS_VERSION = "3.0.0";
/**
 * The compatible Consul release, reported in `/v1/agent/self`, member tags and service metadata.
 */
export const CONSUL_VERSION = "1.16.4";
/** The date that Consul reports if it was built without one. */
export const BUILD_DATE = "1970-01-01T00:00:01Z";
/** The gossip tag with Rollcall's version. The tag `build` has Consul's. */
export const ROLLCALL_TAG = "rollcall";

/** Compares versions of the form `1.16.4`. */
export function isAtLeast(version: string, minimum: string): boolean {
  const least = minimum.split(".").map(Number);
  const differences = version.split(".").map((part, at) => Number(part) - (least[at] ?? 0));
  return (differences.find((difference) => difference !== 0) ?? 0) >= 0;
}

/**
 * The releases of Envoy that the tests run, the newest first. Nomad starts the image of the first
 * one.
 */
export const ENVOY_VERSIONS = ["1.40.2", "1.39.3", "1.38.3", "1.37.0", "1.36.4"] as const;
