/**
 * Limits how often one result repeats records that are stored once. A list of a service's instances contains the node and
 * the node's checks for each instance, so its size is their product. Where it is too large, the instances of that node have a
 * summary of them, and all others are complete.
 */
import { sizeUpTo, stringifyFreeForm } from "../limits/index.ts";
import { ZERO_CHECK, type HealthCheck, type Node, type NodeService } from "./catalog.ts";

/** Each check repeats the names of its node and service, and each instance the name, address and locality of its node. */
const NAME_MAX_CHARS = 1024;
/** Other characters than those of printable ASCII need several times the time and memory in keys. */
const UNUSUAL_NAME_MAX_CHARS = 255;

function validateLengths(texts: Readonly<Record<string, string | undefined>>): string | undefined {
  for (const [name, text = ""] of Object.entries(texts)) {
    if (text.length <= UNUSUAL_NAME_MAX_CHARS) continue;
    const maxChars = /[^ -~]/.test(text) ? UNUSUAL_NAME_MAX_CHARS : NAME_MAX_CHARS;
    if (text.length > maxChars) return `${name} is longer than ${maxChars} characters`;
  }
  return undefined;
}

/** @returns an error text if a text is too long to be repeated, or undefined */
export const validateNodeLengths = (
  node: Pick<Node, "Node" | "Address" | "Datacenter" | "Locality">,
): string | undefined =>
  validateLengths({
    "Node name": node.Node,
    "Node address": node.Address,
    "Node datacenter": node.Datacenter,
    "Node region": node.Locality?.Region,
    "Node zone": node.Locality?.Zone,
  });

/** @returns an error text if a text is too long to be repeated, or undefined */
export const validateServiceLengths = (
  service: Pick<NodeService, "ID" | "Service"> & {
    readonly Proxy?: Pick<NodeService["Proxy"], "DestinationServiceName"> | null;
  },
): string | undefined =>
  validateLengths({
    "Service ID": service.ID,
    "Service name": service.Service,
    "Proxy.DestinationServiceName": service.Proxy?.DestinationServiceName,
  });

/** Smaller records can be repeated without a limit: the result is still proportional to what is stored. */
const SMALL_BYTES = 4096;
/** Limits for the repetitions of one record and of all, without the first `SMALL_BYTES` of each. */
const RECORD_MAX_BYTES = 16 * 1024 * 1024;
const TOTAL_MAX_BYTES = 4 * RECORD_MAX_BYTES;
/** After so many bytes were measured, only records up to `ORDINARY_BYTES` can be repeated. */
const MEASURED_MAX_BYTES = 2 * RECORD_MAX_BYTES;
const ORDINARY_BYTES = 16 * 1024;

export class RepeatedRecords {
  /** The size of each record without `SMALL_BYTES`, unknown until it is repeated, and that of its repetitions. */
  readonly #sizes = new Map<object, { ownBytes: number | undefined; repeatedBytes: number }>();
  #totalBytes = 0;
  #measuredBytes = 0;

  /** Reports whether the result can contain the record once more, and counts it. */
  fits(record: object): boolean {
    const size = this.#sizes.get(record);
    if (size === undefined) {
      this.#sizes.set(record, { ownBytes: undefined, repeatedBytes: 0 });
      return true;
    }
    size.ownBytes ??= this.#measure(record);
    const { ownBytes, repeatedBytes } = size;
    if (repeatedBytes + ownBytes > RECORD_MAX_BYTES) return false;
    if (this.#totalBytes + ownBytes > TOTAL_MAX_BYTES) return false;
    size.repeatedBytes += ownBytes;
    this.#totalBytes += ownBytes;
    return true;
  }

  /** Returns the size of a record without `SMALL_BYTES`; Infinity if it is too large, or not ordinary after `MEASURED_MAX_BYTES`. */
  #measure(record: object): number {
    const maxBytes = this.#measuredBytes < MEASURED_MAX_BYTES ? RECORD_MAX_BYTES : ORDINARY_BYTES;
    const plainBytes = sizeUpTo(record, SMALL_BYTES + maxBytes);
    // Escapes can make the JSON six times as long.
    const sizeBytes =
      plainBytes > SMALL_BYTES + maxBytes ? plainBytes : stringifyFreeForm(record).length;
    const ownBytes = Math.max(0, sizeBytes - SMALL_BYTES);
    this.#measuredBytes += ownBytes;
    return ownBytes > maxBytes ? Infinity : ownBytes;
  }
}

export const withoutMetadata = (node: Node): Node => ({
  ...node,
  TaggedAddresses: null,
  Meta: null,
});

const WORST_FIRST = ["critical", "warning"];

/** Returns one check for all checks of a node, with their worst status. */
export function summarizeChecks(node: string, checks: readonly HealthCheck[]): HealthCheck {
  const statuses = new Set(checks.map(({ Status }) => Status));
  return {
    ...ZERO_CHECK,
    Node: node,
    CheckID: "_node_checks",
    Name: "Checks of the node",
    Status: WORST_FIRST.find((status) => statuses.has(status)) ?? "passing",
    Output: `The node has ${checks.length} checks, too many to list them for each instance: see /v1/health/node/${node}`,
  };
}
