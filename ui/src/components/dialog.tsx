/**
 * A modal dialog. The browser keeps the focus in it, closes it with Esc, and returns the focus
 * afterwards.
 */
import { X } from "lucide-static";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Icon } from "./icon.tsx";

export interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
  readonly class?: string;
}

/** Shows the heading of a dialog that asks for no choice, with a button that closes it. */
export function DialogHeading({
  text,
  close,
}: {
  readonly text: string;
  readonly close: () => void;
}) {
  return (
    <div class="dialog-heading">
      <h2>{text}</h2>
      <button type="button" class="plain square" aria-label="Close" onClick={close}>
        <Icon of={X} />
      </button>
    </div>
  );
}

export function Dialog({ title, onClose, children, class: name = "" }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  // Before the next key press, which belongs to the dialog.
  useLayoutEffect(() => {
    const element = dialog.current;
    const focused = document.activeElement;
    element?.showModal();
    return () => {
      element?.close();
      if (focused instanceof HTMLElement) focused.focus();
    };
  }, []);
  return (
    <dialog
      ref={dialog}
      class={name}
      aria-label={title}
      onClose={onClose}
      onClick={(event) => {
        // Only the area around the dialog has the dialog itself as its target. The second click
        // of a double click was meant for the button that has opened the dialog.
        if (event.target === dialog.current && event.detail < 2) dialog.current?.close();
      }}
    >
      <div class="dialog-content">{children}</div>
    </dialog>
  );
}
