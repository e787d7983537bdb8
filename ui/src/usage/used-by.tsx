/**
 * The users of a service, a folder, a token or a policy: as a section of its page, and in short
 * before it is deleted.
 */
import type { Use, UsageReport } from "@rollcall/client";
import { useState } from "preact/hooks";
import { agentSettings } from "../agent-settings.ts";
import { parseTimeMs } from "../browser.ts";
import { catalog } from "../api/catalog.ts";
import { client, datacenter } from "../api/connection.ts";
import { useLoaded } from "../api/live-query.ts";
import { hrefOf, queryValue, setQueryValue } from "../navigation/location.ts";
import { useUsage, type Usage } from "./read-usage.ts";
import { dayOf } from "../components/time.ts";
import { token } from "../api/token.ts";
import {
  agoText,
  DEFAULT_PERIOD,
  NO_VERDICT,
  PERIODS,
  periodText,
  stateOf,
  unknown,
} from "./usage.ts";
import { matchesFilter, needsFilter, TextFilter } from "../components/filters.tsx";
import { withCode } from "../components/states.tsx";
import "./used-by.css";

export interface UsedRecord {
  readonly question: "service" | "key" | "token" | "policy";
  /** The name of a service, a prefix of keys, or the ID of a token or a policy. */
  readonly name: string;
}

/** Further rows are shown after a click. */
const ROWS_MAX = 100;
const DIALOG_ROWS_MAX = 5;

const selectedPeriod = (): string => queryValue("period", DEFAULT_PERIOD);

function PeriodSelect() {
  const selected = selectedPeriod();
  return (
    <select
      aria-label="Period"
      onChange={(event) => setQueryValue("period", event.currentTarget.value, DEFAULT_PERIOD)}
    >
      {[...new Set([...Object.keys(PERIODS), selected])].map((period) => (
        <option key={period} value={period} selected={period === selected}>
          last {periodText(period)}
        </option>
      ))}
    </select>
  );
}

export function UsedBy(record: UsedRecord) {
  const period = selectedPeriod();
  const usage = useUsage({ ...record, period });
  const [shownMax, setShownMax] = useState(ROWS_MAX);
  const report = usage?.report;
  const all = report?.Uses ?? [];
  const uses = all.filter((use) =>
    matchesFilter(use.Node, use.TokenDescription, use.AccessorID, use.Via, subjectOf(use)),
  );
  return (
    <section class="used-by" aria-label="Used by">
      <Summary record={record} usage={usage} period={period} />
      <div class="filters" role="search">
        {needsFilter(all.length) && <TextFilter label="Filter usage" />}
        <PeriodSelect />
      </div>
      {report !== undefined && (
        <>
          <UseTable record={record} report={report} uses={uses.slice(0, shownMax)} />
          {uses.length === 0 && all.length > 0 && <p>Nothing matches the filter.</p>}
          {uses.length > shownMax && (
            <button type="button" onClick={() => setShownMax(Infinity)}>
              Show all {uses.length.toLocaleString("en")}
            </button>
          )}
          <small>{describeRecord(report)}</small>
        </>
      )}
    </section>
  );
}

/**
 * Shows the recent users of a record, in the dialog that deletes it.
 *
 * @param usage of `DEFAULT_PERIOD`
 */
export function RecentUsers({
  usage,
  ...record
}: UsedRecord & { readonly usage: Usage | undefined }) {
  const report = usage?.report;
  const uses = report?.Uses ?? [];
  return (
    <div class="used-by" role="group" aria-label="Recent users">
      <Summary record={record} usage={usage} period={DEFAULT_PERIOD} />
      {report !== undefined && (
        <>
          <UseTable record={record} report={report} uses={uses.slice(0, DIALOG_ROWS_MAX)} />
          {uses.length > DIALOG_ROWS_MAX && (
            <p>
              Showing the latest {DIALOG_ROWS_MAX} of {uses.length.toLocaleString("en")} uses.
            </p>
          )}
          <p class="detail">
            {describeRecord(report)} {describeGaps(report)}
          </p>
        </>
      )}
    </div>
  );
}

/**
 * Returns the accessor ID of the user's token, if there is one. The servers also record the
 * requests of this UI, and a reader must not take these for a program.
 */
const useOwnAccessor = (): string | undefined =>
  useLoaded(
    async () =>
      token.peek() === "" ? undefined : (await client.peek().acl.token.self()).AccessorID,
    token.value,
  ).value;

interface SummaryProps {
  readonly record: UsedRecord;
  readonly usage: Usage | undefined;
  readonly period: string;
}

