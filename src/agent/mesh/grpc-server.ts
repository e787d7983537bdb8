/**
 * The services behind the gRPC ports: the configuration of Envoys, and on servers those for
 * programs without an agent.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { adsService, loadMessageTypes, type ProxySource } from "../../mesh/xds/index.ts";
import { createPublicServer, type GrpcServer } from "../../grpc/index.ts";
import { LimitLog } from "../../limits/index.ts";
import type { DisposableScope, Meter, Platform } from "../../platform/index.ts";
import type { AnswerDns } from "../../server/index.ts";
import type { Role } from "../role/role.ts";
import { withCatalogProxies } from "./catalog-proxies.ts";
import { ProxyConfigurations, type ProxyConfigurationsOptions } from "./proxy-configurations.ts";

export interface GrpcServerOptions extends Omit<
  ProxyConfigurationsOptions,
  "config" | "scheduler" | "limitLog"
> {
  readonly role: Role;
  readonly answerDns: AnswerDns | undefined;
  readonly meter: Meter;
  readonly platform: Platform;
  readonly config: () => RuntimeConfig;
}

/**
 * Creates the gRPC server with its services.
 *
 * @param scope disposes of the server and its parts
 */
export async function createGrpcServer(
  options: GrpcServerOptions,
  scope: DisposableScope,
): Promise<GrpcServer> {
  const { role, answerDns, platform } = options;
  const { scheduler } = platform;
  await loadMessageTypes(() => scheduler.yield("bulk", "proxies"));
  const mesh = { ...options, scheduler, limitLog: new LimitLog(options) };
  let source: ProxySource = scope.use(new ProxyConfigurations(mesh));
  if (role.kind === "server") source = scope.use(withCatalogProxies(source, role.instances, mesh));
  const services = [
    adsService({ ...options, scheduler, source }),
    ...(role.kind === "server" ? await role.loadGrpcServices(answerDns) : []),
  ];
  const refusalOf = (name: string): string =>
    `unknown service ${name}${role.kind === "server" ? "" : " on a client agent"}`;
  return scope.use(createPublicServer({ ...options, scheduler, services, refusalOf }));
}
