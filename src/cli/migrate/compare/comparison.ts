/** Asks Consul and the copy each question, and repeats the differences with a new snapshot. */
import { createAuthorizer } from "../../../acl/index.ts";
import { oncePer } from "../../../model/index.ts";
import { prefixErrors, type CommandContext } from "../../base/command.ts";
import { createCaseTest } from "../name-case.ts";
import { ask, type Answer } from "./ask.ts";
import {
  ANONYMOUS,
  findDnsCaller,
  policiesOf,
  requireUsable,
  type Caller,
  type Callers,
} from "./callers.ts";
import { findDocumented } from "./documented.ts";
import type { LiveAgent } from "./live-agent.ts";
import { findMismatches } from "./mismatches.ts";
import { loadSnapshot, startPrivateCopy, type Snapshot } from "./private-copy.ts";
import { deriveRequests, toQuestion, type Question } from "./questions.ts";
import { describeMismatch, formatCount, type Finding, type Tally } from "./report.ts";

const PROGRESS_INTERVAL_MS = 10_000;

export interface Comparison {
  readonly context: CommandContext;
  readonly live: LiveAgent;
  readonly callers: Callers;
  /** Receives the results. */
  readonly tally: Tally;
}

/** A question, and the token with which it is asked. */
interface Trial {
  readonly question: Question;
  readonly caller: Caller;
}

interface Result extends Trial {
  /** The status of Consul's answer. */
  readonly status: Answer["status"];
  /** The differences, or undefined if the data has changed since the snapshot. */
  readonly findings: readonly Finding[] | undefined;
}

/**
 * Compares all requests, with one or two snapshots.
 *
 * @throws {Failure | RollcallError}
 */
export async function compareAll(comparison: Comparison): Promise<void> {
  const { context, tally } = comparison;
  const suspects = await runFirstRound(comparison);
  if (suspects.length === 0) return;

  // Free the first snapshot, so that the command never needs memory for two.
  context.platform.host.collectGarbage();
  context.stderr("Retrying the mismatched requests with a new snapshot.\n");
  for await (const result of runTrials(comparison, await load(comparison), suspects)) {
    countResult(comparison, result);
    if (result.findings !== undefined) continue;
    tally.addGap(
      `a difference in ${result.question.route}, whose data changed before it could be confirmed`,
    );
  }
}

/** Returns the trials that have an undocumented difference, and counts all others. */
async function runFirstRound(comparison: Comparison): Promise<Trial[]> {
  const snapshot = await load(comparison);
  const trials = await planTrials(comparison, snapshot);

  const suspects: Trial[] = [];
  for await (const result of runTrials(comparison, snapshot, trials)) {
    if (result.findings?.some(({ ID }) => ID === undefined)) suspects.push(result);
    else countResult(comparison, result);
  }
  return suspects;
}

function countResult({ tally, callers: [own] }: Comparison, result: Result): void {
  const { question, caller, status, findings } = result;
  tally.add(findings);

  // Other tokens may see nothing, so only the user's own shows how much data was compared. The
  // status 401 means that ACLs are disabled, so there are no ACL records to miss.
  if (caller !== own || status === 401) return;
  const hasFailed = status !== 200 && status !== 404;
  if (hasFailed) {
    tally.addGap(`the data from ${question.route}, where Consul returned status ${status}`);
  }
  tally.ownReads[hasFailed || findings === undefined ? "missed" : "compared"] += 1;
}

async function load({ context, live }: Comparison): Promise<Snapshot> {
  context.stderr("Loading a snapshot.\n");
  await live.pace();
  return prefixErrors("Error loading the snapshot", loadSnapshot(live.api, live.config));
}

