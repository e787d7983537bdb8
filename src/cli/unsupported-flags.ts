/** The flags of Consul's commands that Rollcall refuses. */

/** Reasons by the beginning of `command -flag`. */
const REASONS: Readonly<Record<string, string>> = {
  "connect envoy -expose-servers": "servers do not federate through mesh gateways",
  "connect envoy -node-name": "register the proxy with an agent, and use -proxy-id alone",
  "connect proxy -pprof-addr": "the proxy has no profiler, but -metrics-addr serves its metrics",
  "login -aws-": "there is no auth method for AWS identities",
};

/** Returns the error of the flag parser, or a better one if it is about a flag of Consul. */
export function explainFlagError(command: string, error: string): string {
  const [, flag] = /^flag provided but not defined: (-\S+)$/.exec(error) ?? [];
  const [, reason] =
    Object.entries(REASONS).find(([start]) => `${command} ${flag}`.startsWith(start)) ?? [];
  return reason === undefined ? error : `The flag ${flag} is not supported: ${reason}.`;
}
