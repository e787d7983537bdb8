/** The area of a drawing. Phones and screen readers get a list in its place. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { MapList, type ListEntry } from "./map-list.tsx";

/** A narrower area cannot show three readable cards side by side. */
const WIDTH_MIN = 520;

interface CanvasProps {
  readonly entries: readonly ListEntry[];
  readonly isList?: boolean;
  /** Returns the drawing for a width in pixels. */
  readonly draw: (width: number) => ComponentChildren;
}

export function Canvas({ entries, isList, draw }: CanvasProps) {
  const area = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const measure = (): void => setWidth(area.current?.clientWidth ?? 0);
    const observer = new ResizeObserver(measure);
    if (area.current) observer.observe(area.current);
    measure();
    return () => observer.disconnect();
  }, []);

  const isDrawn = !isList && width >= WIDTH_MIN;
  return (
    <div ref={area} class={isDrawn ? "map-area is-drawn" : "map-area"}>
      <MapList entries={entries} isOffscreen={isDrawn} />
      {isDrawn && draw(width)}
    </div>
  );
}
