/**
 * The epoch of a cluster tells which of two clusters has replaced the other. It is the time of the
 * cluster's creation or of its latest restore, in seconds since 1970, and has the suffix "r" for a
 * restore. So a later epoch is a greater string. Clusters from before Rollcall 4 have none: "".
 */

export const EPOCH_TAG = "epoch";

export const createEpoch = (wallMs: number, isRestored: boolean): string =>
  String(Math.floor(wallMs / 1000)).padStart(10, "0") + (isRestored ? "r" : "");

export const epochOf = ({ [EPOCH_TAG]: epoch = "" }: Readonly<Record<string, string>>): string =>
  /^\d{10}r?$/.test(epoch) ? epoch : "";

export const latestEpoch = (epochs: readonly string[]): string =>
  epochs.reduce((latest, epoch) => (epoch > latest ? epoch : latest), "");

/**
 * Returns whether a cluster replaces one with another epoch. Only a restored cluster does, because
 * a server that has lost its data creates a later cluster too.
 */
export const replacesEpoch = (epoch: string, other: string): boolean =>
  epoch.endsWith("r") && epoch.slice(0, -1) > other.replace("r", "");
