/** Draws an icon from `lucide-static`. Icons are decorative, so screen readers skip them. */
import { h, type VNode } from "preact";

export interface IconProps {
  /** The SVG text that `lucide-static` exports. */
  readonly of: string;
  readonly class?: string;
  /** The position inside another SVG. */
  readonly x?: number;
  readonly y?: number;
}

export function Icon({ of, class: name = "", ...position }: IconProps) {
  return (
    <svg
      class={`icon ${name}`}
      viewBox="0 0 24 24"
      width="16"
      height="16"
      aria-hidden="true"
      {...position}
    >
      {shapesOf(of)}
    </svg>
  );
}

/** Converts the shapes to elements, because the content security policy forbids `innerHTML`. */
function shapesOf(svg: string): readonly VNode[] {
  return Array.from(svg.matchAll(/<(\w+) ([^<>]*)\/>/g), ([, tag = "", text = ""]) => {
    const attributes: Record<string, string> = {};
    for (const [, name = "", value = ""] of text.matchAll(/([\w-]+)="([^"]*)"/g)) {
      attributes[name] = value;
    }
    return h(tag, attributes);
  });
}
