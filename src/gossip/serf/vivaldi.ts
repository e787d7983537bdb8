/**
 * Vivaldi network coordinates: points whose distances estimate round-trip times. A coordinate has
 * eight Euclidean dimensions, a height for the access link, and an adjustment for what such a space
 * cannot represent, all in seconds.
 *
 * Sources: Dabek et al., "Vivaldi: A Decentralized Network Coordinate System", SIGCOMM 2004 (space,
 * height, force); Lee et al., "On Suitability of Euclidean Embedding for Host-Based Network
 * Coordinate Systems", IEEE/ACM ToN 2010 (adjustment); Ledlie, Gardner, Seltzer, "Network
 * Coordinates in the Wild", NSDI 2007 (gravity). The constants and the order of the steps are
 * Serf's (serf: coordinate/client.go).
 */
import { refused } from "../../errors/index.ts";
import type { Random } from "../../platform/index.ts";
import type { WireCoordinate } from "./wire/index.ts";

const DIMENSIONS = 8;
const HEIGHT_MIN = 1e-5;
const ERROR_MAX = 1.5;
/** The value below which distances and round-trip times are treated as zero. */
const ZERO = 1e-6;

const NANOSECONDS = 1e9;

export function newCoordinate(): WireCoordinate {
  return {
    Vec: Array.from({ length: DIMENSIONS }, () => 0),
    Error: ERROR_MAX,
    Adjustment: 0,
    Height: HEIGHT_MIN,
  };
}

export function isFiniteCoordinate({ Vec, Error, Adjustment, Height }: WireCoordinate): boolean {
  return [...Vec, Error, Adjustment, Height].every((component) => Number.isFinite(component));
}

/** Returns the distance without the adjustments. */
function rawDistanceS(one: WireCoordinate, other: WireCoordinate): number {
  return magnitude(difference(one.Vec, other.Vec)) + one.Height + other.Height;
}

/** Returns the estimated round-trip time in whole nanoseconds. */
export function distanceNs(one: WireCoordinate, other: WireCoordinate): number {
  const raw = rawDistanceS(one, other);
  const adjusted = raw + one.Adjustment + other.Adjustment;
  return Math.trunc((adjusted > 0 ? adjusted : raw) * NANOSECONDS);
}

export function distanceS(one: WireCoordinate, other: WireCoordinate): number {
  return distanceNs(one, other) / NANOSECONDS;
}

/**
 * Moves `point` away from `source`, or towards it if the force is negative.
 *
 * @param direction used if both points are equal; each component in [-0.5, 0.5)
 */
export function applyForce(
  point: WireCoordinate,
  source: WireCoordinate,
  forceS: number,
  direction: () => readonly number[],
): WireCoordinate {
  const apart = difference(point.Vec, source.Vec);
  const apartS = magnitude(apart);
  const isApart = apartS > ZERO;
  const unit = isApart ? apart.map((component) => component / apartS) : unitOf(direction());
  const Vec = point.Vec.map((component, axis) => component + (unit[axis] ?? 0) * forceS);
  if (!isApart) return { ...point, Vec };
  const raised = ((point.Height + source.Height) * forceS) / apartS + point.Height;
  return { ...point, Vec, Height: Math.max(HEIGHT_MIN, raised) };
}

/**
 * Scales a vector to the length 1. For a vector of length zero, it returns the direction of the
 * first axis.
 */
function unitOf(direction: readonly number[]): readonly number[] {
  const length = magnitude(direction);
  if (length > ZERO) return direction.map((component) => component / length);
  return direction.map((_, axis) => (axis === 0 ? 1 : 0));
}

function difference(one: readonly number[], other: readonly number[]): readonly number[] {
  return one.map((component, axis) => component - (other[axis] ?? 0));
}

function magnitude(vector: readonly number[]): number {
  let sum = 0;
  for (const component of vector) sum += component * component;
  return Math.sqrt(sum);
}

/** Maximum influence of one round trip on the error and the position. */
const ERROR_SHARE = 0.25;
const MOVE_SHARE = 0.25;
const ADJUSTMENT_SAMPLES = 20;
const LATENCY_SAMPLES = 3;
/**
 * The distance from the origin, in seconds, at which gravity pulls a coordinate back by one second.
 * Gravity keeps coordinates from drifting.
 */
const GRAVITY_RHO_S = 150;
const RTT_MAX_S = 10;
const ORIGIN = newCoordinate();

