/** Returns `1 service` or `10,000 services`. */
export const countOf = (count: number, noun: string): string =>
  `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;

export const countInstances = (count: number): string =>
  count === 1 ? "1 instance" : `${count.toLocaleString("en")} instances`;
