/** The running Consul agent: its settings, its ports, and the limit on requests to it. */
import type { ValueOf } from "../../../api/index.ts";
import { loadConfig, type RuntimeConfig } from "../../../config/index.ts";
import { PORT_MAX, splitHostPort } from "../../../encoding/go/index.ts";
import { classifyError, messageOf, refused } from "../../../errors/index.ts";
import { deadlineSignal, pause, type Clock, type IpAddress } from "../../../platform/index.ts";
import type { ApiClient } from "../../api/api-client.ts";
import type { ApiConfig } from "../../api/api-config.ts";
import { Failure, prefixErrors, type CommandContext } from "../../base/command.ts";
import { USUAL_FLAGS } from "../check.ts";
import { missingPermission } from "../read-cluster.ts";
import { ask, type Answer, type AskOptions, type Target } from "./ask.ts";
import type { Request } from "./questions.ts";

const FIRST_RESPONSE_MS = 30_000;
type Self = ValueOf<"GET /v1/agent/self">;

export interface LiveAgent {
  readonly api: ApiClient;
  readonly version: string;
  readonly config: RuntimeConfig;
  readonly options: Omit<AskOptions, "token">;
  /** Waits until the rate allows another request. `ask` calls it by itself. */
  pace(): Promise<void>;
  /** @throws {RollcallError} if the agent does not answer, is overloaded, or has no leader */
  ask(request: Request, token: string): Promise<Answer>;
}

/**
 * Reads the agent's identity and its configuration files, and tries its DNS port.
 *
 * @param rate the most requests per second
 * @throws {Failure}
 */
export async function connectLiveAgent(
  context: CommandContext,
  api: ApiClient,
  remote: ApiConfig["remote"],
  rate: number,
): Promise<LiveAgent> {
  const { clock, network } = context.platform;
  const pace = createPacer(clock, rate);
  await pace();
  const self = await prefixErrors("Error querying Consul agent", readSelf(api, clock));
  const config = await prefixErrors("Error reading the configuration", readConfig(context, self));

  const dns = dnsAddress(context.flags.text("dns-addr"), remote, self.DebugConfig.DNSPort);
  const target: Target = { api, network, dns };
  const domains = (dns === undefined ? [] : [config.dnsDomain, config.dnsAltDomain])
    .map((domain) => domain.toLowerCase().replace(/\.$/, ""))
    .filter(Boolean);
  const options = { clock, domains, addressLimit: config.dns.aRecordLimit };

  const askPaced: LiveAgent["ask"] = async (request, token) => {
    await pace();
    const answer = await ask(target, request, { ...options, token });
    requireAvailable(answer);
    return answer;
  };
  for (const name of domains) {
    await askPaced({ kind: "dns", name, type: "SOA" }, "").catch((error: unknown) => {
      throw new Failure(
        `Error querying the agent's DNS port: ${messageOf(error)}. Pass its address with -dns-addr, or skip DNS with -dns-addr=none`,
      );
    });
  }
  return { api, version: self.Config.Version, config, options, pace, ask: askPaced };
}

/** Returns a function whose calls, one after the other, resolve at most `rate` times a second. */
function createPacer(clock: Clock, rate: number): () => Promise<void> {
  const { signal } = new AbortController();
  let nextMs = -Infinity;
  return async () => {
    while (clock.now() < nextMs) await pause(clock, nextMs - clock.now(), signal);
    nextMs = clock.now() + 1000 / rate;
  };
}

function requireAvailable({ status, body }: Answer): void {
  if (status === 429 || status === 503) {
    throw refused(`Consul is overloaded (status ${status}). Try again with a lower -rate`);
  }
  const reason = status === 500 ? classifyError(String(body)).reason : undefined;
  if (reason === "no-leader" || reason === "no-servers") {
    throw refused("the agent can't reach a leader. Try again when the cluster is healthy");
  }
}

async function readSelf(api: ApiClient, clock: Clock): Promise<Self> {
  const notAnAgent = refused(`${api.origin} is not a Consul agent's HTTP API. Check -http-addr`);
  using deadline = deadlineSignal(clock, FIRST_RESPONSE_MS);
  const { signal } = deadline;
  const response = await api.request("GET /v1/agent/self", { signal }).catch((error: unknown) => {
    throw signal.aborted ? notAnAgent : error;
  });

  if (response.reason === "permission-denied") {
    throw missingPermission('agent_prefix "" { policy = "read" }', "read the agent's settings");
  }
  if (!response.text(404).includes('"DebugConfig"')) throw notAnAgent;
  return response.value();
}

/** Loads the files. The agent itself reports the settings that often come from flags. */
async function readConfig(
  { args, platform }: CommandContext,
  { Config, DebugConfig }: Self,
): Promise<RuntimeConfig> {
  const policy = DebugConfig.ACLResolverSettings.ACLDefaultPolicy;
  const { config } = await loadConfig({
    platform,
    argv: args.map((path) => `-config-dir=${path}`),
    received: {
      ...USUAL_FLAGS,
      domain: DebugConfig.DNSDomain || undefined,
      acl: { enabled: DebugConfig.ACLsEnabled, default_policy: policy || undefined },
    },
    settings: { datacenter: Config.Datacenter, node_name: Config.NodeName },
  });
  return config;
}

function dnsAddress(
  given: string,
  remote: ApiConfig["remote"],
  port: number,
): IpAddress | undefined {
  if (given === "none" || (given === "" && port <= 0)) return undefined;
  if (given === "") return { host: "host" in remote ? remote.host : "127.0.0.1", port };

  const parts = splitHostPort(given);
  if (typeof parts === "string" || !/^\d+$/.test(parts.port) || Number(parts.port) > PORT_MAX) {
    throw new Failure("The -dns-addr flag must be host:port or none");
  }
  return { host: parts.host, port: Number(parts.port) };
}
