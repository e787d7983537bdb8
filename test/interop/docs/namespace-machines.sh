#!/bin/bash
# Stands in for ssh, scp, systemctl and journalctl; the name of a link to this file selects one.
#
# A machine has its own network, host name, /etc and /var/lib, so the paths and addresses of the guides need no change. It is created
# at the first login, with the user of Rollcall's packages. Its network is connected to the bridge `switch` of the calling shell.
set -euo pipefail

AGENT_ID=64123

create_machine() {
  local address=$1 machine=$2
  mkdir -p "$machine/lib"
  cp -a /etc "$machine/etc"
  rm -rf "$machine/etc/rollcall.d"
  sed -i '/^rollcall:/d' "$machine/etc/group"
  echo "rollcall:x:$AGENT_ID:" >>"$machine/etc/group"

  # The namespaces last as long as this process, which ends with the shell of the test.
  setsid unshare --net --mount --uts sh -c \
    'mount --bind "$0/etc" /etc && mount --bind "$0/lib" /var/lib && hostname machine && echo $$ >"$0/init" && exec sleep infinity' \
    "$machine" >"$machine/log" 2>&1 </dev/null &
  until [ -s "$machine/init" ]; do kill -0 $! && sleep 0.05; done
  ip link add "to-$address" type veth peer name eth0 netns "$(<"$machine/init")"
  ip link set "to-$address" master switch up
  nsenter --target "$(<"$machine/init")" --net sh -c "ip link set lo up && ip address add $address/8 dev eth0 && ip link set eth0 up"
}

is_running() { [ -e "$MACHINE/pid" ] && kill -0 "$(<"$MACHINE/pid")" 2>/dev/null; }
as_user() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }

start() {
  if is_running; then return; fi
  # The agent runs as root, because its user may be unable to read the repository. So these lines check what that user, and any other, can read.
  as_user $AGENT_ID find /etc/rollcall.d -name .install -prune -o -type f -exec cat {} + >/dev/null
  if as_user 65534 ls /etc/rollcall.d 2>/dev/null; then echo "other users can read /etc/rollcall.d"; exit 1; fi
  setsid rollcall agent -config-file="$HOME/timing.hcl" -config-dir=/etc/rollcall.d >>"$MACHINE/log" 2>&1 </dev/null &
  echo $! >"$MACHINE/pid"
}

case ${0##*/} in
  ssh)
    export MACHINE=$HOME/machines/$1
    [ -e "$MACHINE" ] || create_machine "$1" "$MACHINE"
    unset "${!CONSUL_@}"
    exec nsenter --target "$(<"$MACHINE/init")" --net --mount --uts bash -c "${*:2}"
    ;;
  # The guides copy a file to a machine, or a directory from a machine.
  scp)
    from=${*: -2:1} to=${*: -1}
    if [[ $to = *:* ]]; then
      ssh "${to%%:*}" "cat >${to#*:}" <"$from"
    else
      path=${from#*:}
      ssh "${from%%:*}" tar -c -C "${path%/*}" "${path##*/}" | tar -x -C "$to"
    fi
    ;;
  systemctl)
    case $1 in
      enable) start ;;
      reload) kill -HUP "$(<"$MACHINE/pid")" ;;
      restart) kill "$(<"$MACHINE/pid")"; while is_running; do sleep 0.05; done; start ;;
      kill | disable) if is_running; then kill -KILL "$(<"$MACHINE/pid")"; fi; while is_running; do sleep 0.05; done ;;
      *) exit 1 ;;
    esac
    ;;
  journalctl) cat "$MACHINE/log" ;;
esac
