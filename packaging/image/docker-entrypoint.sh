#!/usr/bin/dumb-init /bin/sh
# Starts a container with the arguments and variables of Consul's official image (docs/deploy/image.md): `agent` gets the
# directories of the image, other commands run unchanged, and any other argument runs as a program.
# dumb-init forwards signals, and reaps the processes that script checks leave behind.
set -eu
data=${CONSUL_DATA_DIR:-/consul/data}
config=${CONSUL_CONFIG_DIR:-/consul/config}

# Prints the first IPv4 address of a network interface.
address_of() {
  ip -o -4 address show dev "$1" | grep -m 1 -oE 'inet [0-9.]+' | cut -d ' ' -f 2 | grep . && return
  echo "==> The network interface $1 has no IPv4 address. Check CONSUL_BIND_INTERFACE and CONSUL_CLIENT_INTERFACE." >&2
  return 1
}

local_flag=
if [ -n "${CONSUL_LOCAL_CONFIG:-}" ]; then
  file=$config/local.json
  # Containers with a read-only root can still write to /dev/shm.
  if [ "${1:-}" = agent ] && ! (: >>"$file") 2>/dev/null; then
    file=/dev/shm/local.json
    local_flag=-config-file=$file
  fi
  printf '%s\n' "$CONSUL_LOCAL_CONFIG" >"$file"
fi

case ${1:-} in
  agent)
    shift
    bind=${CONSUL_BIND:-${CONSUL_BIND_INTERFACE:+-bind=$(address_of "$CONSUL_BIND_INTERFACE")}}
    client=${CONSUL_CLIENT:-${CONSUL_CLIENT_INTERFACE:+-client=$(address_of "$CONSUL_CLIENT_INTERFACE")}}
    # The flags of the caller come last, since later flags override earlier ones.
    set -- consul agent -data-dir="$data" -config-dir="$config" $local_flag $bind $client "$@"
    ;;
  consul | rollcall) ;;
  '' | -*) set -- consul "$@" ;;
  *)
    # The help of a command begins with its name. For an unknown command, the main help is printed.
    case $(rollcall "$1" -help 2>/dev/null | head -n 1)' ' in
      "Usage: rollcall $1 "*) set -- consul "$@" ;;
      *) exec "$@" ;;
    esac
    ;;
esac

# These commands save their state under HOME by default, which is not on a volume.
case ${2:-} in
  run | forward) [ -n "${XDG_STATE_HOME:-}" ] || export STATE_DIRECTORY="${STATE_DIRECTORY:-$data/state}" ;;
esac

if [ "$(id -u)" != 0 ] || [ -n "${CONSUL_DISABLE_PERM_MGMT+set}" ]; then exec "$@"; fi

uid=${CONSUL_UID:-$(id -u consul)}
gid=${CONSUL_GID:-$(id -g consul)}
for directory in "$data" "$config"; do
  # A read-only mount keeps its owner. The agent reports a directory that it cannot use.
  { [ "$(stat -c %u "$directory")" = "$uid" ] || chown "$uid:$gid" "$directory" || true; } 2>/dev/null
done
# The engine has set HOME for root, and the agent cannot read that directory. Another value is the caller's choice.
if [ "${HOME:-/root}" = /root ]; then export HOME="$(su-exec "$uid:$gid" sh -c 'echo "$HOME"')"; fi
capabilities=${CONSUL_ALLOW_PRIVILEGED_PORTS+--inh-caps=+net_bind_service --ambient-caps=+net_bind_service}
# The agent keeps the groups of `docker run --group-add`, such as that of the engine's socket, but not the group of root.
groups=$gid
for group in $(id -G); do [ "$group" = 0 ] || [ "$group" = "$gid" ] || groups=$groups,$group; done
exec setpriv --reuid="$uid" --regid="$gid" --groups="$groups" $capabilities -- "$@"
