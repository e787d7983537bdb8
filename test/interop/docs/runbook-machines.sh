#!/bin/bash
# Stands in for the programs with which the runbooks manage machines; the name of a link to this file selects one.
# A machine is a directory below ~/machines, and an address of 10.0.0.0/8 on the loopback interface.
set -euo pipefail

select_machine() {
  export MACHINE_ADDRESS=$1 MACHINE=$HOME/machines/$1
  mkdir -p "$MACHINE/etc/rollcall.d" "$MACHINE/var/lib" "$MACHINE/run"
}
to_machine_paths() { sed -E "s#/(etc/rollcall\.d|etc/shop|var/lib/rollcall)#$MACHINE&#g" "$@"; }
is_running() { [ -e "$MACHINE/pid" ] && kill -0 "$(<"$MACHINE/pid")" 2>/dev/null; }

read_config() {
  # The agent of the systemd unit is not the owner of its files.
  if find "$MACHINE/etc/rollcall.d" -name .install -prune -o -type f ! -perm -g+r -print | grep .; then echo "permission denied"; exit 1; fi
  rm -f "$MACHINE"/run/*
  for file in "$MACHINE"/etc/rollcall.d/*.hcl; do to_machine_paths "$file" >"$MACHINE/run/${file##*/}"; done
}

start() {
  if is_running; then return; fi
  read_config
  # All machines share one interface.
  setsid rollcall agent -config-file="$HOME/timing.hcl" -config-dir="$MACHINE/run" -client="$MACHINE_ADDRESS" -bind="$MACHINE_ADDRESS" \
    >>"$MACHINE/log" 2>&1 </dev/null &
  echo $! >"$MACHINE/pid"
}

stop() {
  if is_running; then kill -"$1" "$(<"$MACHINE/pid")"; fi
  while is_running; do sleep 0.05; done
}

# The sidecar proxy of docs/runbooks/tokens.md.
restart_proxy() {
  local file=$MACHINE/proxy-pid
  if [ -e "$file" ]; then while kill "$(<"$file")" 2>/dev/null; do sleep 0.2; done; fi
  setsid rollcall connect proxy -sidecar-for=shop -token-file="$MACHINE/etc/shop/token" >>"$MACHINE/proxy-log" 2>&1 </dev/null &
  echo $! >"$file"
}

case ${0##*/} in
  ssh)
    select_machine "$1"
    shift
    unset "${!CONSUL_@}"
    # On a real machine, commands find the agent at 127.0.0.1.
    export CONSUL_HTTP_ADDR=$MACHINE_ADDRESS:8500
    bash -c "$(to_machine_paths <<<"$*" | sed "s#secure install#& -root=$MACHINE#")" 2>&1 | sed "s#$MACHINE##g"
    ;;
  scp)
    arguments=()
    for argument; do
      if [[ $argument = 10.*:* ]]; then select_machine "${argument%%:*}" && argument=$MACHINE${argument#*:}; fi
      arguments+=("$argument")
    done
    cp "${arguments[@]}"
    ;;
  systemctl)
    if [ "${2-}" = shop-proxy ]; then restart_proxy && exit; fi
    case $1 in
      start | enable) start ;;
      stop | disable) stop TERM ;;
      kill) stop KILL ;;
      is-active) if is_running; then echo active; else echo inactive; fi ;;
      restart) stop TERM && start ;;
      reload) read_config && kill -HUP "$(<"$MACHINE/pid")" ;;
      *) exit 1 ;;
    esac
    ;;
  journalctl) cat "$MACHINE/log" ;;
  # The tests have only one user.
  runuser) exec "${@:4}" ;;
  chown) ;;
esac
