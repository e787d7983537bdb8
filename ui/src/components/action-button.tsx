/** The parts of a form that show the state of its action. */
import type { ButtonHTMLAttributes, ComponentChildren } from "preact";
import { useLayoutEffect } from "preact/hooks";
import type { Action } from "../api/action.ts";
import { keyOf } from "../api/messages.ts";
import { attributesOf, showInForm, UndoMessageButton } from "./messages.tsx";

interface ActionButtonProps<Args extends readonly unknown[]> extends Omit<
  ButtonHTMLAttributes<HTMLButtonElement>,
  "action" | "onClick" | "disabled" | "title" | "type" | "role"
> {
  readonly action: Action<Args>;
  readonly args?: Args;
  /** With `submit`, the form starts the action. */
  readonly type?: "button" | "submit";
  readonly disabled?: boolean;
  readonly title?: string;
  /** Replaces the label while the action runs. */
  readonly busyText?: string;
}

export function ActionButton<Args extends readonly unknown[]>(props: ActionButtonProps<Args>) {
  const {
    action,
    args = [],
    type = "button",
    disabled,
    title,
    busyText,
    children,
    ...rest
  } = props;
  const { isBusy, obstacle } = action;
  return (
    <button
      {...rest}
      type={type === "submit" ? "submit" : "button"}
      disabled={disabled === true || obstacle !== ""}
      // A disabled button would lose the focus.
      aria-disabled={isBusy || undefined}
      title={obstacle || title}
      onClick={(event) => {
        // A fast action can end between the clicks of a double click.
        if (isBusy || event.detail > 1) event.preventDefault();
        else if (type === "button") action.start(...(args as Args));
      }}
    >
      {isBusy ? (busyText ?? children) : children}
    </button>
  );
}

interface ActionProblemProps {
  readonly action: Pick<Action, "source" | "problem">;
  /** Advice, which is shown only with a problem. */
  readonly children?: ComponentChildren;
}

/** Shows the problem of an action in its form. Without this part, the problem is a message. */
export function ActionProblem({ action: { source, problem }, children }: ActionProblemProps) {
  const key = keyOf(source);
  useLayoutEffect(() => showInForm(key), [key]);
  if (problem === undefined) return null;
  return (
    <div class="action-problem" role="alert" {...attributesOf(problem)}>
      <p class="field-error">{problem.text}</p>
      <UndoMessageButton message={problem} class="small" />
      {children}
    </div>
  );
}
