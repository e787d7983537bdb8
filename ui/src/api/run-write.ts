/** Runs the requests of an action, and works out how it has ended. */
import type { Client } from "@rollcall/client";
import { describeError, isUncertain } from "./errors.ts";
import { partlyDone, refused, unknown, type Result } from "./result.ts";

/** Wraps each request that can change something. */
export type SendWrite = (send: () => Promise<Response>) => Promise<Response>;

/**
 * Returns the result of `run` with the text for the user. It never throws.
 *
 * @param job such as "delete app/port"
 */
export async function runWrite(
  job: string,
  connect: (sendWrite: SendWrite) => Client,
  run: (api: Client) => Promise<Result>,
): Promise<Result> {
  let [sentCount, appliedCount] = [0, 0];
  const api = connect(async (send) => {
    sentCount += 1;
    const response = await send();
    // A check-and-set that fails responds with status 200 and `false`.
    if (response.ok && (await response.clone().text()).trim() !== "false") appliedCount += 1;
    return response;
  });

  let result: Result;
  try {
    result = await run(api);
  } catch (error) {
    const reason = describeError(error);
    const certain =
      appliedCount > 0
        ? partlyDone(`Started to ${job}, but couldn't finish: ${reason}`)
        : refused(reason);
    result = { ...(sentCount > 0 && isUncertain(error) ? unknown(reason) : certain), error };
  }

  if (result.outcome === "refused") return { ...result, text: `Couldn't ${job}: ${result.text}` };
  if (result.outcome !== "unknown") return result;
  const text = `The result is unknown: ${result.text}. The request to ${job} may have taken effect, so check before you try again.`;
  return { ...result, text };
}
