/**
 * Edits a stored record without losing another client's edit: each write uses check-and-set, and a
 * conflict repeats the edit from a fresh read.
 */
import { reasonOf, RollcallError } from "../../errors/index.ts";
import { pause } from "../../platform/index.ts";
import { Failure, type CommandContext } from "../base/command.ts";

const ATTEMPTS_MAX = 15;
const FIRST_PAUSE_MS = 20;
const PAUSE_MAX_MS = 1000;

export interface EditQuery {
  readonly dc?: string | undefined;
  readonly cas?: number | undefined;
}
type Send<T> = (query: EditQuery) => Promise<T>;

/** One attempt at an edit. */
export interface Edit {
  readonly isRetry: boolean;
  /** The parameters of the read. They select the primary datacenter if the servers require it. */
  readonly query: Pick<EditQuery, "dc">;
  /**
   * Sends the write for a record that was read with this `ModifyIndex`. A conflict, which the older
   * endpoints report as `false`, ends the attempt.
   */
  write<T>(index: number, send: Send<T>): Promise<T>;
}

/** Ends an attempt. It is no `RollcallError`, so that `prefixErrors` passes it on. */
class Conflict extends Error {}

/**
 * Runs `attempt` until its write succeeds. It must read files and standard input only once.
 *
 * @throws {Failure} with the text `failure`, if the record keeps changing
 */
export async function retryEdit<T>(
  context: CommandContext,
  failure: string,
  attempt: (edit: Edit) => Promise<T>,
): Promise<T> {
  const { clock, random } = context.platform;
  let query: Edit["query"] = {};
  const write: Edit["write"] = async (index, send) => {
    const writing = writeIfUnchanged(context, index, (cas) => send({ ...query, ...cas }));
    const result = await writing.catch((error: unknown) => {
      if (!(error instanceof RollcallError) || reasonOf(error) !== "index-stale") throw error;
      query = { dc: error.meaning.primaryDatacenter ?? query.dc };
      throw new Conflict();
    });
    if (result === false) throw new Conflict();
    return result;
  };

  for (let count = 0; count < ATTEMPTS_MAX; count += 1) {
    try {
      return await attempt({ isRetry: count > 0, query, write });
    } catch (error) {
      if (!(error instanceof Conflict)) throw error;
    }
    // The first conflict is usually the only one. Later ones show that several clients compete.
    if (count === 0) continue;
    const pauseMs = random.float() * Math.min(FIRST_PAUSE_MS * 2 ** count, PAUSE_MAX_MS);
    await pause(clock, pauseMs, new AbortController().signal);
  }
  throw new Failure(failure);
}

/**
 * Sends a write with check-and-set. If the leader is too old for that, sends it without, because
 * records must stay editable during an upgrade.
 */
export async function writeIfUnchanged<T>(
  { stderr }: Pick<CommandContext, "stderr">,
  index: number,
  send: Send<T>,
): Promise<T> {
  try {
    return await send({ cas: index });
  } catch (error) {
    if (reasonOf(error) !== "method-unknown") throw error;
    stderr("Warning: the servers are too old to detect another edit at the same moment.\n");
    return await send({});
  }
}
