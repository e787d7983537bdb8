/** The rollout of a service's settings, and their last change. */
import { isHalted, isSettingName } from "../../../../src/status/index.ts";
import { hrefOf } from "../../navigation/location.ts";
import { wallMs } from "../../browser.ts";
import { authorName, changeLines } from "../../changes/changes.ts";
import { useHistory } from "../../changes/read-history.ts";
import { UndoButton } from "../../changes/undo-button.tsx";
import { useValueChanges } from "../../changes/value-changes.ts";
import { Card, MoreLink } from "../../components/card.tsx";
import { duration } from "../../components/time.ts";
import { capitalize, type ServiceRollout } from "../service-view.ts";

const BARS_MAX = 24;

type Props = Readonly<{ dc: string; rollout: ServiceRollout }>;

export function SettingsCard({ dc, rollout }: Props) {
  const { prefixes, text, notes, instances, revision } = rollout;
  const [, headline = text, detail] = /^(.*?)[,:] (.*)$/s.exec(text) ?? [];
  const current = instances.filter(({ isCurrent }) => isCurrent);
  const barCount = Math.min(BARS_MAX, instances.length);
  const filledCount = Math.floor((current.length * barCount) / instances.length);

  return (
    <Card
      title="Settings"
      class="settings-card"
      action={
        <span class="inline">
          {prefixes.map((path) => (
            <MoreLink key={path} href={hrefOf({ name: "kv", dc, path })}>
              {path}
            </MoreLink>
          ))}
        </span>
      }
    >
      <div class="pad">
        <b class={isHalted(rollout) ? "warning" : ""}>{capitalize(headline)}</b>
        <small>{detail}</small>
        {notes.map((note) => (
          <small key={note} class="warning">
            {note}
          </small>
        ))}
        {revision !== undefined && (
          <div class="meter" aria-hidden="true">
            {Array.from({ length: barCount }, (_, at) => (
              <i key={at} class={at < filledCount ? "filled" : ""} />
            ))}
          </div>
        )}
        {revision !== undefined &&
          prefixes.map((prefix) => <LastChange key={revision + prefix} dc={dc} prefix={prefix} />)}
      </div>
    </Card>
  );
}

/**
 * Shows the latest change under a prefix. It must be mounted again for each revision, or
 * Undo would refer to an earlier, harmless change until the next poll.
 */
function LastChange({ dc, prefix }: Readonly<{ dc: string; prefix: string }>) {
  const { value } = useHistory(`${dc} ${prefix}`, { kind: "key", prefix, limit: 200 });
  const changes = (value?.changes ?? []).filter(({ Name }) =>
    isSettingName(Name.slice(prefix.length)),
  );
  const valuesOf = useValueChanges(changes.slice(0, 1));
  const [change] = changes;
  const [line] = changeLines(
    { changes: changes.filter(({ Index }) => Index === change?.Index) },
    dc,
  );
  if (change === undefined || line === undefined) return null;

  const ago = Number.isNaN(line.atMs) ? "" : ` ${duration(Math.max(0, wallMs() - line.atMs))} ago`;
  const values = valuesOf(line.index, line.subject);
  const author = authorName(change);
  return (
    <div class="inline">
      <span class="grow">
        {line.subject.slice(prefix.length) || prefix}
        {values && `: ${values.before} → ${values.after}`}
        <small>
          {capitalize(change.Action)}
          {ago}
          {author && ` by ${author}`}
        </small>
      </span>
      {line.canUndo && (
        <UndoButton needs={line.undoNeeds} index={line.index} subject={line.subject} />
      )}
    </div>
  );
}
