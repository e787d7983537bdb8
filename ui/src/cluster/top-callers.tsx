/** The callers that cause the most load. Recordings are limited, so it waits for a click. */
import type { Top, TopCounts } from "@rollcall/client";
import { useState } from "preact/hooks";
import { describeError } from "../api/errors.ts";
import { useAllowed } from "../api/permission.ts";
import { client } from "../api/connection.ts";
import { Card } from "../components/card.tsx";

const GROUPS = { source: "Source", token: "Token", method: "Method", subject: "Subject" };
type Group = keyof typeof GROUPS;
const COLUMNS = ["Calls", "Blocking", "Bytes", "Errors"] as const;

export function TopCallers() {
  const [by, setBy] = useState<Group>("source");
  const [isBusy, setBusy] = useState(false);
  const [result, setResult] = useState<{ by: Group; top?: Top; error?: Error }>();
  const readsOperator = useAllowed("operator", "", "read");
  const readsTokens = useAllowed("acl", "", "read");
  const missing = readsOperator ? by === "token" && !readsTokens && "acl:read" : "operator:read";
  const obstacle = missing ? `Your token needs ${missing}.` : "";

  const record = async (): Promise<void> => {
    setBusy(true);
    try {
      setResult({ by, top: await client.peek().operator.top({ by }) });
    } catch (error) {
      setResult({ by, error: error as Error });
    }
    setBusy(false);
  };

  return (
    <Card
      title="Heaviest callers"
      class="top-callers"
      action={
        <>
          <select
            aria-label="Group callers by"
            value={by}
            onChange={({ currentTarget }) => setBy(currentTarget.value as Group)}
          >
            {Object.keys(GROUPS).map((group) => (
              <option key={group} value={group}>{`By ${group}`}</option>
            ))}
          </select>
          <button
            type="button"
            disabled={isBusy || obstacle !== ""}
            title={obstacle}
            onClick={() => void record()}
          >
            {isBusy ? "Recording" : "Record for 5 seconds"}
          </button>
        </>
      }
    >
      {result === undefined && (
        <p class="detail pad">
          If the servers are slow, record their traffic to see who is calling.
        </p>
      )}
      {result?.error && (
        <p class="field-error pad" role="alert">
          Couldn't record the callers: {describeError(result.error)}
        </p>
      )}
      {result?.top && <CallerTable by={result.by} top={result.top} />}
    </Card>
  );
}

function CallerTable({ by, top }: { readonly by: Group; readonly top: Top }) {
  const rate = (count: number): string => {
    const perSecond = (1000 * count) / top.DurationMs;
    return perSecond.toLocaleString("en-US", { maximumFractionDigits: perSecond < 100 ? 1 : 0 });
  };

  const row = (name: string, counts: TopCounts, description = "") => (
    <tr key={name}>
      <th scope="row">
        {name} <span class="reason">{description}</span>
      </th>
      {COLUMNS.map((column) => (
        <td key={column}>{rate(counts[column])}</td>
      ))}
    </tr>
  );

  return (
    <>
      <table aria-label="Heaviest callers">
        <thead>
          <tr>
            <th scope="col">{GROUPS[by]}</th>
            {COLUMNS.map((column) => (
              <th key={column} scope="col">{`${column}/s`}</th>
            ))}
          </tr>
        </thead>
        <tbody>{top.Rows?.map((one) => row(one.Name, one, one.Description))}</tbody>
        <tfoot>
          {row("Total", top.Total)}
          {top.BetweenServers.Calls > 0 && row("Between servers", top.BetweenServers)}
        </tfoot>
      </table>
      <p class="detail pad">
        {`Recorded on ${top.Agents?.join(", ")}.`}
        {top.MaxMissedCalls > 0 &&
          ` Each row may undercount by up to ${rate(top.MaxMissedCalls)} calls/s.`}
      </p>
      {Object.entries(top.Missing ?? {}).map(([name, reason]) => (
        <p key={name} class="warning pad">{`${name} is missing: ${reason}`}</p>
      ))}
    </>
  );
}
