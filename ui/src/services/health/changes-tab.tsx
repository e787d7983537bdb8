/** The Changes tab: a service's health over time, and what changed just before each drop. */
import { FileText, History } from "lucide-static";
import { parseTimeMs, wallMs } from "../../browser.ts";
import { changeLines, EDIT_KINDS, kindsOf, type ChangeLine } from "../../changes/changes.ts";
import { dropsOf, type Drop, type HealthStep } from "./health-steps.ts";
import { queryValue, setQueryValue } from "../../navigation/location.ts";
import { HealthChart } from "./health-chart.tsx";
import { StatusIcon } from "../../components/status-icon.tsx";
import { UndoButton } from "../../changes/undo-button.tsx";
import { useHistory } from "../../changes/read-history.ts";
import { duration, momentOf } from "../../components/time.ts";
import { Subject } from "../../changes/change-table.tsx";
import { KindSelect } from "../../changes/changes-page.tsx";
import { Card } from "../../components/card.tsx";
import { Icon } from "../../components/icon.tsx";
import type { ServiceView } from "../service-view.ts";
import { HealthFrame } from "./health-card.tsx";
import { PAGES_MAX, selectedSpan, useHealthHistory } from "./read-health.ts";
import "./changes-tab.css";
import { describeError } from "../../api/errors.ts";

const [DROPS_MAX, EARLIER_MAX] = [6, 30];

export function ChangesTab(view: ServiceView) {
  const { dc } = view;
  const span = selectedSpan();
  const kind = kindsOf(queryValue("kind"));
  const history = useHealthHistory(view);
  const { value, steps, axis } = history;
  const { fromMs, toMs } = axis;
  const all = useHistory(`${span.id} ${kind}`, { kind, sinceMs: wallMs() - span.spanMs }).value;

  const drops = dropsOf(steps);
  const askedMs = Number(queryValue("at"));
  const wantedMs = askedMs > 0 && askedMs < toMs + span.spanMs ? askedMs : undefined;
  const drop = drops.find(
    ({ first, last }) =>
      wantedMs === undefined || (first.atMs <= wantedMs && wantedMs <= last.atMs),
  );
  const selectedMs = drop?.first.atMs ?? wantedMs;
  const select = (atMs: number): void => setQueryValue("at", String(Math.round(atMs)));

  const marks = (all?.changes ?? []).flatMap(({ Time, Kind }) =>
    Time === null ? [] : [{ atMs: parseTimeMs(Time), isEdit: EDIT_KINDS.includes(Kind) }],
  );
  const falls =
    drop === undefined ? [] : steps.slice(steps.indexOf(drop.first), steps.indexOf(drop.last) + 1);
  const indexes = new Set(falls.map(({ index }) => index));
  const causes = (value?.recorded.changes ?? []).filter(({ Index }) => indexes.has(Index));

  return (
    <>
      <HealthFrame view={view} history={history}>
        <HealthChart
          {...{ axis, steps, drops, select }}
          marks={marks.filter(({ atMs }) => atMs >= fromMs)}
          selectedMs={wantedMs ?? selectedMs ?? toMs}
        />
        <p class="pad actions drop-choice" role="group" aria-label="Drops">
          {drops.slice(0, DROPS_MAX).map((one) => (
            <button
              key={one.first.index}
              type="button"
              class="small"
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
      </HealthFrame>
      {!!value?.recorded.server && (
        <>
          <h2 aria-live="polite">{titleOf(steps, drop, selectedMs)}</h2>
          {causes.length > 0 && (
            <div class="card">
              <Lines lines={changeLines({ changes: causes }, dc).toReversed()} max={1} />
            </div>
          )}
          <Earlier
            {...{ dc, kind }}
            untilMs={selectedMs}
            beforeIndex={drop?.first.index ?? Infinity}
          />
        </>
      )}
    </>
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
    <Card title="Earlier changes" note={`Anywhere in ${dc}`} action={<KindSelect />}>
      <Lines lines={lines ?? []} max={EARLIER_MAX} untilMs={untilMs} />
      {!lines?.length && (
        <p class="pad detail">
          {error
            ? `Unknown: ${describeError(error)}.`
            : value === undefined
              ? "Loading"
              : "None found."}
        </p>
      )}
    </Card>
  );
}

interface LinesProps {
  readonly lines: readonly ChangeLine[];
  readonly max: number;
  readonly untilMs?: number | undefined;
}

function Lines({ lines, max, untilMs }: LinesProps) {
  return (
    <ol class="list change-lines" hidden={lines.length === 0}>
      {lines.slice(0, max).map((line) => (
        <li key={line.key}>
          {line.status === undefined ? (
            <Icon of={line.group === "keys" ? FileText : History} />
          ) : (
            <StatusIcon status={line.status} label="" />
          )}
          <div class="grow">
            <Subject line={line} /> <span>{line.text}</span>
            {line.count > 1 && <small> {line.count} times</small>}
            {line.detail !== "" && <code>{line.detail}</code>}
          </div>
          <small>
            {untilMs !== undefined && line.atMs <= untilMs
              ? `${duration(untilMs - line.atMs)} before`
              : momentOf(line.atMs)}
            {line.author !== "" && `, ${line.author}`}
          </small>
          {line.canUndo && (
            <UndoButton needs={line.undoNeeds} index={line.index} subject={line.subject} />
          )}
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
