/** The side cards of the Cluster page: migration from Consul, storage, backups and replication. */
import type { BackupStatus, Member } from "@rollcall/client";
import {
  backupVerdict,
  durationMsOf,
  quotaVerdict,
  replicationVerdict,
  type Topic,
} from "../../../src/status/index.ts";
import { clusterStatus, ICONS } from "../api/cluster-status.ts";
import { client, datacenter } from "../api/connection.ts";
import { polled, useLive } from "../api/live-query.ts";
import { migrationProgress } from "./programs.ts";
import { Command, PartialNote } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Card } from "../components/card.tsx";
import { manualHref } from "../components/first-step.tsx";
import { duration } from "../components/time.ts";
import { hrefOf } from "../navigation/location.ts";
import { wallMs } from "../browser.ts";

/** The largest number of names that are listed. Further ones are only counted. */
const NAMES_MAX = 8;
const listOf = (names: readonly string[]): string =>
  names.slice(0, NAMES_MAX).join(", ") +
  (names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "");

interface MigrationProps {
  readonly members: readonly Member[];
  readonly isPartial: boolean;
}

export function Migration({ members, isPartial }: MigrationProps) {
  const progress = migrationProgress(members);
  if (progress.length === 0) return null;
  return (
    <Card title="Migration from Consul">
      {progress.map(({ role, count, remaining }) => (
        <div key={role} class="pad">
          <p>{`Rollcall runs on ${count - remaining.length} of ${count} ${count === 1 ? role.slice(0, -1) : role}.`}</p>
          <Bar share={1 - remaining.length / count} />
          {remaining.length > 0 && <p class="detail">Still on Consul: {listOf(remaining)}</p>}
        </div>
      ))}
      <div class="pad">
        <PartialNote isPartial={isPartial} />
        <p>Before you stop an agent, check for migration blockers and see which server is next:</p>
        <Command text="rollcall migrate check" />
      </div>
    </Card>
  );
}

/**
 * Shows a share as a bar. Screen readers skip it, because the text beside it has the same numbers.
 */
function Bar({ share, class: name = "" }: { readonly share: number; readonly class?: string }) {
  return (
    <div class={`share-bar ${name}`} aria-hidden="true">
      <i style={{ width: `${Math.min(100, 100 * share)}%` }} />
    </div>
  );
}

export function Backups({ status }: { readonly status: BackupStatus | null | undefined }) {
  const topic = clusterStatus.value?.topics.find(({ Name }) => Name === "Backups");
  return (
    <Card title="Backups">
      {status ? <BackupState status={status} topic={topic} /> : <NoBackups topic={topic} />}
    </Card>
  );
}

type BackupsProps = Readonly<{ topic: Topic | undefined }>;

/** Repeats the verdict of the Status card, which knows whether the data needs backups. */
function NoBackups({ topic }: BackupsProps) {
  const [problem] = topic?.Problems ?? [];
  return (
    <div class="pad">
      <p>{problem?.Text ?? topic?.Summary ?? "Checking…"}</p>
      {problem?.ID === "backups:none" && (
        <small>
          <a href={manualHref(problem.Runbook)} target="_blank">
            Set up backups
          </a>
        </small>
      )}
    </div>
  );
}

function BackupState({ status, topic }: BackupsProps & { readonly status: BackupStatus }) {
  const { Newest, LastError, Location } = status;
  const { text } = backupVerdict(status);
  return (
    <div class="pad">
      <p class="inline">
        <StatusIcon status={ICONS[topic?.Status ?? "unknown"]} label="" />
        {text}
      </p>
      {LastError !== "" && <p class="field-error">{LastError}</p>}
      {status.Healthy &&
        topic?.Problems.map(({ ID, Text }) => (
          <p key={ID} class="field-error">
            {Text}
          </p>
        ))}
      <p class="detail">{Newest === "" ? Location : `${Newest} in ${Location}`}</p>
    </div>
  );
}

export function Storage() {
  const { value } = useLive(
    datacenter.value,
    polled((options) => client.peek().call("GET /v1/operator/storage", options)),
  );
  // A leader that runs Consul has no quota.
  if (!value?.QuotaBytes) return null;
  const { share, isNearlyFull, text } = quotaVerdict(value);
  return (
    <Card title="Storage">
      <div class="pad">
        <p>{text}</p>
        <Bar share={share} class={isNearlyFull ? "warning" : ""} />
        <small>
          The servers reject new keys at 90% and all new data at 100%.{" "}
          <code>limits.storage_max_bytes</code> sets the quota.
        </small>
      </div>
    </Card>
  );
}

export function Replication({ dc }: { readonly dc: string }) {
  // Consul's servers do not have this endpoint, and the section is then missing.
  const { value } = useLive(
    "replication",
    polled((options) => client.peek().call("GET /v1/operator/replication", options)),
  );
  const all = (value ?? []).flatMap((state) => {
    const verdict = replicationVerdict(dc, state, wallMs());
    return verdict === undefined ? [] : { ...state, level: verdict.level };
  });
  if (all.length === 0) return null;

  return (
    <Card title="Replication">
      {all.map(({ Type, Prefix, From, Lag, LastError, level }) => (
        <div key={Type + Prefix} class="pad">
          <div class="inline">
            <StatusIcon status={ICONS[level]} label={level} />
            <b class="grow">
              {Type === "keys" ? (
                <a href={hrefOf({ name: "kv", dc, path: Prefix })}>{Prefix}</a>
              ) : (
                Type
              )}
            </b>
            <small>
              from {From}, lag {duration(durationMsOf(Lag))}
            </small>
          </div>
          {LastError !== "" && <small>Last error: {LastError}</small>}
        </div>
      ))}
    </Card>
  );
}
