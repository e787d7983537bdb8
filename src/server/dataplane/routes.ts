/**
 * The methods for dataplanes, with the statuses and texts of Consul's errors (Consul:
 * agent/grpc-external/services).
 */
import { reasonOf, RollcallError } from "../../errors/index.ts";
import {
  encode,
  GrpcError,
  streamRoute,
  toFrames,
  unaryRoute,
  type Encodable,
  type GrpcMethod,
  type Route,
} from "../../grpc/index.ts";
import { requireLocalScope } from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import { DEFAULT_QUERY, ipAddress, TOKEN_METADATA } from "../../rpc/index.ts";
import { readBootstrapParams } from "./bootstrap-params.ts";
import {
  acceptAnyToken,
  callerOf,
  requireOwnState,
  rethrowAs,
  type DataplaneContext,
} from "./dataplane-context.ts";
import * as proto from "./dataplane-proto.ts";

/**
 * The features that a dataplane asks about. Watching servers, signing certificates and bootstrap
 * parameters are supported, and FIPS is not.
 */
const FEATURES = [true, true, true, false].map((Supported, at) => ({ Name: at + 1, Supported }));
/**
 * The interval at which a watch of servers or roots looks for changes. Polling is enough because
 * they change rarely, and the token of the stream must be checked again anyway.
 */
const WATCH_EVERY_MS = 2000;
/** The transport of a DNS query, indexed by the value of its field `Protocol`. */
const TRANSPORTS = [undefined, "tcp", "udp"] as const;
/** The zero time of Go, in seconds since 1970. */
const ZERO_TIME_S = -62_135_596_800;
const DNS_BYTES = { min: 12, max: 65_535 };

/** Returns the routes by their bucket of `limits.request_limits`. */
export function dataplaneRoutes(context: DataplaneContext): Record<"read" | "write", Route[]> {
  const [watchRoots, sign] = caRoutes(context);
  const read = [
    unaryRoute(proto.GET_SUPPORTED_DATAPLANE_FEATURES, async (_, call) => {
      await acceptAnyToken(context, call);
      return { Features: FEATURES };
    }),
    unaryRoute(proto.GET_ENVOY_BOOTSTRAP_PARAMS, (query, call) =>
      readBootstrapParams(context, query, call),
    ),
    watchRoute(context, proto.WATCH_SERVERS, async ({ WAN }) => () => ({
      Servers: context.readyServers().map(({ id, address, tags }) => {
        const wan = WAN ? context.store.view().nodeById(id)?.TaggedAddresses?.["wan"] : undefined;
        return { ID: id, Address: wan ?? ipAddress(address).host, Version: tags.Version };
      }),
    })),
    watchRoots,
    dnsRoute(context),
  ];
  return { read, write: [...loginRoutes(context), sign] };
}

/**
 * Returns the route of a method that sends a value, and again after each change, as long as the
 * token exists and the store may be read.
 *
 * @param open returns the function that reads the value
 */
const watchRoute = <Request, Response>(
  context: DataplaneContext,
  method: GrpcMethod<Request, Response>,
  open: (request: Request, signal: AbortSignal) => Promise<() => Encodable<Response>>,
): Route =>
  streamRoute(method, async (request, call, signal) => {
    await acceptAnyToken(context, call);
    const read = await open(request, signal);
    let last: Uint8Array | undefined;
    while (!signal.aborted) {
      requireOwnState(context);
      const message = encode(method.response, read());
      if (last === undefined || Buffer.compare(last, message) !== 0) {
        call.retain(message.length - (last?.length ?? 0));
        call.send(toFrames([(last = new Uint8Array(message))]));
      }
      await pause(context.clock, WATCH_EVERY_MS, signal);
      // Only a refusal ends the stream. It continues while the token cannot be checked.
      await callerOf(context, call).catch((error: unknown) => {
        if (!(error instanceof RollcallError)) throw error;
      });
    }
  });

