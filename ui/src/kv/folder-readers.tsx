/** The watchers of a folder, and how far its settings have been rolled out. */
import type { Use } from "@rollcall/client";
import { Radio } from "lucide-static";
import { Fragment } from "preact";
import { catalog } from "../api/catalog.ts";
import { datacenter } from "../api/connection.ts";
import { describeError } from "../api/errors.ts";
import { hrefOf } from "../navigation/location.ts";
import { countOf } from "../components/count-of.ts";
import { Icon } from "../components/icon.tsx";
import { useUsage } from "../usage/read-usage.ts";
import type { FolderRollout, useRollouts } from "./read-folder.ts";

const NAMES_MAX = 3;
const METER_MAX = 12;

/** Returns the token's description, or else the node. Placeholders are in parentheses. */
const watcherOf = ({ TokenDescription, Node }: Use): string =>
  [TokenDescription, Node].find((name) => /^[^(]/.test(name)) ?? "A client";

export function FolderReaders({
  folder,
  rollouts,
  omittedCount,
  hidden,
  error,
}: ReturnType<typeof useRollouts> & { readonly folder: string }) {
  const usage = useUsage(
    folder === "" ? undefined : { question: "key", name: folder, period: "1h" },
  );
  const watches = (usage?.report?.Uses ?? []).filter(({ IsWatching }) => IsWatching);
  const names = [...new Set(watches.map(watcherOf))];
  if (names.length + rollouts.length === 0 && hidden === "no" && error === undefined) return null;

  // The servers record keys by their first two segments, so a watch may be on a sibling folder.
  const group = /^[^/]*\/[^/]*\/(?=.)/.exec(folder)?.[0];
  return (
    <section class="card folder-readers" aria-label="Readers">
      {rollouts.map((rollout) => (
        <RolloutLine
          key={[rollout.service, ...rollout.prefixes].join()}
          folder={folder}
          rollout={rollout}
        />
      ))}
      {hidden === "yes" && (
        <div class="detail">A service that your token can't see reads its settings from here.</div>
      )}
      {hidden === "unknown" && (
        <div class="detail">
          Your token can't see whether a service reads its settings from here.
        </div>
      )}
      {omittedCount > 0 && (
        <div class="detail">
          These settings are also used by {countOf(omittedCount, "other service")}.
        </div>
      )}
      {error !== undefined && (
        <div class="warning">Can't load the rollout: {describeError(error)}</div>
      )}
      {names.length > 0 && rollouts.length === 0 && (
        <div>
          <Icon of={Radio} />
          <p>
            {names.slice(0, NAMES_MAX).map((name, at) => (
              <Fragment key={name}>
                {at > 0 && ", "}
                <Reader name={name} />
              </Fragment>
            ))}
            {names.length > NAMES_MAX && ` and ${names.length - NAMES_MAX} more`}
            {names.length === 1 ? " is" : " are"} watching keys in {group ?? "this folder"}.
          </p>
        </div>
      )}
    </section>
  );
}

function Reader({ name }: { readonly name: string }) {
  const isService = catalog.value.value?.Services?.some(({ Name }) => Name === name);
  if (!isService) return <b>{name}</b>;
  return (
    <a href={hrefOf({ name: "service", dc: datacenter.value, service: name })}>
      <b>{name}</b>
    </a>
  );
}

const TONES = {
  applied: "",
  rolling: "",
  rejected: "critical",
  failed: "warning",
  blocked: "warning",
  unknown: "detail",
};

function RolloutLine({ folder, rollout }: Readonly<{ folder: string; rollout: FolderRollout }>) {
  const { service, prefixes, state, text, notes, instances } = rollout;
  const [summary = "", next] = state === "rolling" ? text.split(/, (.*)/s) : [text];
  const length = Math.min(instances.length, METER_MAX);
  const filled = Math.floor(
    (instances.filter(({ isCurrent }) => isCurrent).length * length) / instances.length,
  );

  return (
    <div>
      <Icon of={Radio} />
      <p>
        <Reader name={service} /> reads its settings from{" "}
        {prefixes.map((prefix) => (prefix === folder ? "this folder" : prefix)).join(" and ")}.
      </p>
      <span class="rollout-state">
        {state !== "unknown" && (
          <span class="meter" aria-hidden="true">
            {Array.from({ length }, (_, at) => (
              <i key={at} class={at < filled ? "filled" : ""} />
            ))}
          </span>
        )}
        <b class={TONES[state]}>{summary.charAt(0).toUpperCase() + summary.slice(1)}</b>
        {next && <small class="warning">{next}</small>}
        {notes.map((note) => (
          <small key={note} class="warning">
            {note}
          </small>
        ))}
      </span>
    </div>
  );
}
