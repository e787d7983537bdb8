/**
 * Errors of the operating system with Go's texts. They appear in check outputs and logs, where
 * tools match on Consul's text. Both platforms use them.
 */
import { ERRORS, messageOf, RollcallError } from "../errors/index.ts";
import { isSearchedInPath } from "./os-conventions.ts";
import type { IpAddress, SocketPath } from "./platform.ts";

/** Linux's texts by the `code` of Node's errors. */
const ERRNO_TEXTS: Readonly<Record<string, string>> = {
  E2BIG: "argument list too long",
  EACCES: "permission denied",
  EADDRINUSE: "address already in use",
  EADDRNOTAVAIL: "cannot assign requested address",
  EAFNOSUPPORT: "address family not supported by protocol",
  EAGAIN: "resource temporarily unavailable",
  EBADF: "bad file descriptor",
  EBUSY: "device or resource busy",
  ECONNABORTED: "software caused connection abort",
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection reset by peer",
  EDQUOT: "disk quota exceeded",
  EEXIST: "file exists",
  EFBIG: "file too large",
  EHOSTUNREACH: "no route to host",
  /** Our own code for a hung disk, which Linux does not have. See disk-deadlines.ts. */
  EHUNG: "the disk is not responding",
  EINVAL: "invalid argument",
  EIO: "input/output error",
  EISDIR: "is a directory",
  ELOOP: "too many levels of symbolic links",
  EMFILE: "too many open files",
  EMSGSIZE: "message too long",
  ENAMETOOLONG: "file name too long",
  ENETDOWN: "network is down",
  ENETUNREACH: "network is unreachable",
  ENFILE: "too many open files in system",
  ENOBUFS: "no buffer space available",
  ENOENT: "no such file or directory",
  ENOEXEC: "exec format error",
  ENOMEM: "cannot allocate memory",
  ENOSPC: "no space left on device",
  ENOTDIR: "not a directory",
  ENOTEMPTY: "directory not empty",
  ENOTSOCK: "socket operation on non-socket",
  EPERM: "operation not permitted",
  EPIPE: "broken pipe",
  EROFS: "read-only file system",
  ETIMEDOUT: "connection timed out",
  ETXTBSY: "text file busy",
  EXDEV: "invalid cross-device link",
};

const RESOLVER_TEXTS: Readonly<Record<string, string>> = {
  ENOTFOUND: "no such host",
  ENODATA: "no such host",
  EAI_AGAIN: "Temporary failure in name resolution",
  EAI_FAIL: "Non-recoverable failure in name resolution",
};

/** Returns the `code` of an error from Node, such as `ENOENT`. */
export function errnoOf(error: unknown): string | undefined {
  if (typeof error !== "object" || error === null || !("code" in error)) return undefined;
  return typeof error.code === "string" ? error.code : undefined;
}

export function errnoText(error: unknown): string {
  return ERRNO_TEXTS[errnoOf(error) ?? ""] ?? messageOf(error);
}

/** Returns an error like Node's, for simulated failures. */
export function errnoError(code: string): Error & { readonly code: string } {
  return Object.assign(new Error(ERRNO_TEXTS[code] ?? code), { code });
}

/** Formats an address as `host:port`, with brackets around an IPv6 address. */
export function hostPort({ host, port }: IpAddress): string {
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

function netAddress(kind: "tcp" | "udp", address: IpAddress | SocketPath): string {
  return "path" in address ? `unix ${address.path}` : `${kind} ${hostPort(address)}`;
}

/**
 * Creates the error for a failed bind, with Go's text:
 * `listen tcp 127.0.0.1:8500: bind: address already in use`.
 */
export function bindError(
  kind: "tcp" | "udp",
  local: IpAddress | SocketPath,
  cause: unknown,
): RollcallError {
  const detail = `listen ${netAddress(kind, local)}: bind: ${errnoText(cause)}`;
  return new RollcallError("net/bind", detail, { cause });
}

/**
 * Creates the error for a failed connection attempt, with Go's text:
 * `dial tcp 127.0.0.1:1: connect: connection refused`.
 */
export function dialError(
  remote: IpAddress | SocketPath,
  cause: unknown,
  kind: "tcp" | "udp" = "tcp",
): RollcallError {
  const detail = `dial ${netAddress(kind, remote)}: connect: ${errnoText(cause)}`;
  return new RollcallError("net/dial", detail, { cause });
}

/**
 * Creates the error for a refused datagram, with Go's text:
 * `read udp 127.0.0.1:1: read: connection refused`.
 */
export function refusedDatagramError(remote: IpAddress, cause: unknown): RollcallError {
  const detail = `read ${netAddress("udp", remote)}: read: ${errnoText(cause)}`;
  return new RollcallError("net/dial", detail, { cause });
}

/**
 * Creates the error for a failed DNS lookup, with Go's text:
 * `lookup nosuch.invalid on 10.0.0.2:53: no such host`. It has the prefix `dial tcp: ` if `dialing`
 * is given.
 *
 * @param cause has the property `server` if a name server was asked
 */
export function lookupError(host: string, cause: unknown, dialing?: "tcp" | "udp"): RollcallError {
  const text = RESOLVER_TEXTS[errnoOf(cause) ?? ""] ?? messageOf(cause);
  const operation = dialing === undefined ? "" : `dial ${dialing}: `;
  const { server } = cause as { readonly server?: string };
  const on = server === undefined ? "" : ` on ${hostPort({ host: server, port: 53 })}`;
  return new RollcallError("net/dial", `${operation}lookup ${host}${on}: ${text}`, { cause });
}

/** Returns a disk error with Go's text, such as `open /data/node-id: permission denied`. */
export function diskError(operation: string, path: string, cause: unknown): RollcallError {
  return new RollcallError("disk/failed", `${operation} ${path}: ${errnoText(cause)}`, { cause });
}

/**
 * The maximum length of an error text for a client. What the client has sent can be part of that
 * text.
 */
const CLIENT_MESSAGE_MAX = 65_536;

/**
 * Returns the text of an error for clients. A disk failure has no file path, which only operators
 * need.
 */
export function clientMessageOf(error: unknown): string {
  const text = fullClientMessageOf(error);
  return text.length > CLIENT_MESSAGE_MAX ? `${text.slice(0, CLIENT_MESSAGE_MAX)}…` : text;
}

function fullClientMessageOf(error: unknown): string {
  const isDiskFailure = error instanceof RollcallError && error.code === "disk/failed";
  if (!isDiskFailure || error.cause === undefined) return messageOf(error);
  return `${ERRORS[error.code].text}: ${ERRNO_TEXTS[errnoOf(error.cause) ?? ""] ?? "see the agent's log"}`;
}

/**
 * Returns Go's text for a process that could not be started. A program without a directory is
 * searched in PATH.
 */
export function startErrorText(program: string, cause: unknown): string {
  const code = errnoOf(cause);
  if (program === "" || (isSearchedInPath(program) && (code === "ENOENT" || code === "EACCES"))) {
    return `exec: ${JSON.stringify(program)}: executable file not found in $PATH`;
  }
  const text = code === "ERR_INVALID_ARG_VALUE" ? "invalid argument" : errnoText(cause);
  return `fork/exec ${program}: ${text}`;
}
