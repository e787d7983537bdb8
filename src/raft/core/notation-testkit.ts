/**
 * The notation in which tests write the messages and effects of the core, one per line.
 *
 * `5@2` is the position with index 5 and term 2. An entry is its position and its content, as in
 * `5@2 x`. A configuration lists its voters, and its nonvoters in parentheses: `{a b (n)}`.
 *
 * - In a request, `after` is the position before the entries, `last` is the end of the candidate's
 *   log, and `read` is the leader's read index, if it differs from `commit`.
 * - In a reply, `last` is the follower's last index before the request, and `conflict` is the first
 *   position of the term that does not match.
 */
import { unreachable } from "../../errors/index.ts";
import { configurationOf, type Configuration } from "./configuration.ts";
import type { Effect, EffectOf } from "./effects.ts";
import type { Entry, Position } from "./entry.ts";
import { isHeartbeat, type Request, type Response } from "./messages.ts";

/** Returns what a server does for an effect, as the predicate of a sentence: "commits 3". */
export function formatEffect(effect: Effect): string {
  switch (effect.kind) {
    case "persist":
      return formatWrite(effect);
    case "restore":
      return `restores snapshot ${formatPosition(effect.snapshot)} log=${effect.log}`;
    case "storeSnapshot":
      return `stores the backup of call ${effect.call} as ${formatPosition(effect.snapshot)}`;
    case "abortPending":
      return "aborts the pending calls";
    case "send":
      return `sends ${effect.to} ${formatRequest(effect.request)}`;
    case "reply":
      return `replies ${formatResponse(effect.response)}`;
    case "drop":
      return effect.fault === undefined ? "drops the request" : `drops: ${effect.fault}`;
    case "load":
      return `loads ${effect.from}..${effect.through} for ${effect.to}`;
    case "sendSnapshot":
      return `sends ${effect.to} Snapshot term=${effect.term}`;
    case "receiveSnapshot":
      return `downloads snapshot ${effect.request.lastIndex}@${effect.request.lastTerm}`;
    case "commit":
      return `commits ${effect.index}`;
    case "compact":
      return `deletes the entries through ${effect.through}`;
    case "accepted":
      return `accepts call ${effect.call} as ${formatPosition(effect.at)}`;
    case "refused":
      return `refuses call ${effect.call}: ${effect.reason}`;
    case "done":
      return `completes call ${effect.call} index=${effect.index}`;
    case "resuming":
      return "resumes";
    case "role":
      return `is ${effect.role} ${formatFields({ term: effect.term, leader: effect.leader })}`;
    default:
      return unreachable(effect);
  }
}

export function formatEntries(entries: readonly Entry[]): string {
  return `[${entries.map(formatEntry).join(", ")}]`;
}

export function formatConfiguration({ servers }: Configuration): string {
  return `{${servers.map(({ id, suffrage }) => (suffrage === "voter" ? id : `(${id})`)).join(" ")}}`;
}

export function formatPosition({ index, term }: Position): string {
  return `${index}@${term}`;
}

function formatEntry(entry: Entry): string {
  const configuration = configurationOf(entry);
  const content = entry.type === "command" ? Buffer.from(entry.data).toString() : entry.type;
  return `${formatPosition(entry)} ${configuration ? formatConfiguration(configuration) : content}`;
}

function formatWrite({ hardState, truncateFrom, entries }: EffectOf<"persist">): string {
  return `writes ${formatFields({
    term: hardState?.term,
    vote: hardState?.vote === "" ? undefined : hardState?.vote,
    truncate: truncateFrom,
    entries: entries.length === 0 ? undefined : formatEntries(entries),
  })}`;
}

function formatRequest(request: Request): string {
  const { term } = request;
  switch (request.kind) {
    case "appendEntries": {
      const { previousIndex, previousTerm, entries, commitIndex, readIndex: read } = request;
      if (isHeartbeat(request)) return `Heartbeat ${formatFields({ term, read })}`;
      const after = `${previousIndex}@${previousTerm}`;
      const fields = { term, after, entries: formatEntries(entries), commit: commitIndex, read };
      return `Append ${formatFields(fields)}`;
    }
    case "preVote":
    case "requestVote": {
      const last = `${request.lastIndex}@${request.lastTerm}`;
      const fields = formatFields({ term, last, transfer: request.reason === "transfer" });
      return `${request.kind === "preVote" ? "PreVote" : "Vote"} ${fields}`;
    }
    case "installSnapshot":
      return `Snapshot term=${term}`;
    case "timeoutNow":
      return `TimeoutNow term=${term}`;
    default:
      return unreachable(request);
  }
}

function formatResponse(response: Response): string {
  if (response.kind === "timeoutNow") return "received";
  const { term } = response;
  if ("granted" in response) {
    const suffix = response.isFollower === true ? " follower" : "";
    return `${response.granted ? "granted" : "denied"} term=${term}${suffix}`;
  }

  const outcome = response.success ? "accepted" : "rejected";
  if (response.kind === "installSnapshot") return `${outcome} term=${term}`;

  const { lastIndex: last, isImpaired: impaired } = response;
  const conflict = response.conflict && `${response.conflict.firstIndex}@${response.conflict.term}`;
  return `${outcome} ${formatFields({ term, last, conflict, impaired })}`;
}

/** Returns `name=value` for each field that is set, and only the name for one that is true. */
function formatFields(fields: Record<string, string | number | boolean | undefined>): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined && value !== false)
    .map(([name, value]) => (value === true ? name : `${name}=${value}`))
    .join(" ");
}
