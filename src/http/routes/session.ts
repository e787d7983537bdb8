/** `/v1/session` (Consul HTTP API, "Sessions"). */
import { RollcallError } from "../../errors/index.ts";
import { SECOND } from "../../encoding/go/index.ts";
import { bool, list, SERF_HEALTH, Session, struct, text } from "../../model/index.ts";
import { auditId } from "../audit.ts";
import {
  DC_PARAMETERS,
  queryOptions,
  READ_PARAMETERS,
  requireParameter,
  tokenOf,
} from "../query-options.ts";
import { FAILED_READ_HEADERS, indexHeaders, read } from "../read.ts";
import { jsonBodyReader, type HttpRequest } from "../request.ts";
import { cachedJsonBody, jsonBody, respond, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

const SESSIONS = list(Session);
const CREATED = struct("sessionCreateResponse", {
  ID: text({
    description: "The new session's UUID, used to acquire locks and renew the session.",
  }),
});
type Sessions = { readonly Sessions: readonly Session[] };

const sessionsBody = cachedJsonBody(SESSIONS, ({ Sessions }: Sessions) => Sessions);
const createdBody = jsonBody(CREATED);
const destroyedBody = jsonBody(bool());

const DEFAULT_LOCK_DELAY = 15 * SECOND;
/**
 * The least lock delay that is taken as nanoseconds. A lower number means seconds, which old
 * clients send.
 */
const LOCK_DELAY_MIN_NS = 1000;

/** Placeholder for a missing node name, which differs from an empty one. */
const NO_NODE = "\0";

const BLANK_SESSION: Session = {
  ID: "",
  Name: "",
  Node: NO_NODE,
  LockDelay: DEFAULT_LOCK_DELAY,
  Behavior: "release",
  TTL: "",
  NodeChecks: [SERF_HEALTH],
  ServiceChecks: null,
  Checks: [SERF_HEALTH],
  CreateIndex: 0,
  ModifyIndex: 0,
};
const readSession = jsonBodyReader(Session, {
  unknown: "ignore",
  initial: BLANK_SESSION,
  emptyBody: "{}",
});

async function create(request: HttpRequest): Promise<HttpResponse> {
  const session = await readSession(request);
  const ID = await request.context.delegate.call("Session.Apply", {
    Datacenter: request.query.get("dc"),
    Op: "create",
    Session: withDefaults(session, request.config.nodeName),
    Token: tokenOf(request),
  });
  return respond(createdBody({ ID }));
}

/**
 * Fills in the defaults of a new session. It uses the agent's node if the request has none. The
 * servers reject an empty node name.
 */
function withDefaults(session: Session, nodeName: string): Session {
  const { LockDelay } = session;
  return {
    ...session,
    Node: session.Node === NO_NODE ? nodeName : session.Node,
    LockDelay: LockDelay < LOCK_DELAY_MIN_NS ? LockDelay * SECOND : LockDelay,
    ...checksOf(session),
  };
}

/**
 * Returns the node checks of a new session. `Checks` is the older name of `NodeChecks`. If either
 * is empty, the session has no node checks.
 */
function checksOf({ NodeChecks, Checks }: Session): Pick<Session, "NodeChecks" | "Checks"> {
  if (Checks === null || Checks.length === 0) return { NodeChecks: [], Checks: null };
  const isDefault = Checks.length === 1 && Checks[0] === SERF_HEALTH;
  return { NodeChecks, Checks: isDefault || NodeChecks?.length === 0 ? null : Checks };
}

const sessionIdOf = (request: HttpRequest): string => requireParameter(request, "Missing session");

async function destroy(request: HttpRequest): Promise<HttpResponse> {
  const ID = sessionIdOf(request);
  await request.context.delegate.call("Session.Apply", {
    Datacenter: request.query.get("dc"),
    Op: "destroy",
    Session: { ...BLANK_SESSION, ID, Node: "" },
    Token: tokenOf(request),
  });
  return respond(destroyedBody(true));
}

async function renew(request: HttpRequest): Promise<HttpResponse> {
  const { Datacenter, Token } = queryOptions(request);
  const SessionID = sessionIdOf(request);
  const found = await request.context.delegate.call("Session.Renew", {
    Datacenter,
    SessionID,
    Token,
  });
  if (found.Sessions.length > 0) return respond(sessionsBody(found));
  throw new RollcallError("request/not-found", `Session id '${SessionID}' not found`);
}

async function getSession(request: HttpRequest): Promise<HttpResponse> {
  const options = queryOptions(request);
  const SessionID = requireParameter(request, "Missing session");
  request.errorHeaders = FAILED_READ_HEADERS;
  const { value, meta } = await read(request, "Session.Get", { ...options, SessionID });
  return respond(sessionsBody(value), indexHeaders(meta));
}

async function listSessions(request: HttpRequest): Promise<HttpResponse> {
  const { value, meta } = await read(request, "Session.List", queryOptions(request));
  return respond(sessionsBody(value), indexHeaders(meta));
}

async function listNodeSessions(request: HttpRequest): Promise<HttpResponse> {
  const options = queryOptions(request);
  const Node = requireParameter(request, "Missing node name");
  const { value, meta } = await read(request, "Session.NodeSessions", { ...options, Node });
  return respond(sessionsBody(value), indexHeaders(meta));
}

const TAG = "Sessions";
const SESSIONS_RESPONSE = { 200: { description: "The sessions", schema: SESSIONS } };

export const sessionRoutes = [
  defineRoute("/v1/session/create", TAG, {
    audit: auditId("session"),
    PUT: {
      summary: "Create a session",
      description:
        "Without a body, the session belongs to this agent's node and depends on its serfHealth check.",
      permission: "by-server",
      query: DC_PARAMETERS,
      requestBody: { description: "Fields that differ from the defaults", schema: Session },
      responses: { 200: { description: "The ID of the new session", schema: CREATED } },
      handle: create,
    },
  }),
  defineRoute("/v1/session/destroy/:session", TAG, {
    isVital: true,
    audit: auditId("session"),
    PUT: {
      summary: "Destroy a session and release its locks or delete its keys",
      permission: "by-server",
      query: DC_PARAMETERS,
      responses: {
        200: { description: "Always true, even for an unknown session", schema: bool() },
      },
      handle: destroy,
    },
  }),
  defineRoute("/v1/session/renew/:session", TAG, {
    priority: "liveness",
    audit: auditId("session"),
    PUT: {
      summary: "Renew a session's TTL",
      permission: "by-server",
      query: READ_PARAMETERS,
      responses: { ...SESSIONS_RESPONSE, 404: { description: "Unknown session" } },
      handle: renew,
    },
  }),
  defineRoute("/v1/session/info/:session", TAG, {
    GET: {
      summary: "Get a session",
      permission: "by-server",
      query: READ_PARAMETERS,
      responseHeaders: "index",
      responses: SESSIONS_RESPONSE,
      handle: getSession,
    },
  }),
  defineRoute("/v1/session/node/:node", TAG, {
    GET: {
      summary: "List a node's sessions",
      permission: "by-server",
      query: READ_PARAMETERS,
      responseHeaders: "index",
      responses: SESSIONS_RESPONSE,
      handle: listNodeSessions,
    },
  }),
  defineRoute("/v1/session/list", TAG, {
    GET: {
      summary: "List all sessions, sorted by ID",
      permission: "by-server",
      query: READ_PARAMETERS,
      responseHeaders: "index",
      responses: SESSIONS_RESPONSE,
      handle: listSessions,
    },
  }),
];
