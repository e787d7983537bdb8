/**
 * The sections of the page Servers about a migration from Consul, the backups and the storage
 * quota.
 */
import type { BackupStatus, Member } from "@rollcall/client";
import { backupVerdict, quotaVerdict } from "../../../src/status/index.ts";
import { clusterStatus, ICONS } from "./cluster-status.ts";
import { client, datacenter } from "../api/connection.ts";
import { polled, useLive } from "../api/live-query.ts";
import { migrationProgress } from "./programs.ts";
import { Command, PartialNote } from "../components/states.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import "./server-sections.css";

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
    <section class="migration">
      <h2>Migration from Consul</h2>
      <div class="panel">
        {progress.map(({ role, count, remaining }) => (
          <div key={role}>
            <p>{`Rollcall runs on ${count - remaining.length} of ${count} ${count === 1 ? role.slice(0, -1) : role}.`}</p>
            <Bar share={1 - remaining.length / count} />
            {remaining.length > 0 && <p class="detail">Still on Consul: {listOf(remaining)}</p>}
          </div>
        ))}
        <PartialNote isPartial={isPartial} />
        <div>
          <p>Before you stop an agent, check what blocks the move, and which server is next:</p>
          <Command text="rollcall migrate check" />
        </div>
      </div>
    </section>
  );
}

/**
 * Shows a share as a bar. Screen readers skip it, because the text beside it has the same numbers.
 */
function Bar({ share, class: name = "" }: { readonly share: number; readonly class?: string }) {
  return (
    <div class={`bar ${name}`} aria-hidden="true">
      <i style={{ width: `${Math.min(100, 100 * share)}%` }} />
    </div>
  );
}

export function Backups({ status }: { readonly status: BackupStatus | null | undefined }) {
  return (
    <section>
      <h2>Backups</h2>
      <div class="panel">
        {status ? (
          <BackupState status={status} />
        ) : (
          <div>
            <p>
              The leader makes no scheduled backups. To begin, add this to all Rollcall servers:
            </p>
            <Command
              text={'backup { interval = "1h", retain = 24, path = "/var/backups/rollcall" }'}
            />
          </div>
        )}
      </div>
    </section>
  );
}

function BackupState({ status }: { readonly status: BackupStatus }) {
  const { Newest, LastError, Location } = status;
  const { text } = backupVerdict(status);
  const topic = clusterStatus.value?.topics.find(({ Name }) => Name === "Backups");
  return (
    <div>
      <p class="state">
        <StatusIcon status={ICONS[topic?.Status ?? "unknown"]} label="" />
        {text}
      </p>
      {LastError !== "" && <p class="field-error">{LastError}</p>}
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
    <section>
      <h2>Storage quota</h2>
      <div class="panel">
        <div>
          <p>{text}</p>
          <Bar share={share} class={isNearlyFull ? "warning" : ""} />
          <p class="detail">
            At 90%, the servers refuse new keys, and at 100% all new data.{" "}
            <code>limits.storage_max_bytes</code> sets the quota.
          </p>
        </div>
      </div>
    </section>
  );
}
