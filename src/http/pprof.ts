/**
 * Converts V8's profiles into the format of pprof (google/pprof:proto/profile.proto), which `go
 * tool pprof` reads. Loaded with the first profile.
 */
import type { HeapProfiler, Profiler, Runtime } from "node:inspector";
import * as pprof from "pprof-format";

/** A call stack of a profile, with the innermost function first. */
type Stack = readonly Runtime.CallFrame[];
type Sample = readonly [stack: Stack, ...values: number[]];
type Unit = readonly [type: string, unit: string];

const NANOSECONDS_PER_US = 1000;
const CPU: Unit = ["cpu", "nanoseconds"];

/** Converts a CPU profile of V8 to pprof. It omits the time in which the process was idle. */
export function encodeCpuProfile({ nodes, startTime, endTime }: Profiler.Profile): Uint8Array {
  const parents = new Map(
    nodes.flatMap((node) => (node.children ?? []).map((child) => [child, node] as const)),
  );
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const sampleCount = nodes.reduce((sum, { hitCount = 0 }) => sum + hitCount, 0);
  const durationNs = (endTime - startTime) * NANOSECONDS_PER_US;
  const periodNs = Math.round(durationNs / Math.max(1, sampleCount));
  const samples: Sample[] = [];
  for (const { id, callFrame, hitCount = 0 } of nodes) {
    if (hitCount === 0 || callFrame.functionName === "(idle)") continue;
    const stack: Runtime.CallFrame[] = [];
    // The root of the profile, which has no parent, is not a function, and is left out.
    for (let at = byId.get(id); at !== undefined && parents.has(at.id); at = parents.get(at.id)) {
      stack.push(at.callFrame);
    }
    samples.push([stack, hitCount, hitCount * periodNs]);
  }
  return encode({
    units: [["samples", "count"], CPU],
    samples,
    period: [CPU, periodNs],
    durationNs,
  });
}

export function encodeHeapProfile({ head }: HeapProfiler.SamplingHeapProfile): Uint8Array {
  const samples: Sample[] = [];
  const visit = (node: HeapProfiler.SamplingHeapProfileNode, callers: Stack): void => {
    const stack = node === head ? [] : [node.callFrame, ...callers];
    if (node.selfSize > 0) samples.push([stack, node.selfSize]);
    for (const child of node.children) visit(child, stack);
  };
  visit(head, []);
  return encode({ units: [["inuse_space", "bytes"]], samples });
}

/** Encodes how many resources of each type are open, in place of Go's goroutines. */
export function encodeResources(types: readonly string[]): Uint8Array {
  const counts = new Map<string, number>();
  for (const type of types) counts.set(type, (counts.get(type) ?? 0) + 1);
  const frame = { scriptId: "", url: "", lineNumber: -1, columnNumber: -1 };
  const samples = [...counts].map(([functionName, count]): Sample => [
    [{ ...frame, functionName }],
    count,
  ]);
  return encode({ units: [["goroutine", "count"]], samples });
}

interface Profile {
  /** The type and the unit of each value in a sample. */
  readonly units: readonly Unit[];
  readonly samples: readonly Sample[];
  readonly period?: readonly [Unit, number];
  readonly durationNs?: number;
}

function encode({ units, samples, period, durationNs = 0 }: Profile): Uint8Array {
  const stringTable = new pprof.StringTable();
  const text = (value: string): number => stringTable.dedup(value);
  const valueType = ([type, unit]: Unit) => ({ type: text(type), unit: text(unit) });
  /** IDs of functions, which are also those of their locations: one for each function. */
  const ids = new Map<string, number>();
  const functions: pprof.FunctionInput[] = [];
  const locations: pprof.LocationInput[] = [];
  const idOf = ({ functionName, url, lineNumber, columnNumber }: Runtime.CallFrame): number => {
    const key = `${functionName} ${url}:${lineNumber}:${columnNumber}`;
    const known = ids.get(key);
    if (known !== undefined) return known;
    const id = ids.size + 1;
    const line = lineNumber + 1;
    const name = text(functionName || "(anonymous)");
    ids.set(key, id);
    functions.push({ id, name, systemName: name, filename: text(url), startLine: line });
    locations.push({ id, line: [{ functionId: id, line }] });
    return id;
  };
  const profile = new pprof.Profile({
    stringTable,
    sampleType: units.map(valueType),
    sample: samples.map(([stack, ...value]) => ({ locationId: stack.map(idOf), value })),
    function: functions,
    location: locations,
    durationNanos: durationNs,
    ...(period === undefined ? {} : { periodType: valueType(period[0]), period: period[1] }),
  });
  return profile.encode();
}
