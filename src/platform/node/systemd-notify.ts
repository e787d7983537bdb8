/**
 * Tells systemd that the service is ready (sd_notify(3)).
 *
 * By default, systemd accepts the message only from the main process of a unit, and Node cannot
 * create the Unix datagram socket for it. So a short script connects one, and passes it to this
 * process over Node's IPC channel. Node does not know this type of socket, but its descriptor stays
 * open until the channel closes.
 */
import { once } from "node:events";
import { readdirSync, readlinkSync, writeSync } from "node:fs";

const HELPER_LIMIT_MS = 20_000;

/**
 * A script that connects to its argument, sends the socket with its inode number to descriptor 3,
 * and waits. The script below does the same in another language.
 */
const PYTHON = `import array, os, socket as s, sys
peer = s.socket(s.AF_UNIX, s.SOCK_DGRAM | s.SOCK_NONBLOCK)
peer.connect("\\0" + sys.argv[1][1:] if sys.argv[1][0] == "@" else sys.argv[1])
channel = s.socket(s.AF_UNIX, s.SOCK_STREAM, 0, 3)
rights = (s.SOL_SOCKET, s.SCM_RIGHTS, array.array("i", [peer.fileno()]))
channel.sendmsg([b"%d\\n" % os.fstat(peer.fileno()).st_ino], [rights])
os.read(0, 1)`;

/**
 * The Perl script that connects the socket, and passes it to this process. Perl has no sendmsg. The
 * numbers and the layouts of iovec, cmsghdr and msghdr are those of Linux on x64 and arm64.
 */
const PERL = `use Socket;
socket(PEER, AF_UNIX, SOCK_DGRAM | 04000, 0) && connect(PEER, pack("S a*", AF_UNIX, $ARGV[0] =~ s/^@/\\0/r)) or die;
$line = (stat PEER)[1] . "\\n";
$iovec = pack("P Q", $line, length $line);
$rights = pack("Q i i i x4", 20, SOL_SOCKET, SCM_RIGHTS, fileno PEER);
$message = pack("x16 P Q P Q x8", $iovec, 1, $rights, length $rights);
syscall(${process.arch === "arm64" ? 211 : 46}, 3, $message, 0) > 0 or die;
<STDIN>`;

/**
 * The commands that can create the socket for the notification, in the order in which they are
 * tried. Debian, Ubuntu and SUSE always have Perl. Fedora and RHEL have Python, which RHEL 8 keeps
 * outside of PATH.
 */
const HELPERS = [
  ["perl", "-e", PERL, "--"],
  ["python3", "-ISc", PYTHON],
  ["/usr/libexec/platform-python", "-ISc", PYTHON],
] as const;

/**
 * Tells systemd that the agent is ready.
 *
 * @param address the value of NOTIFY_SOCKET
 * @returns whether this process has sent the message. Otherwise `systemd-notify` has, which needs
 *   `NotifyAccess=all`.
 * @throws {Error} if neither could send it
 */
export async function notifySystemd(address: string): Promise<boolean> {
  for (const [program, ...args] of HELPERS) {
    if (await sendThrough(program, [...args, address]).catch(() => false)) return true;
  }
  const { execFile } = process.getBuiltinModule("node:child_process");
  const { promisify } = process.getBuiltinModule("node:util");
  await promisify(execFile)("systemd-notify", ["--ready"], { timeout: HELPER_LIMIT_MS });
  return false;
}

async function sendThrough(program: string, args: readonly string[]): Promise<boolean> {
  const helper = process.getBuiltinModule("node:child_process").spawn(program, args, {
    env: { PATH: process.env["PATH"] },
    stdio: ["pipe", "ignore", "ignore", "ipc"],
  });
  // The option `timeout` would leave its timer running if the program does not exist.
  const limit = setTimeout(() => helper.kill("SIGKILL"), HELPER_LIMIT_MS);
  try {
    const closed = once(helper, "close").then(() => []);
    const [inode]: unknown[] = await Promise.race([once(helper, "message"), closed]);
    const descriptor = findDescriptor(`socket:[${String(inode)}]`);
    return descriptor !== undefined && writeSync(Number(descriptor), "READY=1") > 0;
  } finally {
    clearTimeout(limit);
    helper.stdin?.destroy();
  }
}

const findDescriptor = (target: string): string | undefined =>
  readdirSync("/proc/self/fd").find((name) => {
    try {
      return readlinkSync(`/proc/self/fd/${name}`) === target;
    } catch {
      // The descriptor has been closed since.
      return false;
    }
  });
