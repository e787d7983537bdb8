/** Shows the tokens in use that depend on an ACL record, before a command deletes the record. */
import { Api } from "../../api/index.ts";
import { messageOf, refused } from "../../errors/index.ts";
import { deadlineSignal } from "../../platform/index.ts";
import type { ApiClient } from "../api/api-client.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { formatUseTable, lastUseOf, tableOf } from "../usage.ts";
import { inline } from "../output/lines.ts";

/** The report waits for every server, which must not hold up the revocation of a leaked token. */
const TIMEOUT_MS = 5000;
const ROWS_MAX = 10;
const since = "30d";

/** `kind` is the name of a `RecordKind`, such as `auth method`. */
type AclRecord = Readonly<Record<"kind" | "id", string>>;

interface Users {
  /** The lines of a table, which has at most `ROWS_MAX` of the `count` rows. */
  readonly table: readonly string[];
  readonly count: number;
  /** Why a use may be missing, or "". */
  readonly doubt: string;
}
const NO_USERS: Users = { table: [], count: 0, doubt: "" };

/**
 * In a terminal, asks before the deletion of a record that is or may be in use. A script only gets
 * a warning on stderr, and nothing at all if it calls the binary as `consul`.
 *
 * @throws {Failure} unless the answer is "yes"
 */
export async function confirmDeletion(
  context: CommandContext,
  api: ApiClient,
  record: AclRecord,
): Promise<void> {
  if (context.isCalledAsConsul === true) return;
  const { warning, isUsed } = await describeUsers(context, api, record);
  if (context.flags.bool("yes") || context.isInteractive?.() !== true) {
    if (isUsed) context.stderr(warning);
    return;
  }

  if (warning === "") return;
  context.stdout(`${warning}Type "yes" to delete it: `);
  if ((await context.readLine()).trim() !== "yes") throw new Failure("\nNothing was changed.");
}

/** Returns a warning, which is "" if the record is unused, or if the agent records no usage. */
export async function describeUsers(
  { platform }: CommandContext,
  api: ApiClient,
  record: AclRecord,
): Promise<Readonly<{ warning: string; isUsed: boolean }>> {
  const timeoutError = () => refused("The servers did not respond in time.");
  using deadline = deadlineSignal(platform.clock, TIMEOUT_MS, { timeoutError });
  const { signal } = deadline;
  const inTime = new Api((request) => api.send({ ...request, signal }));

  const { kind } = record;
  const read = kind === "token" || kind === "policy" ? readUses : readDependentTokens;
  const { table, count, doubt } = await read(inTime, record).catch((error: unknown) => ({
    ...NO_USERS,
    doubt: messageOf(signal.aborted ? signal.reason : error),
  }));
  if (count === 0) {
    const warning = doubt && `Warning: this ${kind} may be in use. ${inline(doubt)}\n`;
    return { warning, isUsed: false };
  }

  // A token does not record its binding rules, and keeps its permissions until the next login.
  const heading =
    kind === "binding rule"
      ? "these users of the auth method may need this binding rule at their next login"
      : `this ${kind} was used in the last 30 days`;
  const rest = count > ROWS_MAX ? `and ${count - ROWS_MAX} more\n` : "";
  return { warning: `Warning: ${heading}:\n${table.join("\n")}${rest}`, isUsed: true };
}

async function readUses(api: Api, { kind, id }: AclRecord): Promise<Users> {
  const endpoint = kind === "token" ? "GET /v1/usage/token/:id" : "GET /v1/usage/policy/:id";
  const report = await api.callIfFound(endpoint, { path: id, query: { since } });
  if (report === undefined) return NO_USERS;

  const uses = report.Uses ?? [];
  const table = formatUseTable({ ...report, Uses: uses.slice(0, ROWS_MAX) });
  return { table, count: uses.length, doubt: report.Verdicts?.[0]?.Reason ?? "" };
}

async function readDependentTokens(api: Api, { kind, id }: AclRecord): Promise<Users> {
  const owner =
    kind === "binding rule"
      ? (await api.callIfFound("GET /v1/acl/binding-rule/:rule", { path: id }))?.AuthMethod
      : id;
  if (!owner) return NO_USERS;

  const query = kind === "role" ? { role: owner } : { authmethod: owner };
  const tokens = await api.callIfFound("GET /v1/acl/tokens", { query });
  const ids = new Set(tokens?.map(({ AccessorID }) => AccessorID));
  if (ids.size === 0) return NO_USERS;
  const report = await api.callIfFound("GET /v1/usage/list", { query: { kind: "token", since } });
  if (report === undefined) return NO_USERS;

  const verdicts = (report.Verdicts ?? []).filter(({ Name }) => ids.has(Name));
  const rows = verdicts
    .filter(({ Verdict }) => Verdict === "used")
    .map((one) => [one.Name, lastUseOf(one, report), one.Description]);
  return {
    table: tableOf(["Token", "Last use", "Description"], rows.slice(0, ROWS_MAX)),
    count: rows.length,
    doubt: verdicts.find(({ Reason }) => Reason !== "")?.Reason ?? "",
  };
}
