#!/usr/bin/env bash
# The machines of `SystemdMachines` (systemd-machines.ts). It runs inside a box, and the name of a link to this file selects the command.
#
#   systemd-machines.sh            prepares the box: the links, the network, and the keys for ssh
#   boot ADDRESS LAYERS DIRECTORY  runs a machine until the box ends; LAYERS are its files, as lower directories of an overlay,
#                                  and DIRECTORY stores its changes for the next boot
#   cut-power ADDRESS              kills all processes of a machine at once
#   unplug ADDRESS                 disconnects a machine, whose kernel would otherwise refuse connections
#   console ADDRESS COMMAND…       runs a command on a machine as root, without its network
set -euo pipefail

# init_of ADDRESS: prints the process ID of the machine's systemd.
init_of() { pgrep --parent "$(<"/run/machines/$1")" --exact systemd; }

# name_of ADDRESS: prints the name of the machine and its link, such as machine-11 or machine-2-0-11.
name_of() { sed -E 's/^10\.(0\.0\.)?/machine-/; y/./-/' <<<"$1"; }

prepare_box() {
  local name
  for name in boot cut-power unplug console; do ln -sf "$(realpath "$0")" /usr/sbin/$name; done
  ip link add machines type bridge
  ip address add 10.0.0.254/8 dev machines
  ip link set machines up
  # ssh ignores HOME, and would read the settings and keys of the user who runs the test.
  sed -i "/^root:/s#:[^:]*\(:[^:]*\)\$#:$HOME\1#" /etc/passwd
  rm -rf /etc/ssh
  mkdir -m 700 ~/.ssh
  for name in id_ed25519 host_key; do ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/$name; done
  echo "10.* $(<~/.ssh/host_key.pub)" >~/.ssh/known_hosts
}

# add_logins ROOT: lets the box log in as root, and as the user `deploy`, who may use sudo.
add_logins() {
  useradd --root "$1" --system sshd
  useradd --root "$1" --create-home --shell /bin/bash deploy
  echo 'deploy ALL=(ALL) NOPASSWD: ALL' >"$1/etc/sudoers.d/deploy"
  install -D -m 600 ~/.ssh/host_key "$1/etc/ssh/ssh_host_ed25519_key"
  install -m 644 ~/.ssh/id_ed25519.pub "$1/etc/ssh/authorized_keys"
  # The default method of key exchange takes ten times as much CPU time.
  printf '%s\n' 'HostKey /etc/ssh/ssh_host_ed25519_key' 'AuthorizedKeysFile /etc/ssh/authorized_keys' 'UsePAM yes' \
    'KexAlgorithms curve25519-sha256' 'Subsystem sftp internal-sftp' >"$1/etc/ssh/sshd_config"
  ln -s /usr/lib/systemd/system/ssh.service "$1/etc/systemd/system/multi-user.target.wants/"
}

# create NAME ADDRESS LAYERS DIRECTORY: creates the network and the files of a machine.
create() {
  local name=$1 address=$2 layers=$3 directory=$4
  mkdir -p "$directory"/{changes,work,root} /run/machines
  ip netns add "$name"
  ip link add "$name" type veth peer name eth0 netns "$name"
  ip link set "$name" master machines up
  ip -netns "$name" address add "$address/8" dev eth0
  ip -netns "$name" link set lo up
  ip -netns "$name" link set eth0 up
  ip -netns "$name" route add default via 10.0.0.254
  mount -t overlay -o "lowerdir=$layers,upperdir=$directory/changes,workdir=$directory/work" overlay "$directory/root"
  chmod 755 "$directory/root"
  echo "$name" >"$directory/root/etc/hostname"
  printf '127.0.0.1 localhost\n%s\n' "$address $name" >"$directory/root/etc/hosts"
  systemd-id128 new >"$directory/root/etc/machine-id"
  add_logins "$directory/root"
}

boot() {
  local address=$1 directory=$3 name
  name=$(name_of "$1")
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
systemd-machines.sh) prepare_box ;;
boot) boot "$@" ;;
cut-power) kill -KILL "$(init_of "$1")" ;;
unplug) ip link set "$(name_of "$1")" nomaster ;;
console)
  init=$(init_of "$1")
  shift
  exec nsenter --all --target "$init" env --ignore-environment --chdir=/root HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin bash -c "$*"
  ;;
esac
