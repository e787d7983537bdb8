/**
 * Logs failed handshakes, and connections that a server refuses, with their cause and what to
 * change. Equal failures with the same host are logged once a minute.
 */
import { RepeatLimit, type Clock, type LogFields, type Logger } from "../platform/index.ts";

/** The first entry whose pattern matches the message and the error gives the advice. */
const ADVICE: ReadonlyArray<readonly [pattern: RegExp, advice: string]> = [
  [
    /no certificates configured/,
    "set cert_file and key_file on this agent, or connect without TLS",
  ],
  [
    /unrecognized name/,
    "the server has no certificate: set its cert_file and key_file, or unset verify_outgoing",
  ],
  [
    /^server closed a connection without TLS/,
    "if this repeats, set verify_outgoing on this agent: the server may accept only TLS",
  ],
  [
    /^server closed a connection without a certificate|certificate required/,
    "if this repeats, set cert_file and key_file on this agent: the server may require a certificate",
  ],
  [
    /^server closed a connection with a certificate|^client closed|remote error: tls: (bad|unknown|revoked|unsupported) /,
    "the other side may not accept this agent's certificate: check its log",
  ],
  [
    /^Non-TLS connection/,
    "set verify_outgoing on the other agent, because verify_incoming is set here",
  ],
  [/didn't provide a certificate/, "clients need a certificate, because verify_incoming is set"],
  [
    /does not look like a TLS handshake/,
    "one side uses TLS and the other does not: compare verify_outgoing and the ports",
  ],
  [/expired or is not yet valid/, "renew the certificate, and compare the clocks of both machines"],
  [/expired certificate/, "renew this agent's certificate"],
  [
    /certificate is valid for/,
    "verify_server_hostname requires certificates for server.<datacenter>.<domain>",
  ],
  [
    /unknown (certificate )?authority/,
    "ca_file must contain the authority that signed the other side's certificate; if it does, run rollcall validate on that agent",
  ],
  [
    /incompatible key usage/,
    "the extendedKeyUsage, keyUsage or nsCertType of the other side's certificate excludes its role: rollcall validate on that agent shows which",
  ],
  [/unsupported versions|protocol version/, "compare tls_min_version on both sides"],
  [/EOF/, "the other side closed the connection: check its log"],
];

/** The errors of a connection that the other side has closed. Timing decides which one occurs. */
const CLOSED = /^EOF$|ECONNRESET|EPIPE/;

export class HandshakeLog {
  readonly #logger: Logger;
  readonly #limit: RepeatLimit;

  constructor(clock: Clock, logger: Logger) {
    this.#logger = logger;
    this.#limit = new RepeatLimit(clock);
  }

  /**
   * Logs a failed handshake, unless the same failure was logged for this host recently.
   *
   * @param error "" if the message says what has failed
   * @param host the other side
   * @param fields identify the connection
   * @param cause tells failures with the same message apart
   */
  add(
    message: string,
    error: string,
    host: string,
    fields: LogFields,
    cause = CLOSED.test(error) ? "closed" : error,
  ): void {
    const limited = this.#limit.admit(`${message} ${cause} ${host}`);
    if (limited === undefined) return;
    const advice = ADVICE.find(([pattern]) => pattern.test(`${message}: ${error}`))?.[1];
    this.#logger.warn(message, {
      ...fields,
      ...(error === "" ? {} : { error }),
      ...(advice === undefined ? {} : { advice }),
      ...limited,
    });
  }
}
