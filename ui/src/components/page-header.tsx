/** The top of a page: its heading, one line of detail, and its actions. */
import type { ComponentChildren } from "preact";
import type { Status } from "../../../src/status/index.ts";
import { StatusIcon } from "./status-icon.tsx";

export interface PageHeaderProps {
  readonly title: ComponentChildren;
  readonly detail?: ComponentChildren;
  /** Adds a large status icon before the heading. */
  readonly status?: Status | undefined;
  readonly pills?: ComponentChildren;
  /** The buttons. At most one is primary. */
  readonly children?: ComponentChildren;
}

export function PageHeader({ title, detail, status, pills, children }: PageHeaderProps) {
  return (
    <div class="page-header">
      {status !== undefined && (
        <span class={`badge ${status}`}>
          <StatusIcon status={status} label="" />
        </span>
      )}
      <div class="page-title">
        <div class="inline">
          <h1>{title}</h1>
          {pills}
        </div>
        {detail !== undefined && <p class="detail">{detail}</p>}
      </div>
      <div class="actions">{children}</div>
    </div>
  );
}
