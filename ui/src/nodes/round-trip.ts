/** Round-trip times between nodes, estimated from their network coordinates. */
import type { Coordinate, DatacenterMap, NodeCoordinate } from "@rollcall/client";

/**
 * Estimates the round-trip time between two coordinates, as Serf does: their distance in space,
 * plus both access links, plus the adjustments unless the sum would be negative.
 */
export function roundTripMs(a: Coordinate, b: Coordinate): number {
  const squares = (a.Vec ?? []).map((value, i) => (value - (b.Vec?.[i] ?? 0)) ** 2);
  const raw = Math.sqrt(squares.reduce((sum, square) => sum + square, 0)) + a.Height + b.Height;
  const adjusted = raw + a.Adjustment + b.Adjustment;
  return (adjusted > 0 ? adjusted : raw) * 1000;
}

/** Returns `0.4 ms` or `38 ms`. */
export const roundTripText = (ms: number): string =>
  `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`;

export interface Distance {
  readonly node: string;
  readonly ms: number;
}

/** Returns the distances to all other nodes, nearest first. */
export function distancesFrom(node: string, all: readonly NodeCoordinate[]): readonly Distance[] {
  const own = all.find((one) => one.Node === node)?.Coord;
  if (!own) return [];
  return all
    .flatMap(({ Node, Coord }) =>
      Node === node || Coord === null ? [] : [{ node: Node, ms: roundTripMs(own, Coord) }],
    )
    .toSorted((a, b) => a.ms - b.ms);
}

export const coordinatesOf = (all: readonly DatacenterMap[], dc: string) =>
  all.find(({ Datacenter }) => Datacenter === dc)?.Coordinates ?? [];

/** Returns the median over all pairs of servers of two datacenters. */
export function medianMs(
  all: readonly DatacenterMap[],
  from: string,
  to: string,
): number | undefined {
  if (from === to) return undefined;
  // A server that has measured nothing yet is at the origin, which would look like no distance.
  const measured = (dc: string) =>
    coordinatesOf(all, dc).flatMap(({ Coord }) => (Coord?.Vec?.some(Boolean) ? [Coord] : []));
  const times = measured(from).flatMap((a) => measured(to).map((b) => roundTripMs(a, b)));
  return times.toSorted((a, b) => a - b)[Math.floor(times.length / 2)];
}
