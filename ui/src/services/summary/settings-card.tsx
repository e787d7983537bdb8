/** The rollout of a service's settings, and their last change. */
import type { Rollout } from "../../../../src/status/index.ts";
import { hrefOf } from "../../app/location.ts";
import { wallMs } from "../../browser.ts";
import { authorName, changeLines } from "../../changes/changes.ts";
import { useHistory } from "../../changes/read-history.ts";
import { UndoButton } from "../../changes/undo-button.tsx";
import { Card, MoreLink } from "../../components/card.tsx";
import { duration } from "../../components/time.ts";
import { capitalize } from "../service-view.ts";

const BARS_MAX = 24;

type Props = Readonly<{ dc: string; prefix: string; rollout: Rollout }>;

export function SettingsCard({ dc, prefix, rollout: { state, text, instances } }: Props) {
  const [, headline = text, detail] = /^(.*?)[,:] (.*)$/s.exec(text) ?? [];
  const current = instances.filter(({ isCurrent }) => isCurrent);
  const barCount = Math.min(BARS_MAX, instances.length);
  const filledCount = Math.floor((current.length * barCount) / instances.length);

  return (
    <Card
      title="Settings"
      class="settings-card"
      action={<MoreLink href={hrefOf({ name: "kv", dc, path: prefix })}>{prefix}</MoreLink>}
    >
      <div class="pad">
        <b class={state === "rejected" || state === "stuck" ? "warning" : ""}>
          {capitalize(headline)}
        </b>
        <small>{detail}</small>
        {state !== "unknown" && (
          <div class="meter" aria-hidden="true">
            {Array.from({ length: barCount }, (_, at) => (
              <i key={at} class={at < filledCount ? "filled" : ""} />
            ))}
          </div>
        )}
        <LastChange dc={dc} prefix={prefix} />
      </div>
    </Card>
  );
}

function LastChange({ dc, prefix }: Omit<Props, "rollout">) {
  const changes =
    useHistory(`${dc} ${prefix}`, { kind: "key", prefix, limit: 200 }).value?.changes ?? [];
  const [change] = changes;
  const [line] = changeLines(
    { changes: changes.filter(({ Index }) => Index === change?.Index) },
    dc,
  );
  if (change === undefined || line === undefined) return null;

  const ago = Number.isNaN(line.atMs) ? "" : ` ${duration(Math.max(0, wallMs() - line.atMs))} ago`;
  const author = authorName(change);
  return (
    <div class="inline">
      <span class="grow">
        {line.subject.slice(prefix.length) || prefix}
        <small>
          {capitalize(change.Action)}
          {ago}
          {author && ` by ${author}`}
        </small>
      </span>
      {line.canUndo && <UndoButton index={line.index} subject={line.subject} />}
    </div>
  );
}
