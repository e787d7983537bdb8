/** Says what to do when a command gets no response from its agent. */
import type { ApiConfig } from "./api-config.ts";

const SETTING = "-http-addr or CONSUL_HTTP_ADDR";

/** The advice for the messages of Go's HTTP client. The first matching row applies. */
const ADVICE: readonly (readonly [message: RegExp, advice: string])[] = [
  [
    /^proxyconnect/,
    "The proxy cannot be reached. Check HTTP_PROXY and HTTPS_PROXY, or add the\nagent's host to NO_PROXY.",
  ],
  [
    /connection refused|no such file/,
    `No agent is listening at this address. Start one, for example with\n"rollcall agent -dev", or specify another with ${SETTING}.`,
  ],
  [
    /^dial unix .*permission denied/,
    "Run the command as a user with write access to the agent's socket.",
  ],
  [/\blookup /, `The hostname cannot be resolved. Check ${SETTING}.`],
  [
    /^dial |i\/o timeout/,
    `The agent cannot be reached. Check that its machine is up, that firewalls allow\nthe port, and that ${SETTING} is correct.`,
  ],
  [
    /HTTP response to HTTPS|not look like a TLS|wrong version number/,
    "This port does not use TLS. Use the agent's HTTPS port, or an address that\nbegins with http://.",
  ],
  [
    /certificate is valid for|not valid for any names|IP SANs/,
    "Set -tls-server-name to a name in the agent's certificate.",
  ],
];

/** Returns the advice for the message of a failed request, or undefined if there is none. */
export function connectionAdvice(
  message: string,
  { tls }: Pick<ApiConfig, "tls">,
): string | undefined {
  const [, advice] = ADVICE.find(([pattern]) => pattern.test(message)) ?? [];
  if (advice !== undefined || !/EOF|malformed HTTP|connection reset/.test(message)) return advice;

  const closed = `The connection closed without a valid response. Check the agent's log and verify\nthat ${SETTING} points to its HTTP API.`;
  return tls === undefined
    ? `${closed}\nIf that port uses TLS, begin the address with https://.`
    : closed;
}
