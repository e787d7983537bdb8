/**
 * The protocol of `consul exec` (Consul: command/exec, agent/remote_exec.go). The sender creates a
 * session, stores a job under it in the KV store, and fires a user event that names both. Each
 * agent that runs the job writes its own keys:
 *
 *     <Prefix>/<Session>/job                  the job, as JSON
 *     <Prefix>/<Session>/<node>/ack           empty: the node has accepted the job
 *     <Prefix>/<Session>/<node>/out/<number>  a part of the output; an empty one is a heartbeat
 *     <Prefix>/<Session>/<node>/exit          the exit code, as decimal text
 *
 * The session locks all keys, so that they are deleted when it ends, and a later write fails.
 */
import { bytes, int, list, omitEmpty, struct, text, type Static } from "./schema/schema.ts";

export const REMOTE_EXEC_EVENT = "_rexec";

/** The payload of the event, as JSON. */
export const RemoteExecEvent = struct("remoteExecEvent", { Prefix: text(), Session: text() });
export type RemoteExecEvent = Static<typeof RemoteExecEvent>;

/**
 * The job that `consul exec` stores for the agents. Exactly one of `Command`, `Args` and `Script`
 * is set.
 */
export const RemoteExecJob = struct("remoteExecSpec", {
  /** A command line for a shell. */
  Command: omitEmpty(text()),
  /** A program and its arguments. */
  Args: omitEmpty(list(text())),
  /** The content of an executable file. */
  Script: omitEmpty(bytes()),
  /** Interval of the heartbeats in nanoseconds. */
  Wait: int(),
});
export type RemoteExecJob = Static<typeof RemoteExecJob>;

/**
 * Returns the key of a job, or of a part of it. Removes empty, "." and ".." segments, like Go's
 * `path.Join`.
 */
export function remoteExecKey(
  { Prefix, Session }: RemoteExecEvent,
  ...path: readonly string[]
): string {
  const segments: string[] = [];
  for (const segment of [Prefix, Session, ...path].join("/").split("/")) {
    if (segment === "..") segments.pop();
    else if (segment !== "" && segment !== ".") segments.push(segment);
  }
  return `${Prefix.startsWith("/") ? "/" : ""}${segments.join("/")}`;
}
