/** The problems of `rollcall status`, each with a link to its runbook in the manual. */
import { useState } from "preact/hooks";
import type { Problem } from "../../../src/status/index.ts";
import { ICONS } from "../api/cluster-status.ts";
import { hrefOf } from "../navigation/location.ts";
import { manualHref } from "../components/first-step.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import "./problem-list.css";

export interface ProblemListProps {
  readonly problems: readonly Problem[];
  readonly dc: string;
  /** The number of problems that are shown before a click. */
  readonly shownMax: number;
}

export function ProblemList({ problems, dc, shownMax }: ProblemListProps) {
  const [isOpen, setOpen] = useState(false);
  if (problems.length === 0) return null;
  const shown = isOpen ? problems : problems.slice(0, shownMax);
  return (
    <ul class="status-problems">
      {shown.map(({ ID, Status, Text, Runbook, Service }) => (
        <li key={ID}>
          <StatusIcon status={ICONS[Status]} label={Status} />
          {Service !== undefined && Text.startsWith(Service) ? (
            <p>
              <a href={hrefOf({ name: "service", dc, service: Service })}>{Service}</a>
              {Text.slice(Service.length)}
            </p>
          ) : (
            <p>
              {Text}{" "}
              <a class="runbook" href={manualHref(Runbook)} target="_blank">
                Runbook
              </a>
            </p>
          )}
        </li>
      ))}
      {problems.length > shownMax && (
        <li>
          <button
            type="button"
            class="plain"
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            {isOpen ? "Show fewer" : `Show ${problems.length - shownMax} more`}
          </button>
        </li>
      )}
    </ul>
  );
}
