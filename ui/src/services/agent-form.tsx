/**
 * Forms for changes that the agent of a node makes: they wait until it has confirmed, or show the
 * command to run there.
 */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { isForbidden } from "../api/errors.ts";
import { useWriteObstacle, type WriteNeed } from "../api/permission.ts";
import { endMaintenance, startMaintenance, type AgentTarget } from "./agent-changes.ts";
import { isMaintenanceCheck } from "../../../src/status/index.ts";
import { sayChanged } from "../components/messages.tsx";
import { Command } from "../components/states.tsx";
import { shellWord } from "../components/command-line.ts";
import "./agent-form.css";

export interface AgentFormProps {
  readonly node: string;
  /** The permission for the change. */
  readonly need: WriteNeed;
  readonly title: string;
  readonly button: string;
  readonly style: "primary" | "danger";
  /** Does the same on the machine of the agent. */
  readonly command: string;
  readonly run: () => Promise<void>;
  /** Set if the form fills its dialog. It then has no heading, and ends in the dialog's footer. */
  readonly cancel?: (() => void) | undefined;
  readonly children: ComponentChildren;
}

export function AgentForm(props: AgentFormProps) {
  const { node, title, button, style, command, run, cancel, children } = props;
  const [state, setState] = useState<"ready" | "waiting" | Error>("ready");
  const obstacle = useWriteObstacle([props.need]);
  const isWaiting = state === "waiting";
  const submit = async (): Promise<void> => {
    setState("waiting");
    try {
      await run();
    } catch (error) {
      setState(error as Error);
    }
  };
  return (
    <form
      class="agent-form"
      onSubmit={(event) => {
        event.preventDefault();
        if (!isWaiting) void submit();
      }}
    >
      {cancel === undefined && <h3>{title}</h3>}
      {children}
      {state instanceof Error && <AgentFailure node={node} error={state} command={command} />}
      <div class={cancel === undefined ? "" : "actions"}>
        <button
          type="submit"
          class={style}
          disabled={isWaiting || obstacle !== ""}
          title={obstacle}
        >
          {isWaiting ? `Waiting for the agent on ${node}` : button}
        </button>
        {cancel !== undefined && (
          <button type="button" onClick={cancel}>
            Cancel
          </button>
        )}
      </div>
    </form>
  );
}

export function AgentFailure({
  node,
  error,
  command,
}: Pick<AgentFormProps, "node" | "command"> & { readonly error: Error }) {
  const isDenied = isForbidden(error);
  return (
    <div role="alert">
      <p class="field-error">{error.message.replace(/^(rpc error making call: )+/, "")}.</p>
      {!isDenied && (
        <>
          <p>Run this on {node} instead:</p>
          <Command text={command} />
        </>
      )}
    </div>
  );
}

export interface MaintenanceProps extends Pick<AgentFormProps, "cancel"> {
  readonly target: AgentTarget;
  readonly need: WriteNeed;
  /** All checks of the node. */
  readonly checks: readonly {
    readonly CheckID: string;
    readonly ServiceID: string;
    readonly Notes: string;
  }[];
  readonly close: () => void;
}

/** Starts or ends the maintenance mode of an instance or a node. */
export function Maintenance({ target, need, checks, close, cancel }: MaintenanceProps) {
  const { node, serviceId } = target;
  const [reason, setReason] = useState("");
  const name = serviceId === "" ? node : serviceId;
  const option = serviceId === "" ? "" : ` -service=${shellWord(serviceId)}`;
  const active = checks.find((one) => isMaintenanceCheck(one) && one.ServiceID === serviceId);

  if (active !== undefined) {
    const end = async (): Promise<void> => {
      await endMaintenance(target);
      sayChanged(`Ended maintenance on ${name}`, () => startMaintenance(active.Notes)(target));
      close();
    };
    return (
      <AgentForm
        node={node}
        need={need}
        title="Maintenance mode is on"
        button="End maintenance"
        style="primary"
        command={`rollcall maint -disable${option}`}
        run={end}
        cancel={cancel}
      >
        <p>Reason: {active.Notes}</p>
      </AgentForm>
    );
  }

  const start = async (): Promise<void> => {
    await startMaintenance(reason)(target);
    sayChanged(`Started maintenance on ${name}`, () => endMaintenance(target));
    close();
  };
  return (
    <AgentForm
      node={node}
      need={need}
      title="Maintenance mode"
      button="Start maintenance"
      style="primary"
      command={`rollcall maint -enable${option} -reason=${shellWord(reason)}`}
      run={start}
      cancel={cancel}
    >
      <p>
        Lookups skip {serviceId === "" ? `the instances on ${node}` : "this instance"} until you end
        maintenance.
      </p>
      <label>
        Reason
        <input
          required
          autofocus
          value={reason}
          onInput={(event) => setReason(event.currentTarget.value)}
        />
      </label>
    </AgentForm>
  );
}
