/** Whether the user's token allows an access. */
import { useEffect, useState } from "preact/hooks";
import { agentSettings } from "../agent-settings.ts";
import { client, writeObstacle } from "./connection.ts";

export interface Access {
  readonly Resource: string;
  readonly Segment: string;
  readonly Access: string;
}

/** A permission to write, such as `["key", "app/port"]` or `["operator", ""]`. */
export type WriteNeed = readonly [resource: string, name: string];

/** The number of questions that an agent accepts in one request. */
const QUESTIONS_MAX = 64;

interface Batch {
  readonly questions: Access[];
  readonly answers: Promise<readonly { readonly Allow: boolean }[] | null | undefined>;
  readonly request: AbortController;
  /** The number of questions whose callers still wait. At 0, the request is canceled. */
  wantedCount: number;
}
/** The questions that are about to be sent. Each row of a list can ask one. */
let unsent: Batch | undefined;

function startBatch(): Batch {
  const [questions, request] = [[] as Access[], new AbortController()];
  const answers = Promise.resolve()
    .then(() => {
      if (unsent?.questions === questions) unsent = undefined;
      const options = { body: questions, signal: request.signal };
      return client.peek().call("POST /v1/internal/acl/authorize", options);
    })
    .then(
      ({ value }) => value,
      () => undefined,
    );
  return { questions, answers, request, wantedCount: 0 };
}

/**
 * Asks the servers whether the token has a permission. Returns true if the servers cannot tell: the
 * access itself then shows it.
 */
export async function isAllowed(access: Access, signal?: AbortSignal): Promise<boolean> {
  if (!agentSettings.hasAcls) return true;
  if (
    unsent === undefined ||
    unsent.questions.length === QUESTIONS_MAX ||
    unsent.request.signal.aborted
  ) {
    unsent = startBatch();
  }
  const batch = unsent;
  const at = batch.questions.push(access) - 1;

  batch.wantedCount += 1;
  const withdraw = (): void => {
    batch.wantedCount -= 1;
    if (batch.wantedCount === 0) batch.request.abort();
  };
  signal?.addEventListener("abort", withdraw);
  const answers = await batch.answers;
  signal?.removeEventListener("abort", withdraw);
  return answers?.[at]?.Allow !== false;
}

/** Returns the first of the permissions that the token lacks. */
function useDenied(accesses: readonly Access[]): Access | undefined {
  const [denied, setDenied] = useState<Access>();
  const api = client.value;
  useEffect(() => {
    const stopped = new AbortController();
    void Promise.all(accesses.map((one) => isAllowed(one, stopped.signal))).then((answers) => {
      if (!stopped.signal.aborted) setDenied(accesses[answers.indexOf(false)]);
    });
    return () => stopped.abort();
  }, [api, JSON.stringify(accesses)]);
  return denied;
}

export const useAllowed = (Resource: string, Segment: string, access: string): boolean =>
  useDenied([{ Resource, Segment, Access: access }]) === undefined;

/**
 * Returns why a write would fail, or "". A button that writes is disabled by this text. If a write
 * changes many records, only the first ones are checked.
 */
export function useWriteObstacle(needs: readonly WriteNeed[]): string {
  const denied = useDenied(
    needs
      .slice(0, QUESTIONS_MAX)
      .map(([Resource, Segment]) => ({ Resource, Segment, Access: "write" })),
  );
  if (denied === undefined) return writeObstacle.value;
  const { Resource, Segment } = denied;
  const rule = Resource === "intention" ? "intentions" : Resource;
  return `Your token needs ${rule}:write${Segment === "" ? "" : ` on ${Segment}`}.`;
}
