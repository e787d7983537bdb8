#!/usr/bin/env bash
# The machines of `SystemdMachines` (systemd-machines.ts). It runs inside a box, and the name of a link to this file selects the command.
#
#   boot ADDRESS ROOT DIRECTORY   runs a machine on a copy of ROOT until the box ends; DIRECTORY stores its changes for the next boot
#   cut-power ADDRESS             kills all processes of a machine at once
#   ssh ADDRESS COMMAND…          runs a command on a machine as root, with the environment of a login
#   scp ARGUMENT…                 copies files, which can have the form ADDRESS:PATH
set -euo pipefail

# init_of ADDRESS: prints the process ID of the machine's systemd.
init_of() { pgrep --parent "$(<"/run/machines/$1")" --exact systemd; }

# create NAME ADDRESS ROOT DIRECTORY: creates the network and the files of a machine.
create() {
  local name=$1 address=$2 root=$3 directory=$4
  mkdir -p "$directory"/{changes,work,root} /run/machines
  ip netns add "$name"
  ip link add "$name" type veth peer name eth0 netns "$name"
  ip link set "$name" master machines up
  ip -netns "$name" address add "$address/24" dev eth0
  ip -netns "$name" link set lo up
  ip -netns "$name" link set eth0 up
  ip -netns "$name" route add default via 10.0.0.254
  mount -t overlay -o "lowerdir=$root,upperdir=$directory/changes,workdir=$directory/work" overlay "$directory/root"
  chmod 755 "$directory/root"
  echo "$name" >"$directory/root/etc/hostname"
  systemd-id128 new >"$directory/root/etc/machine-id"
}

boot() {
  local address=$1 directory=$3 name=machine-${1##*.}
  [ -e "/run/machines/$address" ] || create "$name" "$@"
  echo $$ >"/run/machines/$address"
  # Machines always have cgroup v2. A host with the controllers of v1 has that hierarchy in `unified`.
  exec unshare --mount --propagation slave bash -ec '
    [ -e /sys/fs/cgroup/cgroup.controllers ] || mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup
    mkdir "/sys/fs/cgroup/$0"; echo 0 >"/sys/fs/cgroup/$0/cgroup.procs"; exec "$@"' "$name-$$" \
    env SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 systemd-nspawn --boot --directory="$directory/root" --machine="$name" --register=no --keep-unit \
    --network-namespace-path="/run/netns/$name" --resolv-conf=off --link-journal=no --console=passive
}

case ${0##*/} in
boot) boot "$@" ;;
cut-power) kill -KILL "$(init_of "$1")" ;;
ssh)
  init=$(init_of "$1")
  shift
  exec nsenter --all --target "$init" env --ignore-environment --chdir=/root HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin bash -c "$*"
  ;;
scp)
  arguments=()
  for argument; do
    if [[ $argument = 10.*:* ]]; then argument=/proc/$(init_of "${argument%%:*}")/root${argument#*:}; fi
    arguments+=("$argument")
  done
  exec cp "${arguments[@]}"
  ;;
esac
