export interface Refusal {
  readonly input: string;
  readonly harm: "access" | "data" | "records";
  /** What would happen without the refusal. */
  readonly reason: string;
  /** Matches the lines of interop/consul-1.16/api-comparison/ in which only Consul succeeds. Each such line needs a row. */
  readonly http?: RegExp;
  /** The keys of Consul that the table of keys refuses. Each needs a row, unless Consul refuses it too. */
  readonly keys?: readonly string[];
}
export declare const REFUSALS: Readonly<Record<string, readonly Refusal[]>>;
export declare const refusalsReference: () => string;
