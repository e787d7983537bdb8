/** The open problems, each with the change that came just before it, and the resolved ones. */
import { History } from "lucide-static";
import { useState } from "preact/hooks";
import { datacenter } from "../api/connection.ts";
import { usePolled } from "../api/use-polled.ts";
import { hrefOf } from "../navigation/location.ts";
import { formatTimeMs, parseTimeMs, wallMs } from "../browser.ts";
import { Card } from "../components/card.tsx";
import { manualHref } from "../components/first-step.tsx";
import { Icon } from "../components/icon.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { duration } from "../components/time.ts";
import { changesReadBy } from "../usage/changes-read-by.ts";
import { capitalize, type OpenProblem } from "./problems.ts";
import { selectRecoveries, type Recovery } from "./recoveries.ts";
import { agoOf, clockOf } from "./verdict.ts";

const PROBLEMS_SHOWN = 4;
const PAGE_SIZE = 50;
/** Resolved problems fill the card up to this number of rows. */
const ROWS_MIN = 2;
const EARLIER_MAX_MS = 600_000;

interface ProblemsCardProps {
  readonly problems: readonly OpenProblem[];
  readonly recoveries: readonly Recovery[];
  /** Whether the whole cluster is known to have no problem. */
  readonly isClear: boolean;
  /** Sentences that say why problems may be missing. */
  readonly doubts: readonly string[];
}

export function ProblemsCard({ problems, recoveries, isClear, doubts }: ProblemsCardProps) {
  const [shownMax, setShownMax] = useState(PROBLEMS_SHOWN);
  const resolved = selectRecoveries(recoveries, ROWS_MIN - problems.length);
  const restCount = Math.min(PAGE_SIZE, problems.length - shownMax);
  return (
    <Card
      title={isClear ? "No open problems" : "Problems"}
      note={problems.length > 0 ? problems.length.toLocaleString("en") : ""}
      class="overview-problems"
    >
      <ul>
        {problems.slice(0, shownMax).map((problem, at) => (
          <ProblemRow key={problem.id} problem={problem} seeksChange={at < PROBLEMS_SHOWN} />
        ))}
        {restCount > 0 && (
          <li>
            <button type="button" class="small" onClick={() => setShownMax(shownMax + PAGE_SIZE)}>
              Show {restCount} more
            </button>
          </li>
        )}
        {doubts.length > 0 && (
          <li>
            <StatusIcon status="none" label="" />
            <div class="grow">
              <b>Some problems may be hidden</b>
              {doubts.map((text) => (
                <p key={text}>{text}</p>
              ))}
            </div>
          </li>
        )}
      </ul>
      {resolved.length > 0 && (
        <>
          <h3>Resolved in the last 24 hours</h3>
          <ul>
            {resolved.map((one) => (
              <RecoveryRow key={one.kind + one.name + one.endMs} {...one} nowMs={wallMs()} />
            ))}
          </ul>
        </>
      )}
      {isClear && resolved.length === 0 && (
        <p class="overview-quiet">Failing services, nodes and servers appear here.</p>
      )}
    </Card>
  );
}

function ProblemRow({ problem, seeksChange }: { problem: OpenProblem; seeksChange: boolean }) {
  const { status, title, detail, sinceMs, page, service, state, runbook } = problem;
  return (
    <li>
      <StatusIcon status={status} label={state ?? status} />
      <div class="grow">
        <a href={hrefOf(page)}>
          <b>{title}</b>
        </a>
        <p>{detail}</p>
        {service && seeksChange && sinceMs > 0 && (
          <EarlierChange key={sinceMs} service={service} sinceMs={sinceMs} />
        )}
      </div>
      {sinceMs > 0 && <small>{duration(Math.max(0, wallMs() - sinceMs))}</small>}
      {service && state ? (
        <a
          class="button small desktop-only"
          aria-label={`Diagnose ${service}`}
          href={hrefOf({ name: "lookup", dc: page.dc, service })}
        >
          Diagnose
        </a>
      ) : (
        runbook && (
          <a class="button small desktop-only" href={manualHref(runbook)} target="_blank">
            Runbook
          </a>
        )
      )}
    </li>
  );
}

/** Shows the last change of a key that the service reads. It need not be the cause. */
function EarlierChange({ service, sinceMs }: Readonly<{ service: string; sinceMs: number }>) {
  const { value: change } = usePolled(
    async (api, options) => {
      const period = {
        since: formatTimeMs(sinceMs - EARLIER_MAX_MS),
        until: formatTimeMs(sinceMs),
      };
      const request = { ...options, ...period, kind: "key", limit: 1000 };
      const { Changes } = (await api.call("GET /v1/history", request)).value;
      const changes = (Changes ?? []).filter(({ Time }) => Time);
      return (await changesReadBy(api, { service, changes }, options))[0];
    },
    { everyMs: EARLIER_MAX_MS },
  );
  if (change === undefined) return null;

  const { Name, Action, Time, Count } = change;
  const path = Count ? Name.replace(/[^/]*$/, "") : Name;
  return (
    <p class="overview-earlier">
      <Icon of={History} />
      <span>
        {capitalize(Action)} {duration(Math.max(1000, sinceMs - parseTimeMs(Time ?? "")))} earlier:{" "}
        <a href={hrefOf({ name: "kv", dc: datacenter.value, path })}>{Name}</a>
      </span>
    </p>
  );
}

function RecoveryRow({
  kind,
  name,
  wasDown,
  fromMs,
  toMs,
  endMs,
  nowMs,
}: Recovery & { nowMs: number }) {
  const dc = datacenter.value;
  const page = kind === "node" ? { name: kind, dc, node: name } : { name: kind, dc, service: name };
  const [from, to] = [fromMs && clockOf(fromMs, nowMs), clockOf(toMs, nowMs)];
  const length = duration(Math.max(1000, toMs - (fromMs ?? 0)));
  const period =
    from === to ? `for ${length} at ${to}` : from ? `from ${from} to ${to}` : `until ${to}`;
  return (
    <li>
      <StatusIcon status="passing" label="" />
      <div class="grow">
        <a href={hrefOf(page)}>
          <b>{kind === "node" ? `Node ${name}` : name} recovered</b>
        </a>
        <p>
          {kind === "node" ? "Failing" : wasDown ? `Down in ${dc}` : "Degraded"} {period}
        </p>
      </div>
      <small>{agoOf(endMs, nowMs)}</small>
    </li>
  );
}