function Summary({ record: { question, name }, usage, period }: SummaryProps) {
  const ownId = useOwnAccessor();
  if (usage === undefined) {
    return (
      <p class="detail" aria-busy="true">
        Checking recent usage
      </p>
    );
  }

  const { report, failure } = usage;
  const found = report?.Verdicts?.[0];
  const verdict = found ?? (failure === undefined ? NO_VERDICT : unknown(failure));
  const ago = report && verdict.LastUse !== null ? agoText(verdict.LastUse, report) : "";
  const last = ago && `The last recorded use was ${ago}.`;
  const when = `in the last ${periodText(period)}`;
  const state = stateOf(verdict);

  const uses = report?.Uses ?? [];
  const isOnlyOwn =
    question !== "token" && uses.length > 0 && uses.every(({ AccessorID }) => AccessorID === ownId);
  // The servers give the reasons for doubt only with the verdict "unknown". The user's own write or
  // command replaces that verdict by "used".
  const doubt = `Something else may still need it: apps may share your token, and ${question === "service" ? "gateways and peered clusters may be missing from the record" : "the record may be incomplete"}.`;
  const [used, unused] =
    question === "service" ? ["Looked up", "Not looked up"] : ["Used", "Not used"];
  const [title, text] = {
    used: [
      isOnlyOwn ? `All recorded uses ${when} came from your own token.` : `${used} ${when}.`,
      `${isOnlyOwn ? doubt : ""} ${last}`.trim(),
    ],
    unused: [`${unused} ${when}.`, last],
    unknown: [`Usage ${when} is unknown.`, `${verdict.Reason} ${last}`],
  }[state];

  return (
    <p class={state === "unknown" ? "finding" : ""} role="status">
      <strong>{title}</strong> {withCode(text ?? "")}
      {question === "key" &&
        found !== undefined &&
        found.Name !== name &&
        withCode(` The servers record all keys under \`${found.Name}\` together.`)}
    </p>
  );
}

/** Returns since when, and by how many servers, the report was recorded. */
function describeRecord({ RecordedSince, Servers, ServerCount }: UsageReport): string {
  if (!Servers?.length) return "";
  return `Recorded since ${dayOf(parseTimeMs(RecordedSince))} by ${Servers.length} of ${ServerCount} ${ServerCount === 1 ? "server" : "servers"}.`;
}

/** Returns what the report may lack, except for the gap that its verdict already mentions. */
function describeGaps({ Gaps, Verdicts }: UsageReport): string {
  const gaps = (Gaps ?? []).filter((gap) => gap !== Verdicts?.[0]?.Reason);
  return gaps.length === 0 ? "" : `Usage data may be incomplete. ${gaps.join(" ")}`;
}

const subjectOf = ({ Kind, Name, IsPrefix }: Use): string =>
  Kind === "" ? "other requests" : `${Kind} ${Name}${IsPrefix ? "*" : ""}`;

/**
 * Shows the node of a use, as a link if the catalog has it. A use can also name an IP address, or a
 * placeholder such as `(hidden)`.
 */
function NodeName({ node }: { readonly node: string }) {
  const isKnown = catalog.value.value?.Nodes?.some(({ Node }) => Node === node) === true;
  return isKnown ? (
    <a href={hrefOf({ name: "node", dc: datacenter.value, node })}>{node}</a>
  ) : (
    <>{node}</>
  );
}

interface UseTableProps {
  readonly record: UsedRecord;
  readonly report: UsageReport;
  readonly uses: readonly Use[];
}

function UseTable({ record: { question, name }, report, uses }: UseTableProps) {
  const ownId = useOwnAccessor();
  if (uses.length === 0) return null;

  const hasToken = agentSettings.hasAcls && question !== "token";
  const hasSubject =
    question === "service"
      ? uses.some((use) => use.Kind !== "service")
      : uses.some((use) => question !== "key" || use.Name !== name);

  return (
    <div class="card">
      <table aria-label="Uses">
        <thead>
          <tr>
            <th scope="col">Node</th>
            {hasToken && <th scope="col">Token</th>}
            {hasSubject && <th scope="col">Used for</th>}
            <th scope="col">Via</th>
            <th scope="col">Last used</th>
            <th scope="col">Days used</th>
          </tr>
        </thead>
        <tbody>
          {uses.map((use, at) => (
            <tr key={at}>
              <td class="long">
                <NodeName node={use.Node} />
              </td>
              {hasToken && (
                <td class="long">
                  <TokenName use={use} />
                  {use.AccessorID === ownId && <span class="detail"> (your token)</span>}
                </td>
              )}
              {hasSubject && <td class="long">{subjectOf(use)}</td>}
              <td>{use.Via}</td>
              <td>{use.IsWatching ? "now (watch)" : agoText(use.LastUse, report)}</td>
              <td>
                {use.DaysUsed} of {report.PeriodDays}
                <span class="unit"> days</span>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function TokenName({ use: { AccessorID: id, TokenDescription } }: { readonly use: Use }) {
  if (id === "" || id.startsWith("(")) return <>{id}</>;
  const name = TokenDescription || `token ${id.slice(0, 8)}`;
  if (TokenDescription === "(deleted)") return <>token {id.slice(0, 8)} (deleted)</>;
  return (
    <a href={hrefOf({ name: "access-record", dc: datacenter.value, kind: "tokens", id })}>{name}</a>
  );
}
