/** Copies a text: the answer of a page for a chat, or its link. */
import { Copy } from "lucide-static";
import { copy } from "./messages.tsx";
import { Icon } from "./icon.tsx";

export interface CopyButtonProps {
  readonly label: string;
  /** The name of the copied thing, for the message that confirms the copy. */
  readonly what: string;
  readonly text: () => string;
  readonly isIconOnly?: boolean;
}

export function CopyButton({ label, what, text, isIconOnly = false }: CopyButtonProps) {
  const look = isIconOnly ? { class: "plain small square", "aria-label": label, title: label } : {};
  return (
    <button type="button" {...look} onClick={() => void copy(text(), what)}>
      <Icon of={Copy} />
      {!isIconOnly && label}
    </button>
  );
}
