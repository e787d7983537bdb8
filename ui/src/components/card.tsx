/** A titled section of a page. Its content has no padding, so that lists reach its edges. */
import { ChevronRight } from "lucide-static";
import type { ComponentChildren } from "preact";
import { Icon } from "./icon.tsx";

export interface CardProps {
  readonly title: string;
  /** A remark or a count after the title. */
  readonly note?: ComponentChildren;
  /** The controls at the right of the title. */
  readonly action?: ComponentChildren;
  readonly class?: string;
  readonly children?: ComponentChildren;
}

export function Card({ title, note, action, class: name = "", children }: CardProps) {
  return (
    <section class={`card ${name}`} aria-label={title}>
      <header>
        <h2>{title}</h2>
        {note !== undefined && <small>{note}</small>}
        {action !== undefined && <div class="inline end">{action}</div>}
      </header>
      {children}
    </section>
  );
}

/** Links from a card to the page that has the full content. */
export function MoreLink({
  href,
  children,
}: Readonly<{ href: string; children: ComponentChildren }>) {
  return (
    <a class="more-link" href={href}>
      {children}
      <Icon of={ChevronRight} />
    </a>
  );
}