export class Vivaldi {
  readonly #random: Random;
  #coordinate: WireCoordinate;
  #adjustments: number[] = [];
  #nextAdjustment = 0;
  /** The last round-trip times to each member, oldest first. */
  readonly #latencies = new Map<string, readonly number[]>();
  #resets = 0;

  constructor(random: Random, start: WireCoordinate = newCoordinate()) {
    this.#random = random;
    this.#coordinate = start;
  }

  get coordinate(): WireCoordinate {
    return this.#coordinate;
  }

  /** Number of resets after the coordinate had become invalid. */
  get resets(): number {
    return this.#resets;
  }

  /**
   * Updates the coordinate with a measured round trip to a member.
   *
   * @param rttS seconds
   * @throws {RollcallError} `request/refused` for an invalid coordinate or time; nothing changes
   *   then
   */
  observe(peer: string, other: WireCoordinate, rttS: number): WireCoordinate {
    if (other.Vec.length !== DIMENSIONS) throw refused("dimensions aren't compatible");
    if (!isFiniteCoordinate(other)) throw refused("coordinate is not finite");
    if (!(rttS >= 0 && rttS <= RTT_MAX_S)) {
      const range = `a positive value less than ${RTT_MAX_S}s`;
      throw refused(`round trip time not in valid range, duration ${rttS}s is not ${range}`);
    }
    const medianS = this.#medianS(peer, rttS);
    this.#updateVivaldi(other, medianS);
    this.#updateAdjustment(other, medianS);
    this.#updateGravity();
    if (!isFiniteCoordinate(this.#coordinate)) {
      this.#resets += 1;
      this.#coordinate = newCoordinate();
    }
    return this.#coordinate;
  }

  remove(peer: string): void {
    this.#latencies.delete(peer);
  }

  /** Returns the median of the last round trips, to ignore a single slow one. */
  #medianS(peer: string, rttS: number): number {
    const samples = [...(this.#latencies.get(peer) ?? []), rttS].slice(-LATENCY_SAMPLES);
    this.#latencies.set(peer, samples);
    const sorted = samples.toSorted((a, b) => a - b);
    return sorted[Math.floor(sorted.length / 2)] ?? rttS;
  }

  /**
   * Moves our coordinate so that its distance from another one approaches the measured round-trip
   * time. The step is smaller the lower our own error is, and the higher that of the other member.
   */
  #updateVivaldi(other: WireCoordinate, medianS: number): void {
    const rttS = Math.max(medianS, ZERO);
    const distance = distanceS(this.#coordinate, other);
    const relativeError = Math.abs(distance - rttS) / rttS;
    const ourError = this.#coordinate.Error;
    const weight = ourError / Math.max(ourError + other.Error, ZERO);
    const share = ERROR_SHARE * weight;
    const Error = Math.min(ERROR_MAX, share * relativeError + ourError * (1 - share));
    const force = MOVE_SHARE * weight * (rttS - distance);
    this.#coordinate = this.#applyForceFrom(other, force, { ...this.#coordinate, Error });
  }

  /**
   * Sets the adjustment to half of the mean error of the last estimates. The other half is the
   * other member's.
   */
  #updateAdjustment(other: WireCoordinate, medianS: number): void {
    this.#adjustments[this.#nextAdjustment] = medianS - rawDistanceS(this.#coordinate, other);
    this.#nextAdjustment = (this.#nextAdjustment + 1) % ADJUSTMENT_SAMPLES;
    let sum = 0;
    for (const sample of this.#adjustments) sum += sample;
    this.#coordinate = { ...this.#coordinate, Adjustment: sum / (2 * ADJUSTMENT_SAMPLES) };
  }

  /** Pulls the coordinate slightly towards the origin, so that the pool does not drift. */
  #updateGravity(): void {
    const distance = distanceS(ORIGIN, this.#coordinate);
    const force = -((distance / GRAVITY_RHO_S) ** 2);
    this.#coordinate = this.#applyForceFrom(ORIGIN, force, this.#coordinate);
  }

  #applyForceFrom(source: WireCoordinate, force: number, point: WireCoordinate): WireCoordinate {
    const direction = (): readonly number[] =>
      Array.from({ length: DIMENSIONS }, () => this.#random.float() - 0.5);
    return applyForce(point, source, force, direction);
  }
}
