/** A list of checks with their output, worst first. */
import type { HealthCheck } from "@rollcall/client";
import { compareStatus, statusOfCheck } from "../../../src/status/index.ts";
import { copy } from "./messages.tsx";
import { StatusIcon } from "./status-icon.tsx";
import "./checks.css";

export interface ChecksProps {
  readonly checks: readonly HealthCheck[];
  /** Whether the list has the checks of several services. */
  readonly isMixed?: boolean;
}

export function Checks({ checks, isMixed = false }: ChecksProps) {
  if (checks.length === 0) return <p class="detail">No checks are registered.</p>;
  const sorted = checks.toSorted((a, b) => compareStatus(statusOfCheck(a), statusOfCheck(b)));
  return (
    <ul class="checks">
      {sorted.map((check) => (
        <CheckItem key={check.CheckID} check={check} isMixed={isMixed} />
      ))}
    </ul>
  );
}

interface CheckItemProps {
  readonly check: HealthCheck;
  readonly isMixed: boolean;
}

function CheckItem({ check, isMixed }: CheckItemProps) {
  const { ServiceID, Type } = check;
  const status = statusOfCheck(check);
  const output = check.Output.trim();
  return (
    <li class={status}>
      <StatusIcon status={status} />
      <strong>{check.Name}</strong>
      <span class="detail">{ServiceID === "" ? "Node check" : isMixed ? ServiceID : Type}</span>
      {output !== "" && status !== "passing" && (
        <button type="button" class="plain" onClick={() => void copy(output, "Output")}>
          Copy output
        </button>
      )}
      {check.Notes !== "" && <p>{check.Notes}</p>}
      {output !== "" && <pre tabIndex={status === "passing" ? undefined : 0}>{output}</pre>}
    </li>
  );
}
