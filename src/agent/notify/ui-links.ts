/** The links from a notification to the web UI at `notify.ui_url`, and to the manual in it. */
import type { Line } from "./next-message.ts";

/** The server that sends a message. */
export interface Origin {
  readonly datacenter: string;
  readonly server: string;
  /** The value of `notify.ui_url`; "" if messages have no links. */
  readonly uiUrl: string;
}

/** A longer name gets no link, because the link would push other problems out of the message. */
const ENCODED_NAME_MAX_CHARS = 256;

/** Returns the URL of the datacenter's home page; "" without `notify.ui_url`. */
export const overviewUrl = (origin: Origin): string =>
  pageUrl(origin, encodeName(origin.datacenter));

/** Returns the URL of the service that a line is about; "" if there is no such page. */
export function serviceUrl(origin: Origin, { service, state }: Line): string {
  const name = encodeName(service);
  if (name === "" || name.length > ENCODED_NAME_MAX_CHARS || state === "gone") return "";
  return pageUrl(origin, `${encodeName(origin.datacenter)}/services/${name}`);
}

/** Returns the URL of a line's runbook; "" without a runbook or `notify.ui_url`. */
export const runbookUrl = (origin: Origin, { runbook }: Line): string =>
  runbook && pageUrl(origin, runbook.replace(/^docs/, "manual").replace(".md", ".html"));

const pageUrl = ({ uiUrl }: Origin, path: string): string =>
  uiUrl && `${uiUrl.replace(/\/$/, "")}/${path}`;

/**
 * Percent-encodes a name. `encodeURIComponent` would keep characters such as `*` and `)`, at which
 * a chat ends the link or starts markup.
 */
const encodeName = (name: string): string =>
  name.replaceAll(/[^\w-]+/g, (text) =>
    Buffer.from(text).toString("hex").toUpperCase().replaceAll(/../g, "%$&"),
  );
