/** Keeps a value out of the page until the user asks for it. */
import { Eye, EyeOff } from "lucide-static";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Icon } from "../components/icon.tsx";
import { isMasked, MASK } from "./secrets.ts";
import "./masked.css";

interface MaskedProps {
  readonly name: string;
  /** The values that the children show; undefined for a binary one. */
  readonly texts: readonly (string | undefined)[];
  readonly children: ComponentChildren;
}

export function Masked({ name, texts, children }: MaskedProps) {
  const [isShown, setShown] = useState(false);
  if (!isMasked(name, ...texts)) return <>{children}</>;

  return (
    <div class="masked">
      {isShown ? (
        children
      ) : (
        <code class="detail" aria-hidden="true">
          {MASK}
        </code>
      )}
      <button
        key="toggle"
        type="button"
        class="plain small square"
        aria-label={`${isShown ? "Hide" : "Show"} the value of ${name}`}
        onClick={() => setShown(!isShown)}
      >
        <Icon of={isShown ? EyeOff : Eye} />
      </button>
    </div>
  );
}