async function planTrials(
  { live, callers: given, tally }: Comparison,
  { store }: Snapshot,
): Promise<Trial[]> {
  const { config } = live;
  const state = store.view();
  const callers: Callers = config.acl.enabled ? [...given, ANONYMOUS] : [given[0]];
  if (config.acl.enabled) requireUsable(callers, state, config);

  const dnsCaller = await findDnsCaller(live, callers, state);
  const dnsCallers = dnsCaller === undefined ? [] : [dnsCaller];
  const { domains } = live.options;
  if (domains.length === 0) tally.addGap("DNS, which is turned off");
  else if (dnsCaller === undefined) {
    tally.addGap("DNS, because it needs the agent's default token: pass it with -token-file");
  }

  const scope = { state, domains };
  const questions = new Map<string, Question>();
  let skippedCount = 0;
  for (const request of deriveRequests(scope)) {
    const question = toQuestion(request, scope);
    if (question === undefined) skippedCount += 1;
    else questions.set(JSON.stringify(question), question);
  }
  if (skippedCount > 0) {
    tally.addGap(
      `requests that could have side effects, leave the datacenter, or depend on more than the snapshot (${formatCount(skippedCount)})`,
    );
  }

  return [...questions.values()].flatMap((question) =>
    (question.kind === "dns" ? dnsCallers : callers).map((caller) => ({ question, caller })),
  );
}

/** Starts a copy from the snapshot, and yields each trial's result. */
async function* runTrials(
  comparison: Comparison,
  snapshot: Snapshot,
  trials: readonly Trial[],
): AsyncGenerator<Result> {
  const { context, live } = comparison;
  const { clock } = context.platform;
  const { config } = live;
  const dnsToken = trials.find(({ question }) => question.kind === "dns")?.caller.secret ?? "";
  await using copy = await startPrivateCopy(snapshot, config, dnsToken, context.platform);

  const state = snapshot.store.view();
  const accessOf = oncePer((caller: Caller) => {
    const policies = policiesOf(caller, state, config);
    const authorizer = createAuthorizer(policies, config.acl.defaultPolicy);
    return {
      dependsOnCase: createCaseTest(policies, config.acl.defaultPolicy),
      mayRead: (service: string) => authorizer.allows("service", service, "read"),
      mayReadAll: (["node", "service", "key"] as const).every((resource) =>
        authorizer.allowsAll(resource, "read"),
      ),
    };
  });

  let reportedAt = -Infinity;
  for (const [done, trial] of trials.entries()) {
    if (clock.now() - reportedAt >= PROGRESS_INTERVAL_MS) {
      context.stderr(`Sent ${formatCount(done)} of ${formatCount(trials.length)} requests.\n`);
      reportedAt = clock.now();
    }

    const { question, caller } = trial;
    const consul = withoutArtifacts(await live.ask(question, caller.secret), caller);
    const asking = ask(copy, question, { ...live.options, token: caller.secret });
    const answers = [
      consul,
      withoutArtifacts(await prefixErrors(`Rollcall failed on ${question.route}`, asking), caller),
    ] as const;

    // Cached results would add up to several times the size of the data.
    snapshot.store.clearCache();

    const findings = findMismatches(question, ...answers).map((mismatch) => ({
      ...describeMismatch(question, caller, mismatch),
      ID: findDocumented({ ...mismatch, ...accessOf(caller), question, answers, state }),
    }));
    const isSuspect = findings.some(({ ID }) => ID === undefined);
    const hasChanged = isSuspect && (await isNewer(comparison, question, consul, snapshot));
    yield { question, caller, status: consul.status, findings: hasChanged ? undefined : findings };
  }
}

/** Removes the parts of an answer that come only from how this command sends requests. */
function withoutArtifacts(answer: Answer, caller: Caller): Answer {
  // The anonymous token stands for requests without a token, which never get this header.
  const { "x-consul-results-filtered-by-acls": _filtered, ...unfiltered } = answer.headers;
  const headers = caller === ANONYMOUS ? unfiltered : answer.headers;

  // An agent adds this prefix to an error from another server. The copy forwards nothing.
  const isError = Number(answer.status) >= 400 && typeof answer.body === "string";
  const body = isError ? answer.body.replaceAll("rpc error making call: ", "") : answer.body;
  return { ...answer, headers, body };
}

/** Returns whether Consul's answer depends on data that was written after the snapshot. */
async function isNewer(
  { live, callers: [own] }: Comparison,
  { indexPaths }: Question,
  answer: Answer,
  snapshot: Snapshot,
): Promise<boolean> {
  if (answer.index > snapshot.index) return true;
  for (const path of indexPaths) {
    const { index } = await live.ask({ kind: "http", path, query: [] }, own.secret);
    if (index > snapshot.index) return true;
  }
  return false;
}
