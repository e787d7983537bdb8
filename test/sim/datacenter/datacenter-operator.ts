/**
 * The operator of a simulated datacenter, who does what the error says when an agent refuses to
 * start. The operator knows nothing about the injected faults, so an error without usable advice
 * leaves the agent down, and fails the run.
 */
import { asksForReplacement } from "../harness/damaged-servers.ts";
import type { SimAgent } from "../../../src/agent/simulation/world.testkit.ts";

const DATA_DIR = "/data";
const DELETE_FILE = /(\/data\/\S+) is (?:damaged|invalid).*[dD]elete the file/;
const WRITE_ID = /(\/data\/node-id) is .*write its ID to the file/;

/** Follows the advice of the error that ended an agent, and returns what was done, if anything. */
export function followAdvice(agent: SimAgent, hasLeader: boolean): string | undefined {
  const { exitMessage = "", disk, nodeId } = agent;
  if (asksForReplacement(exitMessage)) {
    if (!hasLeader) return undefined;
    disk.lose(DATA_DIR);
    return "empties the data directory";
  }

  const [, deleted] = DELETE_FILE.exec(exitMessage) ?? [];
  if (deleted !== undefined) {
    disk.lose(deleted);
    return `deletes ${deleted}`;
  }

  const [, idFile] = WRITE_ID.exec(exitMessage) ?? [];
  if (idFile === undefined || nodeId === undefined) return undefined;
  // The operator gets the ID from `rollcall recover`. If the disk fails, the next start gives the
  // same advice.
  disk.replace(idFile, Buffer.from(nodeId)).catch(() => undefined);
  return `writes ${idFile}`;
}
