/**
 * A button for a change that cannot be undone completely. Its dialog names the consequences, and
 * can ask for a name.
 */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Action } from "../api/action.ts";
import { ActionButton, ActionProblem } from "./action-button.tsx";
import { Dialog } from "./dialog.tsx";

export interface ConfirmButtonProps {
  readonly action: Action;
  /** Such as "Delete". */
  readonly verb: string;
  readonly object: string;
  /** Whether the user must type the name of the object. */
  readonly asksName?: boolean;
  readonly isPlain?: boolean;
  /** Whether the consequences are still loading. The user cannot confirm meanwhile. */
  readonly isLoading?: boolean;
  readonly onToggle?: (isOpen: boolean) => void;
  /** The description of the change's consequences. */
  readonly children?: ComponentChildren;
}

export function ConfirmButton(props: ConfirmButtonProps) {
  const { action, verb, object, asksName, isPlain, isLoading, onToggle, children } = props;
  const [isOpen, setOpen] = useState(false);
  const [typed, setTyped] = useState("");
  const isReady = isLoading !== true && (asksName !== true || typed === object);

  const toggle = (opens: boolean): void => {
    setOpen(opens);
    setTyped("");
    onToggle?.(opens);
  };
  const close = (): void => toggle(false);
  const confirm = async (): Promise<void> => {
    if ((await action.run())?.outcome === "done") close();
  };

  return (
    <>
      <button
        type="button"
        class={isPlain === true ? "plain" : ""}
        disabled={action.obstacle !== ""}
        title={action.obstacle}
        onClick={() => toggle(true)}
      >
        {verb}…
      </button>
      {isOpen && (
        <Dialog title={`${verb} ${object}`} onClose={close}>
          <form
            onSubmit={(event) => {
              event.preventDefault();
              event.stopPropagation();
              if (isReady) void confirm();
            }}
          >
            <h2>
              {verb} {object}?
            </h2>
            {children}
            {asksName === true && <NameField name={object} typed={typed} setTyped={setTyped} />}
            <ActionProblem action={action} />
            <p class="actions">
              <ActionButton action={action} type="submit" class="danger" disabled={!isReady}>
                {verb}
              </ActionButton>
              <button type="button" autofocus={asksName !== true} onClick={close}>
                Cancel
              </button>
            </p>
          </form>
        </Dialog>
      )}
    </>
  );
}

interface NameFieldProps {
  readonly name: string;
  readonly typed: string;
  readonly setTyped: (text: string) => void;
}

export function NameField({ name, typed, setTyped }: NameFieldProps) {
  return (
    <label>
      To confirm, type {name}
      <input
        value={typed}
        autocomplete="off"
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
    </label>
  );
}
