/** The errors of servers as Consul 1.8 words them, for agents with `api_compatibility = "1.8"`. */

const TEXTS: readonly (readonly [current: RegExp, legacy: string])[] = [
  [/^((?:rpc error making call: ){0,16})(?:raft )?apply failed: /, "$1"],
  [/Unknown service ID ('[^']*') for check ID /, "Unknown service $1 for check "],
  [/(?<=Must provide service name) \(Service\.Service\) when service ID is provided$/, " with ID"],
  [
    /\t\* Port or SocketPath must be set for a connect-proxy\n(\t\* Proxy\.DestinationServiceName .*\n)?/,
    "$1\t* Port must be set for a Connect proxy\n",
  ],
];

/** Returns other texts unchanged, also those that a server of Consul 1.8 has sent. */
export const legacyServerError = (text: string): string =>
  TEXTS.reduce((result, [current, legacy]) => result.replace(current, legacy), text);
