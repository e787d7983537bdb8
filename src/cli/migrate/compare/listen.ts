/** Collects the requests that applications send to an agent, from its debug log. */
import { refused } from "../../../errors/index.ts";
import { deadlineSignal, type Clock } from "../../../platform/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import type { Request } from "./questions.ts";

/** Anyone who can reach the agent adds to its log, so the number of requests needs a limit. */
const REQUESTS_MAX = 10_000;
const DNS_TYPES: Readonly<Record<string, string>> = {
  1: "A",
  5: "CNAME",
  16: "TXT",
  28: "AAAA",
  33: "SRV",
  255: "ANY",
};

export interface LoggedRequests {
  /** The distinct GET requests and DNS questions. */
  readonly requests: readonly Request[];
  /** Whether listening ended early, at the limit of requests. */
  readonly isFull: boolean;
}

/**
 * Reads the agent's log for a while.
 *
 * @throws {RollcallError} if the agent refuses, or ends the stream early
 */
export async function listen(
  api: ApiClient,
  clock: Clock,
  durationMs: number,
): Promise<LoggedRequests> {
  using deadline = deadlineSignal(clock, durationMs, { countsPauses: true });
  const { signal } = deadline;
  const query = Object.entries({ loglevel: "debug", logjson: "true" });
  const chunks = await api.stream({ method: "GET", path: "/v1/agent/monitor", query, signal });

  const found = new Map<string, Request>();
  const decoder = new TextDecoder();
  let rest = "";
  try {
    for await (const chunk of chunks) {
      const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
      rest = lines.pop() ?? "";
      for (const request of lines.flatMap((line) => parseLine(line) ?? [])) {
        found.set(JSON.stringify(request), request);
      }
      if (found.size >= REQUESTS_MAX) deadline.abort();
    }
  } catch {
    // Both the deadline and a lost connection end the stream with an error.
  }

  if (!signal.aborted) throw refused("the agent closed its log stream. Run the command again");
  return { requests: [...found.values()], isFull: found.size >= REQUESTS_MAX };
}

function parseLine(line: string): Request | undefined {
  try {
    const fields = JSON.parse(line) as Readonly<Record<string, unknown>>;
    const { "@message": message, method, url, name } = fields;

    if (message === "Request finished" && method === "GET" && typeof url === "string") {
      const { pathname, searchParams } = new URL(url, "http://agent");
      // Each round of a blocking query has another index, and would count as a new request.
      searchParams.delete("index");
      return { kind: "http", path: decodeURIComponent(pathname), query: [...searchParams] };
    }

    const type = DNS_TYPES[String(fields["type"])];
    if (message !== "request served from client" || typeof name !== "string") return undefined;
    return type === undefined ? undefined : { kind: "dns", name: name.replace(/\.$/, ""), type };
  } catch {
    // The line is not JSON, or its URL is invalid.
    return undefined;
  }
}
