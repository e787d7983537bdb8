/**
 * Network coordinates. The distance between two nodes is their estimated round-trip time (Consul
 * docs: "Network Coordinates"; Vivaldi, Dabek et al., SIGCOMM 2004).
 */
import { NODE_MEANINGS } from "./catalog-meanings.ts";
import { COMMON_MEANINGS } from "../schema/common-meanings.ts";
import { described, float, list, pointer, struct, text, type Static } from "../schema/schema.ts";

export const NetworkCoordinate = struct("Coordinate", {
  Vec: list(float(), {
    description:
      "The node's position in 8-dimensional space, in seconds. The distance between two positions estimates the round-trip time between the nodes.",
  }),
  Error: float({
    description:
      "How uncertain the position is. The value falls toward 0 as measurements confirm the position.",
  }),
  Adjustment: float({
    description:
      "A correction from recent measurements, in seconds, that is added to each distance from this node.",
  }),
  Height: float({
    description:
      "The latency of the node's own network link, in seconds, which is added to each distance from this node.",
  }),
});
export type NetworkCoordinate = Static<typeof NetworkCoordinate>;

export const NodeCoordinate = struct("NodeCoordinate", {
  Node: text({ description: NODE_MEANINGS.Node }),
  Segment: text({ description: COMMON_MEANINGS.Segment }),
  Coord: described(
    "The node's network coordinate, used to estimate round-trip times to other nodes.",
    pointer(NetworkCoordinate),
  ),
});
export type NodeCoordinate = Static<typeof NodeCoordinate>;

/** Body of log command 6: the coordinate updates of many agents. */
export const CoordinateBatch = list(NodeCoordinate);
export type CoordinateBatch = Static<typeof CoordinateBatch>;

export const COORDINATE_DIMENSIONS = 8;

/**
 * Checks a network coordinate that a node has reported.
 *
 * @returns Consul's error text, or undefined if the coordinate is valid
 */
export function validateCoordinate(coordinate: NetworkCoordinate | null): string | undefined {
  const { Vec, Error, Adjustment, Height } = coordinate ?? {
    Vec: null,
    Error: 0,
    Adjustment: 0,
    Height: 0,
  };
  if (Vec?.length !== COORDINATE_DIMENSIONS) return "incompatible coordinate";
  const isValid = [...Vec, Error, Adjustment, Height].every(Number.isFinite);
  return isValid ? undefined : "invalid coordinate";
}

const NANOSECONDS_PER_SECOND = 1e9;

/**
 * Returns the estimated round-trip time in nanoseconds, or Infinity if a coordinate is missing or
 * incompatible.
 */
export function distanceNs(
  a: NetworkCoordinate | null | undefined,
  b: NetworkCoordinate | null | undefined,
): number {
  const from = a?.Vec ?? null;
  const to = b?.Vec ?? null;
  if (!a || !b || from === null || to === null || from.length !== to.length) return Infinity;
  const squares = from.map((x, i) => (x - (to[i] ?? 0)) ** 2);
  const raw = Math.sqrt(squares.reduce((sum, square) => sum + square, 0)) + a.Height + b.Height;
  const adjusted = raw + a.Adjustment + b.Adjustment;
  return Math.trunc((adjusted > 0 ? adjusted : raw) * NANOSECONDS_PER_SECOND);
}
