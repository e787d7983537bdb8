/** The connections of a server to other servers, and its calls to other datacenters. */
import { requireAccess } from "../../acl/index.ts";
import {
  negotiateType,
  requireResponse,
  RpcPool,
  type DialServer,
  type EventFire,
  type KeyringRequest,
  type KeyringResponse,
  type RemoteServer,
} from "../../rpc/index.ts";
import { localMeshGateways } from "../endpoints/index.ts";
import {
  DatacenterRouter,
  forwardKeyringRequest,
  forwardToDatacenter,
} from "../routing/datacenter-router.ts";
import type { ServerPermissions } from "../routing/server-permissions.ts";
import type { Store } from "../state/index.ts";
import type { ServerSetup } from "../server-setup.ts";

const NO_BYTES = new Uint8Array(0);

/** Returns the function that connects to the RPC port of a server in any datacenter. */
export function serverDial({ config, tls, gateways }: ServerSetup): DialServer {
  return async (address, datacenter, signal, target) => {
    if (gateways === undefined || target === undefined || datacenter === config.datacenter) {
      return tls.connect(address, datacenter, signal);
    }
    return negotiateType(target.type, (protocol) =>
      gateways.connect(target.name, protocol, signal),
    );
  };
}

/** Creates the router that selects the server to call in each other datacenter. */
export function createDatacenterRouter({
  platform,
  config: { datacenter },
  pool,
  gateways,
  scope,
}: ServerSetup): DatacenterRouter {
  return scope.use(
    new DatacenterRouter({
      own: datacenter,
      isRoutedByName: gateways !== undefined,
      ownName: pool.wan.ownName,
      random: platform.random.fork("datacenters"),
      members: () => pool.wan.members(),
      subscribe: (listener) => pool.wan.subscribe(listener),
      coordinates: () => pool.wan.coordinates(),
    }),
  );
}

export function createRpcPool(
  setup: ServerSetup,
  store: Store,
  datacenters: DatacenterRouter,
): RpcPool {
  const { platform, logger, config, currentConfig, tls, scope } = setup;
  setup.gateways?.useCatalog(() => {
    const view = store.view();
    const primary = view
      .federationStates()
      .find((one) => one.Datacenter === config.primaryDatacenter);
    return { local: localMeshGateways(view), primary: primary?.MeshGateways ?? [] };
  });
  const rpc = scope.use(
    new RpcPool({
      memory: setup.memory,
      clock: platform.clock,
      scheduler: platform.scheduler,
      logger: logger.named("rpc"),
      datacenter: config.datacenter,
      ownAddress: config.advertiseAddr,
      dial: serverDial(setup),
      onRefused: tls.refused,
      // Callers with short timeouts give up before their calls fail, and so report no failure.
      onUnavailable: (server) => {
        const { datacenter = config.datacenter } = server;
        if (datacenter !== config.datacenter) datacenters.markFailed(datacenter, server);
      },
      blocking: config,
      timeoutMs: () => currentConfig().limits.rpcClientTimeoutMs,
    }),
  );
  scope.use(tls.onChange("dialer", () => rpc.replaceConnections()));
  return rpc;
}

export interface Wan {
  readonly datacenters: DatacenterRouter;
  /** Calls the servers of a datacenter one after the other, until one receives the request. */
  readonly forward: <R>(name: string, call: (server: RemoteServer) => Promise<R>) => Promise<R>;
  /**
   * Like `forward`, for a request that must not be repeated. While there is a choice, a server must
   * first respond to a ping, so that the request is not lost on a server that has failed.
   */
  readonly forwardOnce: Wan["forward"];
  /** Calls a server of another datacenter. */
  readonly call: RpcPool["call"];
  readonly tokenForOtherDatacenter: (token: string) => Promise<string>;
  /** Applies a keyring request in all datacenters. */
  readonly keyring: (request: KeyringRequest) => Promise<readonly KeyringResponse[]>;
  /** Fires a user event in the datacenter that it names. */
  readonly fireEvent: (event: EventFire) => Promise<void>;
}

/**
 * Creates the functions with which this server calls other datacenters.
 *
 * @param tokens undefined if access control is disabled
 */
export function connectDatacenters(
  { logger, meter, config: { datacenter }, pool }: ServerSetup,
  rpc: RpcPool,
  datacenters: DatacenterRouter,
  tokens: ServerPermissions | undefined,
): Wan {
  const router = { logger, meter, datacenter, datacenters };
  const forward: Wan["forward"] = (name, send) => forwardToDatacenter(router, name, send);
  const forwardOnce: Wan["forward"] = (name, send) =>
    forwardToDatacenter(router, name, async (server, isLast) => {
      if (!isLast) await requireResponse(rpc, server);
      return send(server);
    });
  const tokenForOtherDatacenter = (token: string): Promise<string> =>
    tokens?.tokenForOtherDatacenter(token) ?? Promise.resolve(token);
  const call: RpcPool["call"] = async (server, method, args, options) => {
    const { Token = "" } = args as { readonly Token?: string };
    if (Token === "") return rpc.call(server, method, args, options);
    const forwarded = {
      ...(args as object),
      Token: await tokenForOtherDatacenter(Token),
    } as typeof args;
    return rpc.call(server, method, forwarded, options);
  };

  return {
    datacenters,
    forward,
    forwardOnce,
    call,
    tokenForOtherDatacenter,
    keyring: async (request) => {
      const access = request.Operation === "list" ? "read" : "write";
      if (tokens) requireAccess(await tokens.resolve(request.Token), "keyring", "", access);
      return forwardKeyringRequest(
        {
          ...router,
          callLocal: (own) => pool.keyring(own),
          callRemote: async (server, args, isLast) => {
            if (!isLast) await requireResponse(rpc, server);
            return call(server, "Internal.KeyringOperation", args);
          },
        },
        request,
      );
    },
    fireEvent: async (event) => {
      const { Datacenter, Name, Payload, Token } = event;
      if (Datacenter !== "" && Datacenter !== datacenter) {
        await forwardOnce(Datacenter, (server) => call(server, "Internal.EventFire", event));
        return;
      }
      if (tokens) requireAccess(await tokens.resolve(Token), "event", Name, "write");
      pool.fireConsulEvent(Name, Payload ?? NO_BYTES);
    },
  };
}
