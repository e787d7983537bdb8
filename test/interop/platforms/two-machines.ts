/** Makes a box stand for a machine with Rollcall's package, and gives it a neighbor. */
import { buildExecutable } from "../packaging/release-files.ts";
import type { Box } from "./box.ts";

/** The other machine is the box's gateway, so it also gets the packets for other networks. */
export const OTHER_ADDRESS = "10.77.0.254";

/** Runs the command that follows it on the other machine, which shares the box's files. */
export const ON_OTHER = "ip netns exec other";

/** The box has no systemd. This runs the agent with the user and the capability of its unit. */
const SYSTEMCTL = `#!/bin/bash
  [ "$1" = restart ] || exit 0
  [ ! -e /run/agent.pid ] || { kill "$(</run/agent.pid)"; flock /run/agent.log true; }
  exec >>/run/agent.log 2>&1 </dev/null
  flock 1
  cd /
  env -i PATH=/usr/bin setpriv --reuid rollcall --regid rollcall --init-groups --inh-caps +net_bind_service \\
    --ambient-caps +net_bind_service rollcall agent -config-dir=/etc/rollcall.d &
  echo $! >/run/agent.pid`;

/**
 * Installs the executable, its user, and stand-ins for `systemctl restart` and `journalctl`, and
 * creates the other machine. A test needs the tag `ip`.
 */
export async function prepareTwoMachines(box: Box): Promise<void> {
  await box.output(
    `cat | install /dev/stdin /usr/bin/systemctl
    install /dev/stdin /usr/bin/journalctl <<<'cat /run/agent.log'
    install ${await buildExecutable()} /usr/bin/rollcall
    id rollcall || useradd --system --user-group rollcall
    install -d -o rollcall /var/lib/rollcall

    ip netns add other
    ip link set eth0-end netns other
    ip -n other address add ${OTHER_ADDRESS}/24 dev eth0-end
    for link in lo eth0-end; do ip -n other link set $link up; done`,
    SYSTEMCTL,
  );
}
