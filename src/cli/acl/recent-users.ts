/** Shows the tokens in use that depend on an ACL record, before a command deletes the record. */
import type { Query } from "../../encoding/go/index.ts";
import { messageOf, refused } from "../../errors/index.ts";
import { jsonDecoder, struct, text, UsageReport } from "../../model/index.ts";
import { deadlineSignal } from "../../platform/index.ts";
import { unexpectedStatus, type ApiClient } from "../api/api-client.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { printable } from "../output/difference.ts";
import { formatUseTable, lastUseOf, tableOf } from "../usage.ts";
import { tokenKind } from "./token-kind.ts";

/** The report waits for every server, which must not hold up the revocation of a leaked token. */
const TIMEOUT_MS = 5000;
const ROWS_MAX = 10;
const SINCE = ["since", "30d"] as const;

const decodeReport = jsonDecoder(UsageReport, { unknown: "ignore" });
const decodeRule = jsonDecoder(struct("Rule", { AuthMethod: text() }), { unknown: "ignore" });

/** `kind` is the name of a `RecordKind`, such as `auth method`. */
type AclRecord = Readonly<Record<"kind" | "id", string>>;
/** Returns the body of a response, or undefined for the status 404. */
type Get = (path: string, query?: Query) => Promise<string | undefined>;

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
  const get: Get = async (path, query = []) => {
    const { status, body } = await api.send({ method: "GET", path, query, signal });
    if (status !== 200 && status !== 404) throw unexpectedStatus(status, body);
    return status === 200 ? body : undefined;
  };

  const { kind } = record;
  const read = kind === "token" || kind === "policy" ? readUses : readDependentTokens;
  const { table, count, doubt } = await read(get, record).catch((error: unknown) => ({
    ...NO_USERS,
    doubt: messageOf(signal.aborted ? signal.reason : error),
  }));
  if (count === 0) {
    const warning = doubt && `Warning: this ${kind} may be in use. ${printable(doubt)}\n`;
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

async function readUses(get: Get, { kind, id }: AclRecord): Promise<Users> {
  const json = await get(`/v1/usage/${kind}/${id}`, [SINCE]);
  if (json === undefined) return NO_USERS;

  const report = decodeReport(json);
  const uses = report.Uses ?? [];
  const table = formatUseTable({ ...report, Uses: uses.slice(0, ROWS_MAX) });
  return { table, count: uses.length, doubt: report.Verdicts?.[0]?.Reason ?? "" };
}

async function readDependentTokens(get: Get, { kind, id }: AclRecord): Promise<Users> {
  const owner =
    kind === "binding rule"
      ? decodeRule((await get(`/v1/acl/binding-rule/${id}`)) ?? "{}").AuthMethod
      : id;
  if (owner === "") return NO_USERS;

  const listed = await get(tokenKind.listPath, [[kind === "role" ? "role" : "authmethod", owner]]);
  const ids = new Set(tokenKind.decodeList(listed ?? "[]")?.map(tokenKind.idOf));
  const json = ids.size === 0 ? undefined : await get("/v1/usage/list", [["kind", "token"], SINCE]);
  if (json === undefined) return NO_USERS;

  const report = decodeReport(json);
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
