/** A service's health over time, with the changes to the keys that it reads. */
import type { StateChange } from "@rollcall/client";
import type { ComponentChildren } from "preact";
import { usePolled } from "../../api/use-polled.ts";
import { hrefOf, open, setQueryValue } from "../../navigation/location.ts";
import { parseTimeMs, wallMs } from "../../browser.ts";
import { useHistory } from "../../changes/read-history.ts";
import { Card } from "../../components/card.tsx";
import { CardFailure, Empty } from "../../components/states.tsx";
import { Segmented } from "../../components/tabs.tsx";
import { momentOf } from "../../components/time.ts";
import { shownTarget } from "../../map/failover.ts";
import { changesReadBy } from "../../usage/changes-read-by.ts";
import type { ServiceView } from "../service-view.ts";
import { HealthChart } from "./health-chart.tsx";
import { dropsOf } from "./health-steps.ts";
import { LANES_MAX, lanesOf } from "./instance-lanes.ts";
import { LaneChart } from "./lane-chart.tsx";
import { selectedSpan, useHealthHistory, type HealthHistory } from "./read-health.ts";
import { SPANS } from "./time-axis.ts";
import "./health-card.css";

export function HealthCard(view: ServiceView) {
  const { service, dc, failover } = view;
  const history = useHealthHistory(view);
  const { axis, steps } = history;
  const target = failover.value && shownTarget(failover.value);
  const remote = useHealthHistory(
    target?.instances && !target.isPeer
      ? { service, dc: target.name, instances: target.instances, isRemote: true }
      : undefined,
  );

  const lanesIn = ({ value, error, axis: own }: HealthHistory) =>
    value?.recorded.server && value.steps.length > 0 && error === undefined
      ? lanesOf(value.present, value.recorded.changes, Math.max(own.fromMs, axis.fromMs))
      : [];
  const local = lanesIn(history);
  const all = [...(local ?? []), ...(lanesIn(remote) ?? [])];

  const edits = useKeyChanges(view)
    .map((change) => ({ change, atMs: parseTimeMs(change.Time ?? ""), isEdit: true }))
    .filter(({ atMs }) => atMs >= axis.fromMs);
  const hrefAt = (atMs: number): string =>
    hrefOf(
      { name: "service", dc, service, tab: "changes" },
      { since: selectedSpan().id, at: String(Math.round(atMs)) },
    );

  return (
    <HealthFrame view={view} history={history}>
      {local === undefined ? (
        <HealthChart
          {...{ axis, steps }}
          drops={dropsOf(steps)}
          marks={edits}
          select={(atMs) => open(hrefAt(atMs))}
        />
      ) : (
        <LaneChart {...{ axis, edits, hrefAt }} lanes={all.length > LANES_MAX ? local : all} />
      )}
    </HealthFrame>
  );
}

const USAGE_POLL_MS = 60_000;
const PROMPT_KEYS_MAX = 20;

/** Returns the latest changes to the service's settings, and to other keys that it reads. */
function useKeyChanges({ service, rollouts }: ServiceView): readonly StateChange[] {
  const { id, spanMs } = selectedSpan();
  const changes =
    useHistory(id, { kind: "key", sinceMs: wallMs() - spanMs, limit: 200 }).value?.changes ?? [];
  const keys = [...new Set(changes.map(({ Name }) => Name))];
  // Usage reports ask every server, so a busy store must not trigger one for each new key.
  const { value: own } = usePolled(
    (api, options) => changesReadBy(api, { service, changes }, options),
    {
      everyMs: USAGE_POLL_MS,
      reloadKey: Math.min(keys.length, PROMPT_KEYS_MAX),
    },
  );

  const prefixes = rollouts.flatMap((rollout) => rollout.prefixes);
  const read = new Set(own?.map(({ Name }) => Name));
  return changes.filter(
    ({ Name }) => read.has(Name) || prefixes.some((prefix) => Name.startsWith(prefix)),
  );
}

type FrameProps = Readonly<{
  view: ServiceView;
  history: HealthHistory;
  children: ComponentChildren;
}>;

/** Shows a chart with the choice of its period, or the reason why there is no chart. */
export function HealthFrame({
  view,
  history: { value, error, axis, steps },
  children,
}: FrameProps) {
  const span = selectedSpan();
  if (value?.recorded.server === "") {
    return (
      <Card title="Health">
        <Empty title="No history" text="Consul servers don't record changes.">
          <a
            class="button"
            href={hrefOf({ name: "changes", dc: view.dc }, { filter: view.service })}
          >
            Show changes seen by this tab
          </a>
        </Empty>
      </Card>
    );
  }

  const notes = [
    axis.toMs - axis.fromMs < span.spanMs && `Since ${momentOf(axis.fromMs)}`,
    view.proxies.length > 0 && "Sidecars not included",
  ];
  const choice = (
    <Segmented
      label="Period"
      value={span.id}
      options={SPANS.map(({ id, label }) => [id, label] as const)}
      onChange={(id) => setQueryValue("since", id, SPANS[0].id)}
    />
  );
  const chart = steps.length > 0 ? children : <Empty title="No complete history for this period" />;

  return (
    <Card
      title="Health"
      class="health-card"
      note={notes.filter(Boolean).join(" · ")}
      action={choice}
    >
      {error === undefined ? (
        value && chart
      ) : (
        <CardFailure error={error} needs="`service:read` and `node:read`" />
      )}
    </Card>
  );
}
