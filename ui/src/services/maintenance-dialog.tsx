/** Starts or ends maintenance mode for several of a service's instances at once. */
import { useLayoutEffect, useState } from "preact/hooks";
import type { Instance } from "../../../src/status/index.ts";
import { useAction } from "../api/action.ts";
import { useDraft } from "../api/draft.ts";
import { countInstances } from "../components/count-of.ts";
import { Dialog, DialogHeading } from "../components/dialog.tsx";
import { Findings } from "../components/findings.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Segmented } from "../components/tabs.tsx";
import { hrefOf } from "../navigation/location.ts";
import { changeMaintenance } from "./agent-changes.ts";
import { AgentForm } from "./agent-form.tsx";
import {
  canDrain,
  drainedNodesOf,
  FAILOVER_MARK,
  isFailedOver,
  isServer,
  likelyToEnd,
  ownReasonOf,
} from "./maintenance.ts";
import { isServing, type ServiceView } from "./service-view.ts";

type Mode = "start" | "end" | "failover";
export type DialogProps = Readonly<{ view: ServiceView; close: () => void }>;

const NODES_MAX = 5;

export function MaintenanceDialog({ view, close }: DialogProps) {
  const [canEnd] = useState(view.instances.some((one) => ownReasonOf(one) !== undefined));
  const [mode, setMode] = useState<Mode>(canEnd ? "end" : "start");
  const title = `Maintenance for ${view.service}`;

  return (
    <Dialog title={title} onClose={close}>
      <DialogHeading text={title} close={close} />
      {[...drainedNodesOf(view.instances)].slice(0, NODES_MAX).map(([node, reason]) => (
        <p key={node} class="finding">
          Lookups skip the instances on{" "}
          <a href={hrefOf({ name: "node", dc: view.dc, node }, { action: "maintenance" })}>
            {node}
          </a>{" "}
          until you end that node's maintenance: {reason}
        </p>
      ))}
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
  const isStart = mode !== "end";
  const canChange = (one: Instance): boolean =>
    canDrain(one) && (ownReasonOf(one) === undefined) === isStart;
  const [initial] = useState({
    reason: "",
    keys: (isStart ? instances : likelyToEnd(instances)).map(({ key }) => key),
  });
  const draft = useDraft(`${mode} maintenance ${service}`, initial, ({ reason }) => reason !== "");
  // A selection that was left without a reason would replace the preselection, and failing back
  // could then end an unrelated maintenance.
  useLayoutEffect(() => {
    if (!draft.isChanged) draft.discard();
  }, []);
  const { reason, keys } = draft.value;
  const selected = instances.filter((one) => canChange(one) && keys.includes(one.key));

  const to = isStart ? `${mode === "failover" ? FAILOVER_MARK : ""}${reason}` : undefined;
  const changes = selected.map((one) => ({
    node: one.node,
    serviceId: one.id,
    from: ownReasonOf(one),
    to,
  }));
  const describe = (count: number): string =>
    `${isStart ? "Started" : "Ended"} maintenance on ${countInstances(count)} of ${service}`;
  const action = useAction("change-service-maintenance", {
    target: service,
    job: `${isStart ? "start" : "end"} maintenance for ${service}`,
    needs: [["service", service]],
    draft,
    run: (api) => changeMaintenance(api, changes, describe),
    onDone: close,
  });
  const cancel = (): void => {
    draft.discard();
    close();
  };

  return (
    <AgentForm
      {...{ action, cancel }}
      button={`${isStart ? "Start" : "End"} maintenance`}
      busyText="Waiting for the agents"
      isDisabled={selected.length === 0}
    >
      <p class="detail">
        {isStart
          ? "Lookups skip the selected instances until you end maintenance. They keep running."
          : "Lookups return the selected instances again if their checks pass."}
        {!isStart &&
          instances.some(isFailedOver) &&
          " To fail back, end the failover's maintenance."}
      </p>
      <InstanceChoice
        {...{ instances, selected, canChange }}
        setKeys={(chosen) => draft.set({ reason, keys: chosen })}
      />
      {isStart && (
        <label>
          Reason
          <input ref={focus} required autofocus {...draft.bind("reason")} />
        </label>
      )}
      <Findings texts={[isStart && action.obstacle === "" ? describeOutage(view, selected) : ""]} />
    </AgentForm>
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
            <small>
              {canDrain(one) ? ownReasonOf(one) : isServer(one) ? "Server" : "No running agent"}
            </small>
            <StatusIcon status={one.status} />
          </li>
        ))}
    </ul>
  );
}
