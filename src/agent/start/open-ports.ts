/**
 * Opens the ports on which an agent answers its clients: DNS, HTTP and gRPC. Each function throws
 * `net/bind` if one of its addresses is unavailable.
 */
import { dnsSelection, startDnsServer } from "../../dns/index.ts";
import { startHttpServer, type HttpContext, type HttpServer } from "../../http/index.ts";
import type { Delegate } from "../../rpc/index.ts";
import type { AnswerDns } from "../../server/index.ts";
import { checkDnsAccess, type DnsAccess } from "../identity/dns-access.ts";
import type { Registrations } from "../local/registrations.ts";
import { startGrpcListeners } from "../mesh/grpc-listeners.ts";
import type { Base } from "./base.ts";
import type { Calls } from "./calls.ts";
import type { Cluster } from "./cluster.ts";
import type { MeshCertificates } from "./mesh-certificates.ts";

/**
 * Starts the DNS server, and the check of its token, which updates `access`.
 *
 * @returns the function that answers a query, for the queries that arrive over gRPC
 */
export async function openDnsPorts(
  { scope, platform, logger, metrics: meter, memory, config }: Base,
  { recorder }: Cluster,
  { dnsDelegate, tokenlessDelegate, permissions }: Calls,
  access: DnsAccess,
): Promise<AnswerDns | undefined> {
  let isUsed = false;
  const delegate: Delegate = {
    call(method, args, options) {
      isUsed ||= method === "Health.ServiceNodes";
      return dnsDelegate.call(method, args, options);
    },
  };
  const dns = scope.use(
    await startDnsServer({
      platform,
      logger,
      meter,
      memory,
      config,
      recorder,
      delegate,
    }),
  );

  if (config().dnsAddrs.length > 0 && permissions !== undefined) {
    const stopped = new AbortController();
    scope.defer(() => stopped.abort());
    void checkDnsAccess(
      {
        clock: platform.clock,
        logger,
        config,
        permissions,
        delegate: tokenlessDelegate,
        access,
        isUsed: () => isUsed,
      },
      stopped.signal,
    );
  }
  return dns.handle;
}

/** Starts the HTTP API and the web UI, on the ports for HTTP and HTTPS. */
export async function openHttpPorts(
  { options, scope, platform, logger, metrics: meter, memory, tls, config }: Base,
  { role, rpcRate, recorder }: Cluster,
  { delegate, statusDelegate, cache, permissions, reportFailOpen }: Calls,
  { agent, audit }: Pick<HttpContext, "agent" | "audit">,
): Promise<HttpServer> {
  const http = await startHttpServer({
    platform,
    logger,
    meter,
    memory,
    config,
    delegate,
    statusDelegate,
    cache,
    permissions,
    recorder,
    agent,
    audit,
    reportFailOpen,
    snapshots: rpcRate.limitSnapshots(role.snapshots),
    clusterCreation: role.kind === "server" ? role.clusterCreation : undefined,
    acceptTls: (stream, peer) => tls.acceptHttps(stream, peer),
    logs: { subscribe: (sink) => options.logger.subscribe?.(sink) ?? NO_SUBSCRIPTION },
    readWebUi: options.readWebUi ?? (() => Promise.resolve(undefined)),
    dnsSelection: ({ nodes, excluded }) => dnsSelection({ nodes, excluded, config: config() }),
  });
  return scope.use(http);
}

const NO_SUBSCRIPTION: Disposable = { [Symbol.dispose]: () => {} };

interface GrpcSources {
  readonly local: Registrations;
  readonly mesh: MeshCertificates;
  readonly answerDns: AnswerDns | undefined;
}

/** Listens for Envoys and other gRPC clients. The code behind the ports loads at its first use. */
export function openGrpcPorts(
  { scope, platform, logger, metrics: meter, memory, tls, config }: Base,
  { role }: Cluster,
  { delegate, permissions }: Calls,
  { local: { state }, mesh: { roots, leaves }, answerDns }: GrpcSources,
): Promise<void> {
  return startGrpcListeners(
    {
      platform,
      clock: platform.clock,
      logger,
      meter,
      memory,
      tls,
      config,
      role,
      delegate,
      permissions,
      state,
      roots,
      leaves,
      answerDns,
    },
    scope,
  );
}
