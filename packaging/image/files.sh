#!/usr/bin/env bash
# Writes the files of the container image, one directory for each layer of the Dockerfile. Extracts packages from the apt
# sources of this machine, and needs neither root nor a container engine.
#
#   files.sh EXECUTABLE OUTPUT
set -euo pipefail
umask 022
here=$(cd "$(dirname "$0")" && pwd)
install -D -m 0755 "$1" "$2/program/usr/bin/consul"
"$here/../copy-manual.sh" "$2/program/usr/share/doc/rollcall"
cd "$2"
ln -s consul program/usr/bin/rollcall
mkdir -p user/consul/{config,data} debs system/usr/{bin,sbin,lib,lib64} system/var/lib/dpkg/status.d
for name in bin sbin lib lib64; do ln -s "usr/$name" "system/$name"; done

packages=(
  busybox ca-certificates curl dumb-init jq # As in Consul's image.
  libstdc++6                                # Node
  bsdutils                                  # enable_syslog
  iptables                                  # connect redirect-traffic
  iputils-ping                              # checks of external nodes
  libcap-ng0                                # setpriv
)
# With an empty status file, apt lists all dependencies. debconf only serves installation scripts, which do not run.
apt=(apt-get -o Dir::State::status=/dev/null -o "Dir::Cache::pkgcache=$PWD/debs/cache" -o APT::Sandbox::User=root)
needed=$("${apt[@]}" install --simulate --no-install-recommends "${packages[@]}" |
  awk '$1 == "Inst" && $2 != "debconf" { print $2 }')
(cd debs && "${apt[@]}" download -qq $needed util-linux)

for deb in debs/*.deb; do
  name=${deb#debs/}
  name=${name%%_*}
  only=()
  # flock shows whether Consul uses a data directory, also from another container.
  if [ "$name" = util-linux ]; then only=(./usr/bin/{flock,setpriv} ./usr/share/doc/util-linux/copyright); fi
  dpkg-deb --fsys-tarfile "$deb" | tar -x -C system --keep-directory-symlink --no-same-owner --no-same-permissions "${only[@]}"
  # Vulnerability scanners read the versions here.
  dpkg-deb --field "$deb" >"system/var/lib/dpkg/status.d/$name"
done
rm -r debs

cd system
rm -rf usr/share/{bash-completion,info,initramfs-tools,lintian,locale,man} usr/lib/*/gconv
find usr/share/doc -type f ! -name copyright -delete
find . -type f -perm /6000 -exec chmod ug-s {} +

# The work of the installation scripts. BusyBox runs with the C library of the image.
libraries=$(dirname usr/lib/*/libc.so.6)
applets=$("$libraries"/ld-linux*.so.? --library-path "$libraries" usr/bin/busybox --list)
for name in $applets; do
  if [ ! -e "usr/bin/$name" ] && [ ! -e "usr/sbin/$name" ]; then ln -s busybox "usr/bin/$name"; fi
done
for name in ip{,6}tables{,-restore,-save}; do ln -s xtables-nft-multi "usr/sbin/$name"; done
(LC_ALL=C && awk 1 usr/share/ca-certificates/mozilla/*.crt) >etc/ssl/certs/ca-certificates.crt

install -D -m 0755 -t usr/local/bin "$here/docker-entrypoint.sh" "$here/su-exec"
printf '%s\n' root:x:0:0::/root:/bin/sh consul:x:100:1000::/consul:/bin/false nobody:x:65534:65534::/:/bin/false >etc/passwd
printf '%s\n' root:x:0: consul:x:1000: nobody:x:65534: >etc/group
echo 'hosts: files dns' >etc/nsswitch.conf
mkdir -p home mnt opt run var/log
ln -s ../run var/run
install -d -m 0700 root
install -d -m 1777 tmp var/tmp
