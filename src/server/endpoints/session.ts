/** Session: sessions, which hold locks. */
import { refused } from "../../errors/index.ts";
import {
  durationError,
  formatDuration,
  HOUR,
  MILLISECOND,
  parseDuration,
} from "../../encoding/go/index.ts";
import { validateUuidPrefix, ZERO_SESSION, type Session } from "../../model/index.ts";
import { indexRow, type IndexView } from "../state/index.ts";
import { newId } from "./acl-id.ts";
import { cacheKeyOf, queryHandler } from "./blocking-query.ts";
import { valueOf, type EndpointContext, type Handlers } from "./handler.ts";

const TTL_MAX_NS = 24 * HOUR;

/** Index of results that consist of sessions. */
const SESSION_RESULT = {
  index: (indexes: IndexView): number => indexes.index(indexRow.sessions),
};

export const sessionHandlers: Handlers<"Session"> = {
  "Session.Apply": async (context, { Op, Session: given, Token: token }) => {
    if (Op === "create") requireValidSession(context, given);
    else if (validateUuidPrefix(given.ID) !== undefined) return given.ID;
    // Any client may destroy an unknown session, and must not fill the log with its other fields.
    const Session = Op === "create" ? withNewId(context, given) : { ...ZERO_SESSION, ID: given.ID };
    const body = { Datacenter: context.datacenter, Op, Session };
    valueOf(await context.apply({ type: "Session", body }, { token }), "apply failed: ");
    return Session.ID;
  },
  "Session.Get": queryHandler(({ SessionID }) => ({
    cacheKey: cacheKeyOf("Session.Get", SessionID),
    evaluate: (view) => {
      const session = view.session(SessionID);
      return { Sessions: session === undefined ? [] : [session] };
    },
    ...SESSION_RESULT,
  })),
  "Session.List": queryHandler(() => ({
    cacheKey: cacheKeyOf("Session.List"),
    evaluate: (view) => ({ Sessions: view.sessions() }),
    ...SESSION_RESULT,
  })),
  "Session.NodeSessions": queryHandler(({ Node }) => ({
    cacheKey: cacheKeyOf("Session.NodeSessions", Node),
    evaluate: (view) => ({ Sessions: view.sessionsOfNode(Node) }),
    ...SESSION_RESULT,
  })),
  "Session.Renew": ({ store, leadership }, { SessionID }) => {
    const view = store.view();
    const session = view.session(SessionID);
    const Index = view.index(indexRow.sessions);
    const isRenewed = session !== undefined && leadership.renewSession(session.ID);
    return { Sessions: isRenewed ? [session] : [], Index };
  },
};

function requireValidSession({ settings }: EndpointContext, session: Session): void {
  if (session.Node === "") throw refused("Must provide Node");
  if (!["", "release", "delete"].includes(session.Behavior)) {
    throw refused(`Invalid Behavior setting '${session.Behavior}'`);
  }
  if (session.TTL === "") return;
  const ttlNs = parseDuration(session.TTL);
  if (ttlNs === undefined) {
    throw refused(`Session TTL '${session.TTL}' invalid: ${durationError(session.TTL)}`);
  }
  const minNs = settings.sessionTtlMinMs * MILLISECOND;
  if (ttlNs !== 0 && (ttlNs < minNs || ttlNs > TTL_MAX_NS)) {
    // Consul's error text has an equals sign between the bounds.
    const bounds = `${formatDuration(minNs)}=${formatDuration(TTL_MAX_NS)}`;
    throw refused(`Invalid Session TTL '${ttlNs}', must be between [${bounds}]`);
  }
}

function withNewId(context: EndpointContext, session: Session): Session {
  return { ...session, ID: newId(context, (id) => context.store.view().session(id) !== undefined) };
}
