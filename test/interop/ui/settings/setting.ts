/**
 * The surroundings in which the browser tests run, which `UI_SETTING` selects. The nightly parts
 * `ui-secure`, `ui-consul` and `ui-week` repeat the tests in one of them each.
 */
import type { BrowserContextOptions } from "playwright-core";

const SETTINGS = ["plain", "secure", "consul", "week"] as const;
export type Setting = (typeof SETTINGS)[number];

function readSetting(): Setting {
  const name = process.env["UI_SETTING"] || "plain";
  const setting = SETTINGS.find((one) => one === name);
  if (setting === undefined) throw new Error(`UI_SETTING must be one of ${SETTINGS.join(", ")}`);
  return setting;
}
export const SETTING = readSetting();

const HOUR_MS = 3_600_000;
/** The start of the current hour, which is midnight for the browser in the `week` setting. */
export const MIDNIGHT_WALL_MS = Math.floor(Date.now() / HOUR_MS) * HOUR_MS;

function zoneOfMidnight(): string {
  const hour = new Date(MIDNIGHT_WALL_MS).getUTCHours();
  // The names of these zones have the opposite sign of their offsets.
  return hour <= 12 ? `Etc/GMT+${hour}` : `Etc/GMT-${24 - hour}`;
}

/** The options that the setting gives to every tab. */
export const TAB_OPTIONS: BrowserContextOptions =
  SETTING === "week" ? { timezoneId: zoneOfMidnight() } : {};

/** The tokens with which tabs log in, by origin, if the setting has added ACLs to a cluster. */
export const loginTokens = new Map<string, string>();

export interface UiAgentOptions {
  /** The name of the agent that serves the UI. */
  readonly name: string;
  /** Whether the server runs with `-dev`, if the setting allows that. */
  readonly isDev?: boolean;
  /** The flags of all agents. */
  readonly flags?: readonly string[];
  /** The management token, if the flags enable ACLs. */
  readonly token?: string;
  /** The names of further client agents. */
  readonly clients?: readonly string[];
}
