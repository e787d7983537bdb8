/** Sends a question to Consul or to the private copy, and decodes the answer. */
import { decode, encode, type DecodedRecord } from "dns-packet";
import { parseJson } from "../../../encoding/json/index.ts";
import { messageOf, refused } from "../../../errors/index.ts";
import {
  deadlineSignal,
  ioTimeout,
  type Clock,
  type IpAddress,
  type Network,
} from "../../../platform/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import type { Request } from "./questions.ts";

const TIMEOUT_MS = 60_000;
/** These headers depend on the server that answers, so only their presence is compared. */
const VARYING_HEADERS = /^x-consul-(index|lastcontact)$/;
/** DNS records that are longer than this as JSON may not have fit into one message. */
const COMPLETE_MAX_CHARACTERS = 48_000;

/** The ports of an agent. */
export interface Target {
  readonly api: ApiClient;
  readonly network: Network;
  readonly dns: IpAddress | undefined;
}

export interface AskOptions {
  /** The clock of the timeout. */
  readonly clock: Clock;
  readonly token: string;
  readonly domains: readonly string[];
  /** `dns_config.a_record_limit`, or 0. */
  readonly addressLimit: number;
}

export interface Answer {
  /** The HTTP status, or the name of the DNS response code. */
  readonly status: number | string;
  readonly headers: Readonly<Record<string, unknown>>;
  /** The decoded JSON, the DNS records by section, or else the text. */
  readonly body: unknown;
  /** `X-Consul-Index`, or 0. */
  readonly index: number;
}

/**
 * Returns an agent's answer, whatever its status.
 *
 * @throws {RollcallError} if there is none. The message omits the URL, which can have secrets.
 */
export async function ask(target: Target, request: Request, options: AskOptions): Promise<Answer> {
  using deadline = deadlineSignal(options.clock, TIMEOUT_MS, { timeoutError: ioTimeout });
  const { signal } = deadline;
  try {
    if (request.kind === "dns") {
      return decodeDns(await exchangeDns(target, request, signal), options);
    }

    const response = await target.api.send({
      ...request,
      method: "GET",
      token: options.token,
      signal,
    });
    const headers = [...response.headers]
      .filter(([name]) => name === "content-type" || name.startsWith("x-consul-"))
      .map(([name, value]) => [name, VARYING_HEADERS.test(name) || value] as const);
    const isJson = response.headers.get("content-type") === "application/json";
    return {
      status: response.status,
      headers: Object.fromEntries(headers),
      body: isJson && response.body !== "" ? parseJson(response.body) : response.body,
      index: Number(response.index),
    };
  } catch (error) {
    throw refused(messageOf(signal.aborted ? signal.reason : error).replace(/^Get "\S*": /, ""));
  }
}

/** Asks over TCP, because an answer over UDP has only a few random instances. */
async function exchangeDns(
  { network, dns }: Target,
  { name, type }: Request & { kind: "dns" },
  signal: AbortSignal,
): Promise<Uint8Array> {
  if (dns === undefined) throw new Error("the agent has no DNS address");
  const questions = [{ name, type, class: "IN" }];
  const query = encode({ type: "query", id: 1, flags: 0, questions, additionals: [] });

  const stream = await network.connect(dns, { signal });
  signal.addEventListener("abort", () => stream.destroy());
  stream.write(Buffer.concat([Uint8Array.of(query.length >> 8, query.length & 0xff), query]));

  let received = Buffer.alloc(0);
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    received = Buffer.concat([received, chunk]);
    const isComplete = received.length > 2 && received.length >= 2 + received.readUInt16BE(0);
    if (isComplete) return received.subarray(2);
  }
  throw new Error("the connection closed before the DNS response arrived");
}

function decodeDns(bytes: Uint8Array, { domains, addressLimit }: AskOptions): Answer {
  const message = decode(bytes);
  // Records outside Consul's domains come from recursors, which the copy cannot reach.
  const isOwn = ({ name }: DecodedRecord): boolean =>
    domains.some((domain) => `.${name.toLowerCase()}`.endsWith(`.${domain}`));
  const section = (records: readonly DecodedRecord[]) => records.filter(isOwn).flatMap(toFields);
  const Answer = section(message.answers);
  const all = {
    Answer,
    Authority: section(message.authorities),
    Additional: section(message.additionals),
  };

  // An agent that cannot send all instances picks some at random.
  const { Type, TTL } = Answer[0] ?? {};
  let body: unknown = all;
  if (JSON.stringify(all).length > COMPLETE_MAX_CHARACTERS) body = { Type, TTL };
  else if (addressLimit > 0 && Answer.length === addressLimit) {
    body = { Type, TTL, Count: addressLimit };
  }
  return { status: message.rcode, headers: { authoritative: message.flag_aa }, body, index: 0 };
}

function toFields(record: DecodedRecord): Readonly<Record<string, unknown>>[] {
  if (record.type === "OPT") return [];
  const common = { Name: record.name, Type: record.type, TTL: record.ttl };
  if (record.type === "SRV") {
    const { target, port, weight, priority } = record.data;
    return [{ ...common, Target: target, Port: port, Weight: weight, Priority: priority }];
  }
  // The serial number is the current time.
  if (record.type === "SOA") return [{ ...common, Zone: { ...record.data, serial: 0 } }];
  if (record.type === "TXT") return [{ ...common, Text: record.data.join("") }];
  return [{ ...common, Address: record.data }];
}
