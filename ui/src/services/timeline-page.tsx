/**
 * The tab Timeline: the healthy instances of a service over time, and the changes of the datacenter
 * before a drop.
 */
import type { CheckServiceNode } from "@rollcall/client";
import { parseTimeMs, wallMs } from "../browser.ts";
import { changeLines, EDIT_KINDS, kindsOf, type ChangeLine } from "../changes/changes.ts";
import { client } from "../api/connection.ts";
import {
  dropsOf,
  HEALTH_KINDS,
  healthSteps,
  type Drop,
  type HealthStep,
  type PresentHealth,
} from "./health-steps.ts";
import { polled, useLive, type Read, type ReadOptions } from "../api/live-query.ts";
import { hrefOf, queryValue, setQueryValue } from "../app/location.ts";
import { HealthChart } from "./health-chart.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { UndoButton } from "../changes/undo-button.tsx";
import { readHistory, useHistory } from "../changes/read-history.ts";
import { duration, momentOf } from "../components/time.ts";
import { Subject } from "../changes/change-table.tsx";
import { KindSelect } from "../changes/changes-page.tsx";
import "./timeline-page.css";

const HOUR_MS = 3_600_000;
const SPANS = [
  { id: "1h", label: "1 h", spanMs: HOUR_MS, tickMs: HOUR_MS / 6 },
  { id: "1d", label: "24 h", spanMs: 24 * HOUR_MS, tickMs: 4 * HOUR_MS },
  { id: "7d", label: "7 d", spanMs: 7 * 24 * HOUR_MS, tickMs: 48 * HOUR_MS },
] as const;
/** Bounds the requests in a large cluster: older times are drawn as unknown. */
const PAGES_MAX = 5;
const [DROPS_MAX, EARLIER_MAX] = [6, 30];

export function Timeline({ service, dc }: { readonly service: string; readonly dc: string }) {
  const span = SPANS.find(({ id }) => id === queryValue("since")) ?? SPANS[0];
  const sinceMs = wallMs() - span.spanMs;
  const kind = kindsOf(queryValue("kind"));
  const { value, error } = useLive(
    `${dc} ${service} ${span.id}`,
    polled(readHealth(service, sinceMs)),
  );
  const all = useHistory(`${span.id} ${kind}`, { kind, sinceMs }).value;

  const spans = (
    <div class="spans" role="group" aria-label="Time">
      {SPANS.map(({ id, label }) => (
        <button
          key={id}
          type="button"
          aria-pressed={id === span.id}
          onClick={() => setQueryValue("since", id, "1h")}
        >
          {label}
        </button>
      ))}
    </div>
  );
  if (value?.recorded.server === "") {
    return (
      <p class="empty">
        Servers of Consul have no history, so there is no timeline.
        <a href={hrefOf({ name: "changes", dc }, { filter: service })}>
          Show the changes since this tab was opened
        </a>
      </p>
    );
  }

  const known = value?.steps ?? [];
  // The clock of this computer can be behind.
  const toMs = Math.max(wallMs(), known.at(-1)?.atMs ?? 0);
  const fromMs = toMs - span.spanMs;
  const steps = known.filter((_, at) => (known[at + 1]?.atMs ?? toMs) > fromMs);

  const drops = dropsOf(steps);
  const askedMs = Number(queryValue("at"));
  const selectedMs = askedMs > 0 && askedMs < toMs + span.spanMs ? askedMs : drops[0]?.first.atMs;
  const drop = drops.find(({ first }) => first.atMs === selectedMs);
  const select = (atMs: number): void => setQueryValue("at", String(Math.round(atMs)));

  const marks = (all?.changes ?? []).flatMap(({ Time, Kind }) =>
    Time === null ? [] : [{ atMs: parseTimeMs(Time), isEdit: EDIT_KINDS.includes(Kind) }],
  );
  const falls =
    drop === undefined ? [] : steps.slice(steps.indexOf(drop.first), steps.indexOf(drop.last) + 1);
  const indexes = new Set(falls.map(({ index }) => index));
  const causes = (value?.recorded.changes ?? []).filter(({ Index }) => indexes.has(Index));
  const startMs = steps[0]?.atMs ?? toMs;

  return (
    <div class="timeline">
      <section class="panel" aria-label="Healthy instances">
        <div class="heading">
          <h2>Healthy instances</h2>
          {spans}
        </div>
        <HealthChart
          {...{ fromMs, toMs, steps, drops, select }}
          tickMs={span.tickMs}
          marks={marks.filter(({ atMs }) => atMs >= fromMs)}
          marksFromMs={all?.next === "" ? all.sinceMs : (marks.at(-1)?.atMs ?? toMs)}
          selectedMs={selectedMs ?? toMs}
        />
        <p class="actions" role="group" aria-label="Drops">
          {drops.slice(0, DROPS_MAX).map((one) => (
            <button
              key={one.first.index}
              type="button"
              aria-pressed={one === drop}
              onClick={() => select(one.first.atMs)}
            >
              {momentOf(one.first.atMs)}{" "}
              <b>
                {one.before} → {one.last.healthy}
              </b>
            </button>
          ))}
        </p>
        {error !== undefined && <p class="finding">The history cannot be read: {error.message}</p>}
        {value !== undefined && startMs > fromMs && (
          <p class="detail">
            Unknown before {momentOf(startMs)}:{" "}
            {value.recorded.next === ""
              ? "the history has no complete record of that time."
              : "there are too many changes to load."}
          </p>
        )}
      </section>
      {value !== undefined && (
        <section aria-label="Changes">
          <h2 aria-live="polite">{titleOf(steps, drop, selectedMs)}</h2>
          <Lines lines={changeLines({ changes: causes }, dc).toReversed()} max={1} />
          <Earlier
            {...{ dc, kind }}
            untilMs={selectedMs}
            beforeIndex={drop?.first.index ?? Infinity}
          />
        </section>
      )}
    </div>
  );
}

