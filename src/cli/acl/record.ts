/** `rollcall acl record`: records what a token uses, and prints the smallest policy for it. */
import { parsePolicy, UsedPermissions } from "../../acl/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { formatDuration, MILLISECOND } from "../../encoding/go/index.ts";
import type { AclRecording } from "../../model/index.ts";
import { pause } from "../../platform/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, serverFlags } from "../base/client-flags.ts";
import { abortOnSignal, Failure, prefixErrors, type Command } from "../base/command.ts";
import { flag } from "../base/flags.ts";

/**
 * How often the recording is collected. A server that restarts loses what it has recorded since the
 * last request.
 */
const REQUEST_INTERVAL_MS = 30_000;
/**
 * How long each request extends the recording. It is longer than the interval of requests, so that
 * the recording has no gap when one is late.
 */
const CONTINUE_FOR = "2m";
/** The longest blocking query: a program can wait that long before it uses a permission again. */
const DEFAULT_DURATION_MS = 600_000;

export const aclRecord: Command = {
  name: "acl record",
  usage: `
Usage: rollcall acl record -accessor=ID [options]

  Records the permissions that a token uses and prints a least-privilege policy
  that covers them. Requires acl:write. Press Ctrl-C to stop recording early.

      $ rollcall acl record -accessor=<AccessorID> -duration=24h >web.hcl
      $ rollcall acl policy create -name=web -rules=@web.hcl

  Requests are recorded on every server in the datacenter and on the agent you
  connect to. Connect to your app's agent to also capture the requests that it
  handles locally.`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    flag("text", "accessor", "The token's accessor ID, or anonymous. Required."),
    flag("duration", "duration", "How long to record, such as 24h. Default: 10m."),
    flag(
      "int",
      "prefix-depth",
      'Shorten keys to a prefix of this many path segments. For example, 1 turns "app/port" into "app/".',
    ),
  ],
  async run(context) {
    const { args, flags, platform, stdout, stderr } = context;
    const { clock } = platform;
    const accessor = flags.text("accessor");
    if (args.length > 0) throw new Failure("Should have no non-flag arguments.");
    if (accessor === "") throw new Failure("Missing required '-accessor' flag");
    const durationMs = flags.has("duration") ? flags.durationMs("duration") : DEFAULT_DURATION_MS;
    using api = await createApiClient(context);
    using interrupted = abortOnSignal(context);
    const recording = new CollectedRecording();
    const startedAt = clock.now();
    const { AccessorID, Agents } = await prefixErrors(
      "Failed to record the token",
      request(api, accessor, recording),
    );
    const duration = formatDuration(Math.round(durationMs * MILLISECOND));
    stderr(`Recording token ${AccessorID} for ${duration} on ${(Agents ?? []).join(", ")}\n`);
    while (!interrupted.signal.aborted) {
      const remainingMs = startedAt + durationMs - clock.now();
      if (remainingMs <= 0) break;
      await pause(clock, Math.min(remainingMs, REQUEST_INTERVAL_MS), interrupted.signal);
      try {
        await request(api, accessor, recording);
      } catch (error) {
        if (!(error instanceof RollcallError)) throw error;
        recording.missing.set("the agent you're connected to", messageOf(error));
        stderr(`Failed to read the recording, continuing: ${messageOf(error)}\n`);
      }
    }
    if (flags.has("prefix-depth")) recording.used.foldKeys(flags.int("prefix-depth"));
    const rules = recording.used.format();
    if (rules === "") throw new Failure("The token was not used");
    const elapsed = formatDuration(Math.round((clock.now() - startedAt) * MILLISECOND));
    stdout(`# Used by token ${AccessorID} in ${elapsed}\n${recording.remarks()}${rules}`);
    return 0;
  },
};

/** Everything that was recorded, also by servers that have restarted since. */
class CollectedRecording {
  readonly used = new UsedPermissions();
  readonly folded = new Set<string>();
  readonly agents = new Set<string>();
  /** Servers that did not record at some time, with the last reason. */
  readonly missing = new Map<string, string>();

  add({ Rules, Folded, Agents, Missing }: AclRecording): void {
    for (const rule of parsePolicy(Rules).rules) this.used.addRule(rule);
    for (const resource of Folded ?? []) this.folded.add(resource);
    for (const agent of Agents ?? []) this.agents.add(agent);
    for (const [server, reason] of Object.entries(Missing ?? {})) this.missing.set(server, reason);
  }

  /** Returns what the reader of the policy has to know, as comments. */
  remarks(): string {
    const folded = new Set([...this.folded, ...this.used.folded]);
    return [
      `Recorded by: ${[...this.agents].join(", ")}`,
      ...[...this.missing].map(
        ([server, reason]) => `Incomplete: ${server} did not respond: ${reason}`,
      ),
      ...[...folded].map(
        (resource) => `Too many names: the ${resource} rules allow more than the token used`,
      ),
    ]
      .map((line) => `# ${line.trim().replaceAll(/\s+/g, " ")}\n`)
      .join("");
  }
}

async function request(
  api: ApiClient,
  accessor: string,
  recording: CollectedRecording,
): Promise<AclRecording> {
  const request = { path: accessor, query: { for: CONTINUE_FOR } };
  const answer = await api.call("PUT /v1/acl/record/:accessor", request);
  recording.add(answer);
  return answer;
}
