/** Runs the planner of `@rollcall/client`, and turns anything but a whole job into exit code 1. */
import type { LeftOut, Plan, Planner, PlanStep } from "@rollcall/client";
import type { ApiRequest } from "../../api/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { inline } from "../output/lines.ts";

const REPEAT = "Run the command again to see what is left.";
const ADVICE: Readonly<Record<LeftOut["reason"], string>> = {
  changed: REPEAT,
  exists: "Pass -force to overwrite existing keys.",
  "not-recorded": 'Restore missing keys from a backup with "rollcall backup restore -key=PREFIX".',
  permission: "Repeat the command with a token that has more permissions.",
  unsupported: "",
  "not-written": REPEAT,
  unknown: REPEAT,
  unconfirmed:
    'Look for deletions during the undo with "rollcall history", and delete any restored record that should not exist.',
};

export const connectPlanner = (context: CommandContext, api: ApiClient): Promise<Planner> =>
  context.connectPlanner((url, init) => send(api, url, init), context.platform.clock);

/**
 * Waits for a plan.
 *
 * @param job completes "Cannot …"
 * @param advice the text that follows an error, by its reason
 * @throws {Failure}
 */
export function orRefusal<P extends Plan>(
  job: string,
  planning: Promise<P>,
  advice: Readonly<Record<string, string>> = {},
): Promise<P> {
  return planning.catch((error: unknown) => {
    const next = advice[(error as { readonly reason?: string }).reason ?? ""] ?? "";
    const text = `Cannot ${job}: ${describe(error)}`;
    throw new Failure(`Error! ${text}. Nothing was changed.${next}`);
  });
}

/**
 * Applies a plan, and returns the steps that were made.
 *
 * @param describeDone returns a sentence without its period, such as "Moved 3 of 5 keys"
 * @throws {Failure} that lists what is missing, unless the whole job is done
 */
export async function applyPlan(
  planner: Planner,
  plan: Plan,
  describeDone: (done: readonly PlanStep[]) => string,
): Promise<readonly PlanStep[]> {
  const { outcome, done, leftOut, error } = await planner.apply(plan);
  if (outcome === "done") return done;

  const areAllMade = leftOut.every(({ reason }) => reason === "unconfirmed");
  const summary = {
    refused: "Nothing was changed",
    "partly-done": `${describeDone(done)}, but ${areAllMade ? "you need to check the result" : "the job is incomplete"}`,
    unknown: `The outcome of a write is unknown${done.length > 0 ? `. ${describeDone(done)} before it` : ""}`,
  }[outcome];
  const lines = [
    `Error! ${summary}${error === undefined ? "" : `: ${describe(error)}`}.${areAllMade ? "" : " Left out:"}`,
    ...leftOut.map(({ message }) => `  ${inline(message)}`),
    ...new Set(leftOut.map(({ reason }) => ADVICE[reason]).filter(Boolean)),
  ];
  throw new Failure(lines.join("\n"));
}

/**
 * Returns the message of an error. If the client library has wrapped an error of `send`,
 * it uses that inner error, which names the agent's real address.
 */
const describe = (error: unknown): string =>
  inline(
    messageOf(error instanceof Error && error.cause instanceof RollcallError ? error.cause : error),
  );

/** Sends a request of the client with the settings of the command. */
async function send(api: ApiClient, url: string, init: RequestInit): Promise<Response> {
  const { pathname, searchParams } = new URL(url);
  const { method, body, signal } = init as Required<ApiRequest>;
  const token = new Headers(init.headers).get("X-Consul-Token");
  const response = await api.send({
    method,
    body,
    signal,
    path: decodeURIComponent(pathname),
    query: [...searchParams],
    ...(token !== null && { token }),
  });
  const headers = { "Content-Type": response.status === 404 ? "text/plain" : "application/json" };
  return new Response(response.body, { status: response.status, headers });
}
