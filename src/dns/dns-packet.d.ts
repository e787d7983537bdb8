/** Types of the npm package dns-packet, as far as Rollcall uses it. The package has none. */
declare module "dns-packet" {
  export interface DecodedQuestion {
    readonly name: string;
    readonly type: string;
    readonly class: string;
  }
  interface RecordBase<T extends string, D> {
    readonly name: string;
    readonly type: T;
    readonly ttl: number;
    readonly class: string;
    readonly data: D;
  }
  export interface DecodedOpt {
    readonly name: string;
    readonly type: "OPT";
    readonly udpPayloadSize: number;
    readonly ednsVersion: number;
    readonly extendedRcode: number;
    readonly flags: number;
    readonly options: readonly { readonly code: number; readonly data: Buffer }[];
  }
  export type DecodedRecord =
    | RecordBase<"A" | "AAAA" | "NS" | "CNAME" | "PTR", string>
    | RecordBase<"TXT", readonly Buffer[]>
    | RecordBase<
        "SRV",
        Readonly<Record<"priority" | "weight" | "port", number> & { target: string }>
      >
    | RecordBase<
        "SOA",
        Readonly<
          Record<"mname" | "rname", string> &
            Record<"serial" | "refresh" | "retry" | "expire" | "minimum", number>
        >
      >
    | DecodedOpt;
  export interface DecodedMessage {
    readonly id: number;
    readonly type: "query" | "response";
    readonly opcode: string;
    readonly rcode: string;
    readonly flag_aa: boolean;
    readonly flag_tc: boolean;
    readonly flag_rd: boolean;
    readonly flag_ra: boolean;
    readonly flag_z: boolean;
    readonly flag_ad: boolean;
    readonly flag_cd: boolean;
    readonly questions: readonly DecodedQuestion[];
    readonly answers: readonly DecodedRecord[];
    readonly authorities: readonly DecodedRecord[];
    readonly additionals: readonly DecodedRecord[];
  }
  export interface MessageToEncode {
    readonly type: "query" | "response";
    readonly id: number;
    readonly flags: number;
    readonly questions: readonly DecodedQuestion[];
    readonly answers?: readonly unknown[];
    readonly additionals: readonly unknown[];
  }
  /** @throws {Error} if any record of the message is malformed */
  export function decode(bytes: Uint8Array): DecodedMessage;
  export namespace decode {
    /** The length that the last decoded message claims, which can exceed the bytes that it has. */
    const bytes: number;
  }
  export const RECURSION_DESIRED: number;
  export function encode(message: MessageToEncode): Buffer;
}
