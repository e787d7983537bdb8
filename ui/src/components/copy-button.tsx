/** Copies a text: the answer of a page for a chat, or its link. Phones show only the icon. */
import { copy } from "./messages.tsx";

export interface CopyButtonProps {
  readonly label: string;
  /** The name of the copied thing, for the message that confirms the copy. */
  readonly what: string;
  readonly text: () => string;
}

export function CopyButton({ label, what, text }: CopyButtonProps) {
  return (
    <button type="button" class="copy" onClick={() => void copy(text(), what)}>
      <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
        <path class="line" d="M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3" />
      </svg>
      <span>{label}</span>
    </button>
  );
}
