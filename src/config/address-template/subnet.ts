/** An IP address with the length of its network prefix, and the arithmetic of go-sockaddr on it. */
import { ipText, parseCidr, parseIp, type IpBytes } from "../../encoding/go/index.ts";
import { templateError } from "./template-value.ts";

export interface Subnet {
  /** The address as a number. It keeps its host bits, so it is not only the network. */
  readonly address: bigint;
  readonly addressBits: 32 | 128;
  readonly prefixBits: number;
}

/**
 * Parses `10.0.0.0/8`, or an address alone.
 *
 * @throws {RollcallError} `config/invalid`
 */
export function parseSubnet(text: string): Subnet {
  const cidr = parseCidr(text);
  const bytes = cidr?.network ?? parseIp(text.replace(/^\[(.*)\]$/, "$1"));
  if (bytes === undefined) {
    throw templateError(`${JSON.stringify(text)} is not an IP address or a network`);
  }
  const address = bytes.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n);
  const addressBits = bytes.length === 4 ? 32 : 128;
  return { address, addressBits, prefixBits: cidr?.prefixBits ?? addressBits };
}

export const countAddresses = ({ addressBits, prefixBits }: Subnet): bigint =>
  1n << BigInt(addressBits - prefixBits);
export const firstAddress = (subnet: Subnet): bigint => subnet.address & -countAddresses(subnet);
export const lastAddress = (subnet: Subnet): bigint =>
  subnet.address | (countAddresses(subnet) - 1n);

/** Returns whether the whole network of `inner`, not only its address, is in `outer`. */
export const containsSubnet = (outer: Subnet, inner: Subnet): boolean =>
  outer.addressBits === inner.addressBits &&
  firstAddress(outer) <= firstAddress(inner) &&
  lastAddress(outer) >= lastAddress(inner);

export function toBytes({ addressBits }: Subnet, address: bigint): IpBytes {
  return Uint8Array.from({ length: addressBits / 8 }, (_, i) =>
    Number(BigInt.asUintN(8, address >> BigInt(addressBits - 8 * (i + 1)))),
  );
}

/** Formats an address of the subnet's family. */
export const formatAddress = (subnet: Subnet, address = subnet.address): string =>
  ipText(toBytes(subnet, address));

/** Omits the prefix of a single address. */
export const formatSubnet = (subnet: Subnet): string =>
  formatAddress(subnet) + (countAddresses(subnet) === 1n ? "" : `/${subnet.prefixBits}`);

/** The operations of the function `math`. */
export const OPERATIONS: Readonly<Record<string, (subnet: Subnet, operand: string) => Subnet>> = {
  address: (subnet, operand) => ({
    ...subnet,
    address: BigInt.asUintN(subnet.addressBits, subnet.address + parseOffset(subnet, operand)),
  }),
  // The result stays in the network: -1 is its last address.
  network: (subnet, operand) => ({
    ...subnet,
    address: firstAddress(subnet) | (parseOffset(subnet, operand) & (countAddresses(subnet) - 1n)),
  }),
  mask: (subnet, operand) => {
    const prefixBits = parsePrefixBits(subnet, operand);
    return {
      ...subnet,
      address: firstAddress({ ...subnet, prefixBits }),
      prefixBits: Math.min(prefixBits, subnet.prefixBits),
    };
  },
};

function parseOffset({ addressBits }: Subnet, text: string): bigint {
  if (!/^[+-]\d+$/.test(text)) {
    throw templateError(`${JSON.stringify(text)} is not a signed number, such as "+1"`);
  }
  const offset = BigInt(text);
  if (BigInt.asIntN(addressBits === 32 ? 33 : 64, offset) !== offset) {
    throw templateError(`${text} is out of range`);
  }
  return offset;
}

/**
 * Parses the length of a network prefix.
 *
 * @throws {RollcallError} `config/invalid`, also if the prefix is too long for the family of this
 *   subnet
 */
export function parsePrefixBits(subnet: Subnet, text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= subnet.addressBits) return Number(text);
  throw templateError(`${JSON.stringify(text)} is not a prefix length for ${formatSubnet(subnet)}`);
}
