/**
 * A button for a change that cannot be undone completely. Its dialog names the consequences, and
 * can ask for a name.
 */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useWriteObstacle, type WriteNeed } from "../api/permission.ts";
import { Dialog } from "./dialog.tsx";

export interface ConfirmButtonProps {
  /** A verb, such as "Delete". */
  readonly action: string;
  readonly object: string;
  /** The permission for the change, unless the page hides the button from other tokens. */
  readonly need?: WriteNeed;
  /** Whether the user must type the name of the object. */
  readonly asksName?: boolean;
  readonly isPlain?: boolean;
  /** Whether the consequences are still loading. The user cannot confirm meanwhile. */
  readonly isLoading?: boolean;
  readonly onToggle?: (isOpen: boolean) => void;
  /** Makes the change. If it fails, its error is shown, and the dialog stays open. */
  readonly run: () => Promise<void>;
  /** The description of the change's consequences. */
  readonly children?: ComponentChildren;
}

export function ConfirmButton(props: ConfirmButtonProps) {
  const { action, object, asksName, isPlain, isLoading, onToggle, run, children } = props;
  const obstacle = useWriteObstacle(props.need ? [props.need] : []);
  const [isOpen, setOpen] = useState(false);
  const [typed, setTyped] = useState("");
  const [error, setError] = useState("");

  const toggle = (opens: boolean): void => {
    setOpen(opens);
    onToggle?.(opens);
  };
  const close = (): void => {
    toggle(false);
    setTyped("");
    setError("");
  };
  const confirm = async (): Promise<void> => {
    try {
      await run();
      close();
    } catch (failure) {
      setError(`${action} ${object}: ${(failure as Error).message}`);
    }
  };

  return (
    <>
      <button
        type="button"
        class={isPlain === true ? "plain" : ""}
        disabled={obstacle !== ""}
        title={obstacle}
        onClick={() => toggle(true)}
      >
        {action}…
      </button>
      {isOpen && (
        <Dialog title={`${action} ${object}`} onClose={close}>
          <h2>
            {action} {object}?
          </h2>
          {children}
          {asksName === true && <NameField name={object} typed={typed} setTyped={setTyped} />}
          {error !== "" && (
            <p class="field-error" role="alert">
              {error}
            </p>
          )}
          <p class="actions">
            <button
              type="button"
              class="danger"
              disabled={isLoading === true || (asksName === true && typed !== object)}
              onClick={() => void confirm()}
            >
              {action}
            </button>
            <button type="button" autofocus={asksName !== true} onClick={close}>
              Cancel
            </button>
          </p>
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
