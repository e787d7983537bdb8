/**
 * The one way to write. An action belongs to the datacenter in which it was created, runs once at a
 * time, and reports its result also if its form is gone by then.
 */
import type { Client } from "@rollcall/client";
import { batch, signal } from "@preact/signals";
import { checkConnection, createClient, datacenter } from "./connection.ts";
import { reloadQueries } from "./live-query.ts";
import {
  addMessage,
  dismiss,
  keyOf,
  ownChanges,
  problemOf,
  type Message,
  type Source,
} from "./messages.ts";
import { useWriteObstacle, type WriteNeed } from "./permission.ts";
import { done, type Result } from "./result.ts";
import { runWrite } from "./run-write.ts";

export interface ActionOptions<Args extends readonly unknown[]> {
  /** The object to change. Actions with the same name, datacenter and target share their state. */
  readonly target: string;
  /** The words after "Couldn't", such as "delete app/port". */
  readonly job: string;
  readonly needs?: readonly WriteNeed[];
  /** The draft to discard when the action is done. */
  readonly draft?: { discard(): void } | undefined;
  /** Makes all its requests with `api`. An error that it throws becomes the result. */
  readonly run: (api: Client, ...args: Args) => Promise<Result>;
  /** Is called when the action is done, unless the user has opened another page. */
  readonly onDone?: (() => void) | undefined;
}

export interface Action<Args extends readonly unknown[] = []> {
  readonly source: Source;
  readonly isBusy: boolean;
  /** The reason why the action cannot run now, or "". */
  readonly obstacle: string;
  /** The result of the last run, unless that was done. */
  readonly problem: Message | undefined;
  /** Resolves to undefined if the action is running already. */
  readonly run: (...args: Args) => Promise<Result | undefined>;
  readonly start: (...args: Args) => void;
  /** Starts the action as the handler of a form. */
  readonly submit: (event: Event, ...args: Args) => void;
}

/** The keys of the running actions. */
const running = signal<readonly string[]>([]);
export const isRunning = (source: Source): boolean => running.value.includes(keyOf(source));

/** @param name a string literal, which needs a row in `test/interop/ui/rows/` */
export function useAction<Args extends readonly unknown[] = []>(
  name: string,
  options: ActionOptions<Args>,
): Action<Args> {
  const { target, job, needs = [], draft, onDone } = options;
  const source = { name, dc: datacenter.value, target };

  const run = (...args: Args) => {
    const { pathname } = location;
    const finish = ({ outcome }: Result): void => {
      if (outcome !== "done") return;
      draft?.discard();
      if (location.pathname === pathname) onDone?.();
    };
    return perform(source, job, (api) => options.run(api, ...args), finish);
  };
  return {
    source,
    isBusy: isRunning(source),
    obstacle: useWriteObstacle(needs),
    problem: problemOf(source),
    run,
    start: (...args) => void run(...args),
    submit(event, ...args) {
      event.preventDefault();
      void run(...args);
    },
  };
}

export const undoSourceOf = ({ id, source }: Message): Source => ({
  name: "undo",
  dc: source?.dc ?? "",
  target: String(id),
});

/** Reverts the write of a message, in the datacenter of that write. */
export async function undoMessage(message: Message): Promise<void> {
  const { undo, text } = message;
  if (undo === undefined) return;
  const run = async (api: Client): Promise<Result> => {
    const result = await undo(api);
    return result.outcome === "done" ? done(`Undone: ${text}`) : { ...result, undo: undefined };
  };
  await perform(undoSourceOf(message), "undo", run, ({ outcome }) => {
    // After a refusal, My changes still offers the Undo.
    dismiss(message);
    if (outcome !== "refused") ownChanges.value = ownChanges.value.filter((one) => one !== message);
  });
}

async function perform(
  source: Source,
  job: string,
  run: (api: Client) => Promise<Result>,
  finish: (result: Result) => void,
): Promise<Result | undefined> {
  if (isRunning(source)) return undefined;
  running.value = [...running.value, keyOf(source)];
  dismiss(problemOf(source));

  const result = await runWrite(job, (sendWrite) => createClient(source.dc, sendWrite), run);
  if (result.error !== undefined) checkConnection();
  batch(() => {
    running.value = running.value.filter((key) => key !== keyOf(source));
    addMessage(result, source);
    reloadQueries();
    finish(result);
  });
  return result;
}
