#!/usr/bin/env bash
# Sets up Podman in a box, which has no systemd, and serves its API on Docker's socket. The command `docker` runs Podman.
#
#   podman.sh SOCKET_GROUP
set -euo pipefail
rm -rf /etc/containers /etc/cni
mkdir /etc/containers
ln -sf podman /usr/bin/docker
echo '{ "default": [{ "type": "insecureAcceptAnything" }] }' >/etc/containers/policy.json
cat >/etc/containers/storage.conf <<'END'
[storage]
driver = "overlay"
# An overlay can store its changes in this directory (box.sh).
graphroot = "/var/lib/docker/podman"
runroot = "/run/containers"
END
cat >/etc/containers/containers.conf <<'END'
[containers]
# The defaults can exceed the limits of the machine.
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
# The default locks are in /dev/shm, which the box shares with the machine.
lock_type = "file"
runtime = "runc"
# Unlike Docker, `rm --force` waits this long.
stop_timeout = 1
END

podman system service --time=0 unix:///run/docker.sock &
until [ -S /run/docker.sock ]; do kill -0 $! && sleep 0.1 || exit; done
chmod 660 /run/docker.sock
chgrp "$1" /run/docker.sock
wait
