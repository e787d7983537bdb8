/**
 * Forms for changes that the agent of a node makes: they wait until it has confirmed, or show the
 * command to run there.
 */
import { Fragment, type ComponentChildren } from "preact";
import { useAction, type Action } from "../api/action.ts";
import { useDraft } from "../api/draft.ts";
import type { WriteNeed } from "../api/permission.ts";
import { ActionButton, ActionProblem } from "../components/action-button.tsx";
import { Command } from "../components/states.tsx";
import { changeMaintenance, commandsOf, nameOf, type AgentTarget } from "./agent-changes.ts";
import "./agent-form.css";

interface AgentFormProps {
  readonly action: Action;
  /** The form's heading, if it shares its dialog with other forms. */
  readonly title?: string | undefined;
  readonly button: string;
  readonly busyText: string;
  readonly style?: "primary" | "danger";
  readonly isDisabled?: boolean;
  /** Set if the form fills its dialog, and so ends in the dialog's footer. */
  readonly cancel?: (() => void) | undefined;
  readonly children: ComponentChildren;
}

export function AgentForm(props: AgentFormProps) {
  const { action, title, button, busyText, style = "primary", cancel, children } = props;
  const commands = action.problem === undefined ? [] : commandsOf(action.problem);
  return (
    <form class="agent-form" onSubmit={action.submit}>
      {title !== undefined && <h3>{title}</h3>}
      {children}
      {action.obstacle !== "" && <p class="finding">{action.obstacle}</p>}
      <ActionProblem action={action}>
        {commands.map(({ node, command }, at) => (
          <Fragment key={at}>
            {commands[at - 1]?.node !== node && <p>Run this on {node} instead:</p>}
            <Command text={command} />
          </Fragment>
        ))}
      </ActionProblem>
      <div class={cancel === undefined ? "" : "actions"}>
        <ActionButton
          {...{ action, busyText }}
          type="submit"
          class={style}
          disabled={props.isDisabled === true}
        >
          {button}
        </ActionButton>
        {cancel !== undefined && (
          <button type="button" onClick={cancel}>
            Cancel
          </button>
        )}
      </div>
    </form>
  );
}

interface MaintenanceProps {
  readonly target: AgentTarget;
  readonly need: WriteNeed;
  /** The reason for the target's maintenance when the dialog opened; undefined if it was off. */
  readonly from: string | undefined;
  readonly close: () => void;
  /** Whether the form shares the dialog of an instance with other forms. */
  readonly isSection?: boolean;
}

/** Starts or ends the maintenance mode of an instance or a node. */
export function Maintenance({ target, need, from, close, isSection = false }: MaintenanceProps) {
  const { node, serviceId } = target;
  const name = nameOf(target);
  const isStart = from === undefined;
  const draft = useDraft(`maintenance ${node}/${serviceId}`, { reason: "" });
  const change = { ...target, from, to: isStart ? draft.value.reason : undefined };
  const text = `${isStart ? "Started" : "Ended"} maintenance on ${name}`;
  const action = useAction("change-maintenance", {
    target: `${node}/${serviceId}`,
    job: `${isStart ? "start" : "end"} maintenance on ${name}`,
    needs: [need],
    draft,
    run: (api) => changeMaintenance(api, [change], () => text),
    onDone: close,
  });

  const isOfNode = isSection && serviceId === "";
  const ownTitle = isStart ? "Maintenance mode" : "Maintenance mode is on";
  const cancel = (): void => {
    draft.discard();
    close();
  };
  return (
    <AgentForm
      action={action}
      title={isOfNode ? `Node ${node} is in maintenance` : isSection ? ownTitle : undefined}
      button={`${isStart ? "Start" : "End"} ${isOfNode ? "node " : ""}maintenance`}
      busyText={`Waiting for the agent on ${node}`}
      cancel={isSection ? undefined : cancel}
    >
      <p>
        Lookups skip {serviceId === "" ? `all instances on ${node}` : "this instance"} until you end
        maintenance.
      </p>
      {isStart ? (
        <label>
          Reason
          <input required autofocus {...draft.bind("reason")} />
        </label>
      ) : (
        <p>Reason: {from}</p>
      )}
    </AgentForm>
  );
}
