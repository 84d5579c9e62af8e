#!/bin/sh
# The entry point of the container images. Every command in them is a link to this script, and the link's name selects
# what it runs. For a server, the script adds the flags for the configuration and the data directory if they are
# missing. An image cannot supply them as default arguments, because a container's arguments replace all of those.
# "Upstream" means the images prom/prometheus and prom/alertmanager, whose paths keep working.
set -eu
home=/promhive
own_volume=/data
# Exit on these signals, until `run` replaces the handlers
trap 'exit 143' TERM
trap 'exit 130' INT

# has_flag NAME ARGUMENT…
has_flag() {
  wanted=$1
  shift
  for word; do
    case $word in "--$wanted" | "--$wanted="*) return 0 ;; esac
  done
  return 1
}

is_agent() {
  for word; do
    case $word in --agent | --storage.agent.*) return 0 ;; esac
  done
  return 1
}

# has_data DIRECTORY: whether it has data of Promhive, Prometheus or Alertmanager
has_data() {
  for path in "$1"/promhive "$1"/wal "$1"/*/meta.json "$1"/nflog* "$1"/silences*; do
    if [ -e "$path" ]; then return 0; fi
  done
  return 1
}

# volume_for UPSTREAM_VOLUME: prints the volume for the data, or nothing if the user has chosen another working directory
volume_for() {
  if [ "$PWD" = "$1" ]; then
    echo "$1"
  elif [ "$PWD" = "$home" ]; then
    if mountpoint -q "$1" && ! has_data "$own_volume"; then echo "$1"; else echo "$own_volume"; fi
  fi
}

# data_directory VOLUME NUMBER_OF_FLAGS
# Prints the directory for the data. Prometheus' images use the volume itself if they are started without flags, and its
# subdirectory data/ otherwise. If only one of the two has data, that one stays in use.
data_directory() {
  if [ "$1" = "$own_volume" ]; then usual=$1 other=$1; elif [ "$2" = 0 ]; then usual=$1 other=$1/data; else usual=$1/data other=$1; fi
  if has_data "$other" && ! has_data "$usual"; then echo "$other"; else echo "$usual"; fi
}

# run ARGUMENT…: runs Node with these arguments
# The kernel discards a signal for process 1 unless it has a handler, and Node needs some time before it can install
# one. So if this script is process 1, it keeps running and passes signals on. It does the same if it was called as
# `prometheus`: in a pod whose containers share their processes, prometheus-operator's reloader sends its signal to the
# process with that name.
run() {
  if [ $$ != 1 ] && [ "${0##*/}" != prometheus ]; then exec node "$@"; fi
  # Pass stdin on through descriptor 3, because a background command would otherwise read from /dev/null
  { node "$@" <&3 3<&- & } 3<&0
  child=$!
  for signal in TERM INT HUP QUIT; do trap "kill -$signal $child 2>/dev/null || true" "$signal"; done
  # Ignore these signals, as src/cli/promhive.js does
  trap '' USR1 USR2 ALRM
  while :; do
    # A signal also ends `wait`, so wait again while the child is alive
    wait "$child" && status=0 || status=$?
    kill -0 "$child" 2>/dev/null || exit "$status"
  done
}

# run_server COMMAND UPSTREAM_NAME DATA_FLAG ARGUMENT…
run_server() {
  command=$1 upstream=$2 data_flag=$3
  shift 3
  flag_count=$#
  volume=$(volume_for "/$upstream")
  if [ "$PWD" = "$home" ] && [ "$volume" = "/$upstream" ] && [ ! -w "$volume" ]; then
    echo "promhive: user $(id -u) cannot write to $volume. For a volume of prom/$upstream, use the image" \
      "from \`docker build --target $upstream\`, or run this image as user 65534" >&2
  fi

  # The program's own defaults are data/ and data-agent/ in the working directory. If they exist, the user may have
  # mounted something there, so no flag is added
  if [ -z "$volume" ]; then
    :
  elif is_agent "$@"; then
    has_flag storage.agent.path "$@" || [ -e data-agent ] || set -- "--storage.agent.path=$volume/data-agent" "$@"
  elif ! has_flag "$data_flag" "$@" && [ ! -e "$home/data" ]; then
    set -- "--$data_flag=$(data_directory "$volume" "$flag_count")" "$@"
  fi

  # The image that replaces prom/prometheus, and a volume at its path, keep Prometheus' format
  if [ "$command" = serve ] && [ "$volume" = "$own_volume" ] && [ "${0##*/}" != prometheus ] && ! is_agent "$@"; then
    has_flag storage.dense-if-new "$@" || has_flag no-storage.dense-if-new "$@" || set -- --storage.dense-if-new "$@"
  fi

  config=/etc/$upstream/$upstream.yml
  # Release 0.4 named this file in its default command, so users may have mounted their own there
  if [ ! -e "$config" ] && [ "$flag_count" = 0 ]; then config=$home/examples/$upstream.yml; fi
  if ! has_flag config.file "$@" && [ ! -e "$upstream.yml" ] && [ -e "$config" ]; then set -- "--config.file=$config" "$@"; fi
  run "$home/src/cli/promhive.js" "$command" "$@"
}

# run_kill ARGUMENT…: runs the shell's `kill`. Unlike BusyBox's, it knows HUP but not SIGHUP, so the prefix is removed
run_kill() {
  for word; do
    shift
    case $word in -SIG* | SIG*) word=${word%%SIG*}${word#*SIG} ;; esac
    set -- "$@" "$word"
  done
  kill "$@"
  exit
}

case ${0##*/} in
  prometheus) set -- serve "$@" ;;
  alertmanager | pushgateway | amtool) set -- "${0##*/}" "$@" ;;
  promtool) set -- tool "$@" ;;
  wget) run "$home/image/wget.js" "$@" ;;
  # For `docker exec NAME kill -HUP 1`: the base image has `kill` only as a command of the shell
  kill) run_kill "$@" ;;
esac

# A copy of `shellSettings` in src/cli/allocator.js, which would otherwise start the program a second time
case ${1:-serve} in serve | start | try | alertmanager | pushgateway | -*)
  export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-2}"
  export MALLOC_MMAP_THRESHOLD_="${MALLOC_MMAP_THRESHOLD_:-131072}"
  export MALLOC_TRIM_THRESHOLD_="${MALLOC_TRIM_THRESHOLD_:-1048576}"
  case ${NODE_OPTIONS:-} in *semi?space*) ;; *) export NODE_OPTIONS="--max-semi-space-size=4${NODE_OPTIONS:+ $NODE_OPTIONS}" ;; esac
esac

# `init` writes its setup to the volume. Once that exists, the container starts it, and other commands run in its
# directory, where they find the server. `serve` and --config.file still choose another configuration
if [ "$PWD" = "$home" ]; then
  if [ "${1:-}" = init ]; then
    export PROMHIVE_VOLUME="$own_volume"
  elif [ -e "$own_volume/config/promhive.flags" ] && ! has_flag config.file "$@"; then
    case ${1:-} in
      serve | alertmanager | pushgateway | -h | --help | --version) ;;
      '' | -*) cd "$own_volume/config" && set -- start "$@" ;;
      *) cd "$own_volume/config" ;;
    esac
  fi
fi

[ $# -gt 0 ] || set -- serve
case $1 in
  -h | --help) ;;
  serve) shift && run_server serve prometheus storage.tsdb.path "$@" ;;
  -*) run_server serve prometheus storage.tsdb.path "$@" ;;
  alertmanager) shift && run_server alertmanager alertmanager storage.path "$@" ;;
esac
run "$home/src/cli/promhive.js" "$@"
