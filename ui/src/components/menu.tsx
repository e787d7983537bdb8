/**
 * A button that opens a list of actions. The list is a popover, so no card clips it, and the
 * browser closes it on Esc or on a click outside.
 */
import { Ellipsis } from "lucide-static";
import type { ComponentChildren } from "preact";
import { useId, useRef } from "preact/hooks";
import { Icon } from "./icon.tsx";

const GAP_PX = 4;

export interface MenuProps {
  readonly label: string;
  /** Whether the button has no border, as in a table row. */
  readonly isPlain?: boolean;
  /** Replaces the three dots on the button. */
  readonly face?: ComponentChildren;
  readonly onOpen?: () => void;
  /** Buttons and links. */
  readonly children: ComponentChildren;
}

export function Menu({ label, isPlain = false, face, onOpen, children }: MenuProps) {
  const id = useId();
  const button = useRef<HTMLButtonElement>(null);
  const dotsClass = isPlain ? "square plain small" : "square";

  return (
    <>
      <button
        ref={button}
        type="button"
        class={face === undefined ? dotsClass : ""}
        aria-label={label}
        popovertarget={id}
      >
        {face ?? <Icon of={Ellipsis} />}
      </button>
      <div
        id={id}
        class="menu-items"
        popover="auto"
        onBeforeToggle={({ currentTarget, newState }) => {
          if (newState === "open") onOpen?.();
          if (button.current !== null) currentTarget.style.inset = insetBeside(button.current);
        }}
        // Closes before the item acts, so that its dialog returns the focus to the menu's button.
        onClickCapture={({ currentTarget, target }) => {
          if ((target as Element).closest("a, button") !== null) currentTarget.togglePopover(false);
        }}
      >
        {children}
      </div>
    </>
  );
}

/** Returns the CSS `inset` that opens a menu from its button toward the middle of the window. */
function insetBeside(button: Element): string {
  const { top, right, bottom, left } = button.getBoundingClientRect();
  const { clientWidth, clientHeight } = document.documentElement;
  const opensUp = top > clientHeight / 2;
  const opensLeft = left + right > clientWidth;

  return [
    opensUp ? "auto" : `${bottom + GAP_PX}px`,
    opensLeft ? `${clientWidth - right}px` : "auto",
    opensUp ? `${clientHeight - top + GAP_PX}px` : "auto",
    opensLeft ? "auto" : `${left}px`,
  ].join(" ");
}
