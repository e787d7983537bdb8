/** The rows of the tests that cover every action, dialog and route. They are in `rows/`. */
import type { Client } from "@rollcall/client";
import type { Locator, Page } from "playwright-core";
import type { Cluster } from "../harness/index.ts";

export interface RowContext {
  /** A tab that is logged in with a management token of its own. */
  readonly page: Page;
  /** A client of the row's datacenter, with another management token. */
  readonly api: Client;
  readonly dc: string;
  /** A name that no other run uses. */
  readonly name: string;
  /** The text that stands for private data. */
  readonly marker: string;
  /** The agents of dc1. */
  readonly agents: Cluster;
  /** @param path below `/ui/DATACENTER/` */
  readonly open: (path: string) => Promise<void>;
  /** Returns the last button with exactly this name. */
  readonly button: (name: string) => Locator;
  readonly click: (name: string) => Promise<void>;
}

export interface Row {
  /** The datacenter in which the row starts. Default: dc1, the primary one. */
  readonly dc?: "dc1" | "dc2";
  readonly cleanUp?: (c: RowContext) => Promise<unknown>;
}

export interface ActionRow extends Row {
  /** The first argument of `useAction`. */
  readonly action: string;
  /** Creates the data, fills in the form, and returns the button that writes. */
  readonly prepare: (c: RowContext) => Promise<Locator>;
  /** Returns the state that the action changes, as the API reports it. */
  readonly read: (c: RowContext) => Promise<unknown>;
  isDone(state: unknown, c: RowContext): boolean;
  /** Makes another client's write, just before the first request of the action. */
  readonly conflict: (c: RowContext) => Promise<unknown>;
  readonly afterConflict: "done" | "partly-done" | "refused";
}

export interface PrivacyRow extends Row {
  /** Names of routes, and of the components that contain a `Dialog` or a `ConfirmButton`. */
  readonly covers: readonly string[];
  /** Shows the page or the dialog, with the marker in its data or in typed text. */
  readonly open: (c: RowContext) => Promise<unknown>;
  /** Set if it can show neither. */
  readonly hasNoMarker?: boolean;
}

/** The exports of a file in `rows/`. */
export interface RowFile {
  readonly actions?: readonly ActionRow[];
  readonly privacy?: readonly PrivacyRow[];
}