function titleOf(
  steps: readonly HealthStep[],
  drop: Drop | undefined,
  atMs: number | undefined,
): string {
  const when = atMs === undefined ? "Now" : `At ${momentOf(atMs)}`;
  if (drop !== undefined) {
    return `${when}, healthy instances fell from ${drop.before} to ${drop.last.healthy}`;
  }
  const step = steps.findLast((one) => one.atMs <= (atMs ?? Infinity));
  return `${when}: ${step === undefined ? "health unknown" : `${step.healthy} of ${step.total} healthy`}`;
}

function readHealth(service: string, sinceMs: number) {
  const filter = { service, sinceMs, kind: HEALTH_KINDS.join() };
  const readChanges = readHistory(filter, ({ pageCount }) => pageCount < PAGES_MAX);
  let last: { present: PresentHealth; changes: unknown } | undefined;
  return (async (options) => {
    let answer = await readChanges(options);
    // The list of instances is large, and has the same counts until a change is recorded.
    if (last?.changes !== answer.value.changes) {
      last = { changes: answer.value.changes, present: await readPresent(service, options) };
      answer = await readChanges(options);
    }
    return {
      ...answer,
      value: { recorded: answer.value, steps: healthSteps(last.present, answer.value) },
    };
  }) satisfies Read<unknown>;
}

async function readPresent(service: string, options: ReadOptions): Promise<PresentHealth> {
  const api = client.peek();
  const [health, nodes] = await Promise.all([
    api.call("GET /v1/health/service/:service", { ...options, path: service }),
    api.call("GET /v1/health/state/:state", {
      ...options,
      path: "critical",
      filter: 'ServiceID == ""',
    }),
  ]);
  const records = (health.value ?? []) as readonly CheckServiceNode[];
  const checks = records.flatMap(({ Checks }) => Checks ?? []);
  return {
    service,
    index: Number(health.index),
    instances: records.map(({ Node, Service }) => ({ node: Node.Node, id: Service.ID })),
    critical: [...checks.filter(({ Status }) => Status === "critical"), ...(nodes.value ?? [])],
  };
}

interface EarlierProps {
  readonly dc: string;
  readonly kind: string;
  readonly untilMs: number | undefined;
  readonly beforeIndex: number;
}

function Earlier({ dc, kind, untilMs, beforeIndex }: EarlierProps) {
  const { value, error } = useHistory(
    `${kind} ${untilMs}`,
    { kind, untilMs, limit: 200 },
    ({ changes, pageCount }) =>
      pageCount < PAGES_MAX &&
      changeLines({ changes: changes.filter(({ Index }) => Index < beforeIndex) }, dc).length <
        EARLIER_MAX,
  );
  const lines =
    value &&
    changeLines(
      {
        ...value,
        changes: value.changes.filter(({ Index }) => Index < beforeIndex),
        gaps: value.gaps.filter(
          ({ From, FromIndex }) =>
            FromIndex < beforeIndex && !(parseTimeMs(From ?? "") > (untilMs ?? Infinity)),
        ),
      },
      dc,
    );
  return (
    <>
      <div class="heading">
        <h3>Changes in {dc} before that</h3>
        <KindSelect />
      </div>
      <Lines lines={lines ?? []} max={EARLIER_MAX} untilMs={untilMs} />
      {!lines?.length && (
        <p class="detail">{error?.message ?? (value === undefined ? "Loading" : "None found.")}</p>
      )}
    </>
  );
}

interface LinesProps {
  readonly lines: readonly ChangeLine[];
  readonly max: number;
  readonly untilMs?: number | undefined;
}

function Lines({ lines, max, untilMs }: LinesProps) {
  return (
    <ol class="rows" hidden={lines.length === 0}>
      {lines.slice(0, max).map((line) => (
        <li key={line.key}>
          {line.status === undefined ? (
            <i class={line.group} />
          ) : (
            <StatusIcon status={line.status} label="" />
          )}
          <div>
            <Subject line={line} /> <span>{line.text}</span>
            {line.count > 1 && <small> {line.count} times</small>}
            {line.detail !== "" && <code>{line.detail}</code>}
            <p class="detail">
              {untilMs !== undefined && line.atMs <= untilMs
                ? `${duration(untilMs - line.atMs)} before`
                : momentOf(line.atMs)}
              {line.author !== "" && `, ${line.author}`}
            </p>
          </div>
          {line.canUndo && <UndoButton index={line.index} subject={line.subject} />}
        </li>
      ))}
      {lines.length > max && (
        <li class="detail">
          Also{" "}
          {lines
            .slice(max, max + 5)
            .map(({ subject }) => subject)
            .join(", ")}
          {lines.length > max + 5 && " and more"}
        </li>
      )}
    </ol>
  );
}
