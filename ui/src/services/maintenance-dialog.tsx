/** Starts or ends maintenance mode for several of a service's instances at once. */
import { useState } from "preact/hooks";
import { hasLiveAgent, isMaintenanceCheck, type Instance } from "../../../src/status/index.ts";
import { useWriteObstacle } from "../api/permission.ts";
import { shellWord } from "../components/command-line.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { Findings } from "../components/findings.tsx";
import { sayChanged } from "../components/messages.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Segmented } from "../components/tabs.tsx";
import { endMaintenance, startMaintenance } from "./agent-changes.ts";
import { AgentFailure } from "./agent-form.tsx";
import { isServing, type ServiceView } from "./service-view.ts";
import { countInstances } from "../components/count-of.ts";

type Mode = "start" | "end";
export type DialogProps = Readonly<{ view: ServiceView; close: () => void }>;

/** Returns the reason for the instance's own maintenance, as opposed to its node's. */
const reasonOf = ({ id, record }: Instance): string | undefined =>
  record.Checks?.find((check) => isMaintenanceCheck(check) && check.ServiceID === id)?.Notes;

/** Starts maintenance with a reason, or ends it without one. */
const setMaintenance = ({ node, id }: Instance, reason: string | undefined): Promise<void> =>
  (reason === undefined ? endMaintenance : startMaintenance(reason))({ node, serviceId: id });

export function MaintenanceDialog({ view, close }: DialogProps) {
  const [canEnd] = useState(view.instances.some((one) => reasonOf(one) !== undefined));
  const [mode, setMode] = useState<Mode>(canEnd ? "end" : "start");
  const title = `Maintenance for ${view.service}`;

  return (
    <Dialog title={title} onClose={close}>
      <DialogHeading text={title} close={close} />
      {canEnd && (
        <div>
          <Segmented<Mode>
            label="Action"
            value={mode}
            options={[
              ["end", "End"],
              ["start", "Start"],
            ]}
            onChange={setMode}
          />
        </div>
      )}
      <MaintenanceForm key={mode} {...{ view, mode, close }} />
    </Dialog>
  );
}

/** `autofocus` has no effect on a form that appears in a dialog that is already open. */
const focus = (input: HTMLInputElement | null): void => input?.focus();

interface FormProps extends DialogProps {
  readonly mode: Mode;
}

export function MaintenanceForm({ view, mode, close }: FormProps) {
  const { service, instances } = view;
  const isStart = mode === "start";
  const canChange = (one: Instance): boolean =>
    hasLiveAgent(one) && (reasonOf(one) === undefined) === isStart;
  const [keys, setKeys] = useState(instances.map(({ key }) => key));
  const [reason, setReason] = useState("");
  const [waitingFor, setWaitingFor] = useState("");
  const [failures, setFailures] = useState<readonly (readonly [Instance, Error])[]>([]);

  const selected = instances.filter((one) => canChange(one) && keys.includes(one.key));
  const obstacle = useWriteObstacle([["service", service]]);
  const flags = isStart ? `-enable -reason=${shellWord(reason)}` : "-disable";

  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    const failed = new Map<Instance, Error>();
    for (const one of selected) {
      setWaitingFor(one.node);
      await setMaintenance(one, isStart ? reason : undefined).catch((error: Error) =>
        failed.set(one, error),
      );
    }
    setWaitingFor("");
    setFailures([...failed]);

    const changed = selected.filter((one) => !failed.has(one));
    if (changed.length > 0) {
      const text = `${isStart ? "Started" : "Ended"} maintenance on ${countInstances(changed.length)} of ${service}`;
      sayChanged(text, () => Promise.all(changed.map((one) => setMaintenance(one, reasonOf(one)))));
    }
    if (failed.size === 0) close();
  };

  return (
    <form class="agent-form" onSubmit={(event) => void submit(event)}>
      <p class="detail">
        {isStart
          ? "Lookups skip the selected instances until you end maintenance. They keep running."
          : "Lookups return the selected instances again if their checks pass."}
      </p>
      <InstanceChoice {...{ instances, selected, canChange, setKeys }} />
      {isStart && (
        <label>
          Reason
          <input
            ref={focus}
            required
            autofocus
            value={reason}
            onInput={(event) => setReason(event.currentTarget.value)}
          />
        </label>
      )}
      <Findings texts={[obstacle || (isStart ? describeOutage(view, selected) : "")]} />
      {failures.map(([{ key, node, id }, error]) => (
        <AgentFailure
          key={key}
          {...{ node, error }}
          command={`rollcall maint ${flags} -service=${shellWord(id)}`}
        />
      ))}
      <div class="actions">
        <button
          type="submit"
          class="primary"
          disabled={obstacle !== "" || waitingFor !== "" || selected.length === 0}
        >
          {waitingFor === ""
            ? `${isStart ? "Start" : "End"} maintenance`
            : `Waiting for ${waitingFor}`}
        </button>
        <button type="button" onClick={close}>
          Cancel
        </button>
      </div>
    </form>
  );
}

/** Returns a warning if the selection has the last instances that lookups return, or else "". */
function describeOutage(
  { dc, instances, failover }: ServiceView,
  selected: readonly Instance[],
): string {
  const serving = instances.filter(isServing);
  if (serving.length === 0 || serving.some((one) => !selected.includes(one))) return "";
  const effect =
    failover.value === undefined
      ? "Lookups of the service will return nothing."
      : "Only callers that use the prepared query fail over. All others get no instances.";
  return `This leaves no healthy instance in ${dc}. ${effect}`;
}

interface ChoiceProps {
  readonly instances: readonly Instance[];
  readonly selected: readonly Instance[];
  readonly canChange: (instance: Instance) => boolean;
  readonly setKeys: (keys: string[]) => void;
}

function InstanceChoice({ instances, selected, canChange, setKeys }: ChoiceProps) {
  const select = (some: readonly Instance[]): void => setKeys(some.map(({ key }) => key));
  const isAll = selected.length > 0 && selected.length === instances.filter(canChange).length;

  return (
    <ul class="card list instance-choice" aria-label="Instances">
      <li>
        <label class="check grow detail">
          <input type="checkbox" checked={isAll} onChange={() => select(isAll ? [] : instances)} />
          Select all
        </label>
        <small>{selected.length} selected</small>
      </li>
      {instances
        .toSorted((a, b) => a.key.localeCompare(b.key))
        .map((one) => (
          <li key={one.key}>
            <label class="check grow">
              <input
                type="checkbox"
                checked={selected.includes(one)}
                disabled={!canChange(one)}
                onChange={({ currentTarget: { checked } }) =>
                  select(checked ? [...selected, one] : selected.filter((other) => other !== one))
                }
              />
              <span>
                <b>{one.id}</b> <small>{one.node}</small>
              </span>
            </label>
            <small>{hasLiveAgent(one) ? reasonOf(one) : "No running agent"}</small>
            <StatusIcon status={one.status} />
          </li>
        ))}
    </ul>
  );
}