function loginRoutes({ config, delegate, tokens }: DataplaneContext): readonly Route[] {
  const requireAcls = (): void => {
    if (tokens === undefined) throw new GrpcError("failedPrecondition", "ACL support disabled");
  };
  const isNotFound = (error: unknown): boolean =>
    reasonOf(error) === "token-unknown" || reasonOf(error) === "acl-record-missing";
  return [
    unaryRoute(proto.LOGIN, async (request, call, signal) => {
      const { AuthMethod, BearerToken, Meta } = request;
      requireAcls();
      requireLocalScope(request);
      const Datacenter = request.Datacenter || config.datacenter;
      const args = { Datacenter, Auth: { AuthMethod, BearerToken, Meta } };
      const Token = await delegate.call("ACL.Login", args, { signal }).catch((error: unknown) => {
        const status = reasonOf(error) === "login-unavailable" ? "unavailable" : "unauthenticated";
        if (!isNotFound(error)) return rethrowAs({ "request/refused": status })(error);
        const text = `auth method ${JSON.stringify(AuthMethod)} not found`;
        throw new GrpcError("invalidArgument", text);
      });
      call.accept();
      return { Token };
    }),
    unaryRoute(proto.LOGOUT, async ({ Token, Datacenter }, _call, signal) => {
      requireAcls();
      if (Token === "") throw new GrpcError("invalidArgument", "token is required");
      const args = { Datacenter: Datacenter || config.datacenter, Token };
      await delegate.call("ACL.Logout", args, { signal }).catch((error: unknown) => {
        // A repeated logout succeeds.
        if (!isNotFound(error)) throw error;
      });
      return {};
    }),
  ];
}

function caRoutes(context: DataplaneContext): readonly [watchRoots: Route, sign: Route] {
  const { config, delegate, store } = context;
  const requireMesh = (): void => {
    if (config.connect.isEnabled) return;
    const text = "Connect must be enabled in order to use this endpoint";
    throw new GrpcError("failedPrecondition", text);
  };
  const readRoots = (): Encodable<proto.Roots> => {
    const roots = store.view().ca.publicRoots();
    const Roots = (roots.Roots ?? []).map((root) => ({
      ...root,
      // protobufjs encodes a decimal text without losing digits.
      SerialNumber: String(root.SerialNumber) as unknown as number,
      RotatedOutAt: { Seconds: root.RotatedOutAt?.unixSeconds ?? ZERO_TIME_S },
    }));
    return { ...roots, Roots };
  };
  return [
    watchRoute(context, proto.WATCH_ROOTS, async (_, signal) => {
      requireMesh();
      // The first call creates the CA.
      await delegate.call(
        "ConnectCA.Roots",
        { ...DEFAULT_QUERY, Consistency: "stale" },
        { signal },
      );
      return readRoots;
    }),
    unaryRoute(proto.SIGN, async ({ CSR }, call, signal) => {
      requireMesh();
      if (CSR === "") throw new GrpcError("invalidArgument", "CSR is required");
      await callerOf(context, call);
      const args = { Datacenter: config.datacenter, Token: call.header(TOKEN_METADATA), CSR };
      return delegate
        .call("ConnectCA.Sign", args, { signal })
        .catch(rethrowAs({ "request/refused": "invalidArgument" }));
    }),
  ];
}

/**
 * The caller needs a token, because peers reach this port too. Lookups use it if it may read the
 * whole catalog. Otherwise they use the DNS token of the server, as in Consul 1.16, so that a weak
 * token loses no answers.
 */
const dnsRoute = (context: DataplaneContext): Route =>
  unaryRoute(proto.QUERY, async ({ Message, Protocol }, call) => {
    const { answerDns } = context;
    if (answerDns === undefined) {
      throw new GrpcError("failedPrecondition", "DNS is disabled on this server: set ports.dns");
    }
    const transport = TRANSPORTS[Protocol];
    if (transport === undefined) {
      throw new GrpcError(
        "invalidArgument",
        "error protocol type not set: PROTOCOL_UNSET_UNSPECIFIED",
      );
    }
    if (Message.length < DNS_BYTES.min || Message.length > DNS_BYTES.max) {
      throw new GrpcError("internal", "failure decoding dns request: invalid length");
    }
    const { authorizer } = (await acceptAnyToken(context, call)) ?? {};
    const readsAll =
      authorizer?.allowsAll("node", "read") && authorizer.allowsAll("service", "read");
    const token = readsAll === true ? call.header(TOKEN_METADATA) : "";
    const reply = await answerDns(Message, transport, call.from, token);
    if (reply === undefined) throw new GrpcError("unavailable", "the DNS query was dropped");
    return { Message: reply.subarray(transport === "tcp" ? 2 : 0) };
  });
