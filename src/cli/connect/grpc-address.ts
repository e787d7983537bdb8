/** Finds the gRPC port of the agent, from which Envoy gets its configuration. */
import { splitHostPort } from "../../encoding/go/index.ts";
import { hostPort } from "../../platform/index.ts";
import { readSelfIfAllowed, type ApiClient } from "../api/api-client.ts";
import { readApiConfig, readAuthorities } from "../api/api-config.ts";
import { Failure, prefixErrors, type CommandContext } from "../base/command.ts";
import type { GrpcAddress } from "./envoy-bootstrap.ts";

const DEFAULT_PORT = 8502;
const WILDCARD = /^tcp:\/\/(?:0\.0\.0\.0|\[::\]):(\d+)$/;

/**
 * Finds the address and the TLS settings with which Envoy reaches the agent's gRPC port.
 *
 * @throws {Failure} if the agent has no gRPC port, or its authority is unknown
 */
export async function findGrpcAddress(
  context: CommandContext,
  api: ApiClient,
): Promise<GrpcAddress> {
  const { flags, platform } = context;
  const { remote, certificates } = await readApiConfig(context);
  const url =
    flags.text("grpc-addr") ||
    platform.host.env("CONSUL_GRPC_ADDR") ||
    (await askAgent(context, api, "path" in remote ? "127.0.0.1" : remote.host));
  const [, scheme = "", rest = url] = /^(\w+):\/\/(.*)$/.exec(url) ?? [];
  const ofGrpc = await findAuthorities(context);
  // The address of a socket cannot request TLS.
  if (scheme === "unix") {
    return { address: { path: rest }, ...(ofGrpc === "" ? {} : { authorities: ofGrpc }) };
  }
  const address = await resolveAddress(context, rest);
  if (scheme !== "https") return { address };
  const { ca = "", cert, key } = certificates;
  const authorities = ofGrpc || ca;
  if (authorities === "") {
    throw new Failure(
      "gRPC over TLS requires the CA certificate: set -ca-file, or enable the agent's plaintext port (ports.grpc)",
    );
  }
  // With `-bootstrap`, omit the client certificate and key. Schedulers run that command with their
  // own key, and pass the output to the service.
  if (cert === undefined || key === undefined || flags.bool("bootstrap")) {
    return { address, authorities };
  }
  return { address, authorities, client: { cert, key } };
}

/**
 * Returns the URL of a gRPC listener. One without TLS comes first, since it needs no certificates.
 *
 * @param host of the agent's HTTP API
 */
async function askAgent({ stderr }: CommandContext, api: ApiClient, host: string): Promise<string> {
  const self = await readSelfIfAllowed(api);
  if (self === undefined) {
    const guess = hostPort({ host, port: DEFAULT_PORT });
    stderr(
      `The token needs agent:read to look up the gRPC port. Using ${guess} without TLS; set -grpc-addr to use a different address.\n`,
    );
    return guess;
  }
  const { GRPCAddrs, GRPCTLSAddrs } = self.DebugConfig;
  const isTls = (GRPCAddrs ?? []).length === 0;
  const urls = ((isTls ? GRPCTLSAddrs : GRPCAddrs) ?? []).map((url) =>
    url.replace(WILDCARD, (_, port: string) => `tcp://${hostPort({ host, port: Number(port) })}`),
  );
  const url = urls.find((one) => one.startsWith(`tcp://${host}:`)) ?? urls[0];
  if (url !== undefined) return isTls ? url.replace("tcp:", "https:") : url;
  throw new Failure(
    "The agent has no gRPC port for Envoy to fetch its configuration from. Set ports.grpc or ports.grpc_tls and restart the agent.",
  );
}

/** Reads the file or directory that the flags or variables for gRPC name; "" if all are unset. */
async function findAuthorities({ flags, platform }: CommandContext): Promise<string> {
  const file = flags.text("grpc-ca-file") || (platform.host.env("CONSUL_GRPC_CACERT") ?? "");
  const folder = flags.text("grpc-ca-path") || (platform.host.env("CONSUL_GRPC_CAPATH") ?? "");
  return file === "" && folder === "" ? "" : readAuthorities(file, folder, platform.disk);
}

/** Parses `host:port`. Envoy needs an IP address. */
export async function resolveAddress(
  { platform }: CommandContext,
  given: string,
): Promise<{ readonly host: string; readonly port: number }> {
  const parsed = splitHostPort(given);
  if (typeof parsed === "string") throw new Failure(`Invalid Consul HTTP address: ${parsed}`);
  const name = parsed.host === "localhost" ? "127.0.0.1" : parsed.host;
  const [host] = await prefixErrors("Error", platform.network.resolve(name));
  return { host, port: Number(parsed.port) };
}
