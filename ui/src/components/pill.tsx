/** A short state on a tinted background, such as "Down in dc1". */
import type { ComponentChildren } from "preact";
import type { Status } from "../../../src/status/index.ts";
import { Icon } from "./icon.tsx";
import { StatusIcon } from "./status-icon.tsx";

export interface PillProps {
  /** `accent` means failed over. */
  readonly tone: Status | "accent";
  /** Replaces the status icon. */
  readonly icon?: string;
  readonly children: ComponentChildren;
}

export function Pill({ tone, icon, children }: PillProps) {
  return (
    <span class={`pill ${tone}`}>
      {icon !== undefined && <Icon of={icon} />}
      {icon === undefined && tone !== "accent" && <StatusIcon status={tone} label="" />}
      {children}
    </span>
  );
}
