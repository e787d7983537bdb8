/**
 * What agents and servers know about the reports of `rollcall run`. src/status/ defines these
 * reports, but neither module may import the other.
 */
import { isNodeFailure, type HealthCheck, type NodeService } from "../catalog/catalog.ts";

/** Matches a process check's output if its wrapper has gone silent, or its app has crashed. */
const WRAPPER_DOWN = /^(TTL expired|\[crashed\])/;

/**
 * Returns a lookup for the rollout problem that each instance on a node reports, or "". It ignores
 * an instance whose wrapper or agent is down, because nothing can clear its metadata.
 *
 * @param failing the node's failing checks
 */
export function rolloutProblems(
  failing: readonly HealthCheck[],
): (instance: NodeService) => string {
  if (failing.some(isNodeFailure)) return () => "";

  const down = failing.filter(({ Output }) => WRAPPER_DOWN.test(Output));
  const downIds = new Set(down.map(({ CheckID }) => CheckID));
  return ({ ID, Meta }) => {
    const problem = Meta?.["run-problem"];
    return problem === undefined || downIds.has(`${ID}:run`) ? "" : problem;
  };
}

/** Returns the last crash report of an instance whose app keeps crashing, or "". */
export const crashReportOf = ({ Meta }: NodeService): string => Meta?.["run-crashes"] ?? "";

/** The output of a critical process check while its app is starting. */
export const STARTING_OUTPUT = "[starting] The app is starting";

/** The name of a wrapper's default probe, which a Rollcall agent can answer without connecting. */
export const LISTENING_PROBE = "Listening";

/** The start of that probe's output if the agent sees the app's socket. */
export const LISTENING_OUTPUT = "TCP listen";

/** Whether this is the check that a wrapper updates for its instance. */
export const isProcessCheck = ({
  CheckID,
  ServiceID,
}: Pick<HealthCheck, "CheckID" | "ServiceID">): boolean => CheckID === `${ServiceID}:run`;
