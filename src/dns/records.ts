/**
 * Record types and their encoding. To add a type, add a row to `RECORD_TYPES`.
 *
 * Compression pointers (RFC 1035 §4.1.4) refer only to the question's name, which has a fixed
 * offset. An encoded record can therefore be copied to any position in any reply to that question.
 */
import { findSharedSuffix, type Name } from "./names.ts";

/** The offset of the question in a message, directly after the header. */
export const QUESTION_OFFSET = 12;
export const CLASS_IN = 1;

/**
 * The code and the encoder of each type of record: RFC 1035 §3.3, RFC 3596 (AAAA), and RFC 2782
 * (SRV, whose target is not compressed).
 */
export const RECORD_TYPES = {
  A: { code: 1, write: (to: DataWriter, address: Uint8Array) => to.bytes(address) },
  NS: { code: 2, write: (to: DataWriter, host: Name) => to.name(host) },
  CNAME: { code: 5, write: (to: DataWriter, canonical: Name) => to.name(canonical) },
  SOA: {
    code: 6,
    write: (to: DataWriter, soa: StartOfAuthority) => {
      to.name(soa.primary);
      to.name(soa.mailbox);
      to.u32(soa.serial);
      to.u32(soa.refreshS);
      to.u32(soa.retryS);
      to.u32(soa.expireS);
      to.u32(soa.minTtlS);
    },
  },
  PTR: { code: 12, write: (to: DataWriter, host: Name) => to.name(host) },
  TXT: {
    code: 16,
    write: (to: DataWriter, text: string) => {
      const bytes = new TextEncoder().encode(text);
      for (let at = 0; at === 0 || at < bytes.length; at += TXT_STRING_MAX_BYTES) {
        const part = bytes.subarray(at, at + TXT_STRING_MAX_BYTES);
        to.u8(part.length);
        to.bytes(part);
      }
    },
  },
  AAAA: { code: 28, write: (to: DataWriter, address: Uint8Array) => to.bytes(address) },
  SRV: {
    code: 33,
    write: (to: DataWriter, service: ServiceLocation) => {
      to.u16(service.priority);
      to.u16(service.weight);
      to.u16(service.port);
      to.bytes(service.target);
    },
  },
} as const;

/** The record types that occur only in queries or, like OPT, have their own encoding. */
export const QUERY_TYPES = { OPT: 41, AXFR: 252, ANY: 255 } as const;

export type RecordTypeName = keyof typeof RECORD_TYPES;
export type RecordData<T extends RecordTypeName> = Parameters<(typeof RECORD_TYPES)[T]["write"]>[1];
export type RecordOf<T extends RecordTypeName> = Readonly<{
  name: Name;
  type: T;
  ttlS: number;
  data: RecordData<T>;
}>;
export type ResourceRecord = { [T in RecordTypeName]: RecordOf<T> }[RecordTypeName];

export interface StartOfAuthority {
  readonly primary: Name;
  readonly mailbox: Name;
  readonly serial: number;
  readonly refreshS: number;
  readonly retryS: number;
  readonly expireS: number;
  readonly minTtlS: number;
}
export interface ServiceLocation {
  readonly priority: number;
  readonly weight: number;
  readonly port: number;
  readonly target: Name;
}

const TXT_STRING_MAX_BYTES = 255;
const TTL_MAX_S = 0x7fffffff; // RFC 2181 §8

export interface EncodedRecord {
  readonly bytes: Uint8Array;
  /** The size of the record without name compression. */
  readonly plainSizeBytes: number;
}

/**
 * Encodes one resource record.
 *
 * @param compressTo the question's name, or undefined to disable compression
 */
export function encodeRecord(record: ResourceRecord, compressTo: Name | undefined): EncodedRecord {
  const to = new DataWriter(compressTo);
  to.name(record.name);
  writeBody(to, record);
  return to.finish();
}

export function compressName(name: Name, compressTo: Name | undefined): Uint8Array {
  const to = new DataWriter(compressTo);
  to.name(name);
  return to.finish().bytes;
}

/** Encodes a record with two zero bytes instead of its name, to be replaced by a pointer. */
export function encodeWithoutOwner(
  record: ResourceRecord,
  compressTo: Name | undefined,
): EncodedRecord {
  const to = new DataWriter(compressTo);
  to.u16(0);
  writeBody(to, record);
  const { bytes, plainSizeBytes } = to.finish();
  return { bytes, plainSizeBytes: plainSizeBytes - 2 + record.name.length };
}

function writeBody(to: DataWriter, record: ResourceRecord): void {
  const { code, write } = RECORD_TYPES[record.type];
  to.u16(code);
  to.u16(CLASS_IN);
  to.u32(Math.min(Math.max(Math.trunc(record.ttlS), 0), TTL_MAX_S));
  const lengthAt = to.reserveU16();
  (write as (to: DataWriter, data: ResourceRecord["data"]) => void)(to, record.data);
  to.fillU16(lengthAt);
}

class DataWriter {
  readonly #compressTo: Name | undefined;
  readonly #bytes: number[] = [];
  #savedBytes = 0;

  constructor(compressTo: Name | undefined) {
    this.#compressTo = compressTo;
  }

  u8(value: number): void {
    this.#bytes.push(value & 0xff);
  }
  u16(value: number): void {
    this.#bytes.push((value >>> 8) & 0xff, value & 0xff);
  }
  u32(value: number): void {
    this.u16(value >>> 16);
    this.u16(value);
  }
  bytes(value: Uint8Array, length = value.length): void {
    for (let at = 0; at < length; at++) this.#bytes.push(value[at] ?? 0);
  }
  name(name: Name): void {
    const shared =
      this.#compressTo === undefined ? undefined : findSharedSuffix(name, this.#compressTo);
    if (shared === undefined) {
      this.bytes(name);
      return;
    }
    this.bytes(name, shared.prefixBytes);
    this.u16(0xc000 | (QUESTION_OFFSET + shared.at));
    this.#savedBytes += name.length - shared.prefixBytes - 2;
  }
  /** Reserves space for the length of the following data, to be set by `fillU16`. */
  reserveU16(): number {
    this.u16(0);
    return this.#bytes.length;
  }
  fillU16(at: number): void {
    const length = this.#bytes.length - at;
    this.#bytes[at - 2] = length >>> 8;
    this.#bytes[at - 1] = length & 0xff;
  }
  finish(): EncodedRecord {
    const bytes = new Uint8Array(this.#bytes);
    return { bytes, plainSizeBytes: bytes.length + this.#savedBytes };
  }
}
