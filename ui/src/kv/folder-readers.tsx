/** The watchers of a folder, and how far its settings have been rolled out. */
import type { Use } from "@rollcall/client";
import { Radio } from "lucide-static";
import { Fragment } from "preact";
import { catalog } from "../api/catalog.ts";
import { datacenter } from "../api/connection.ts";
import { hrefOf } from "../app/location.ts";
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
  isUnknown,
  error,
}: ReturnType<typeof useRollouts> & { readonly folder: string }) {
  const usage = useUsage(
    folder === "" ? undefined : { question: "key", name: folder, period: "1h" },
  );
  const watches = (usage?.report?.Uses ?? []).filter(({ IsWatching }) => IsWatching);
  const names = [...new Set(watches.map(watcherOf))];
  if (names.length + rollouts.length === 0 && !isUnknown && error === undefined) return null;

  // The servers record keys by their first two segments, so a watch may be on a sibling folder.
  const group = /^[^/]*\/[^/]*\/(?=.)/.exec(folder)?.[0];
  return (
    <section class="card folder-readers" aria-label="Readers">
      {rollouts.map((rollout) => (
        <RolloutLine key={rollout.prefix + rollout.service} folder={folder} rollout={rollout} />
      ))}
      {isUnknown && rollouts.length === 0 && (
        <div class="detail">
          Your token can't see whether a service reads its settings from here.
        </div>
      )}
      {error !== undefined && <div class="warning">Can't load the rollout: {error.message}</div>}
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
  stuck: "warning",
  unknown: "detail",
};

function RolloutLine({ folder, rollout }: Readonly<{ folder: string; rollout: FolderRollout }>) {
  const { service, prefix, state, text, instances } = rollout;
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
        {prefix === folder ? "this folder" : prefix}.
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
      </span>
    </div>
  );
}

/** Explains the keys under `.run/` to a user who has opened them by their address. */
export function RunStateNote({ path }: { readonly path: string }) {
  const prefix = /^(.*?\/)\.run\//s.exec(path)?.[1];
  if (prefix === undefined) return null;
  return (
    <p class="finding">
      <code>rollcall run</code> stores its rollout state here. The settings are in{" "}
      <a href={hrefOf({ name: "kv", dc: datacenter.value, path: prefix })}>{prefix}</a>.
    </p>
  );
}
