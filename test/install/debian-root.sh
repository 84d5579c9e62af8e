#!/usr/bin/env bash
# `npm run test:debian`, as root: runs tutorial.test.ts in a fresh Debian root without Node.
# The test has its own mounts, processes, host name and network, in which there is only loopback. They end with it.
#   DEBIAN_BASE     a directory that keeps the downloaded root for the next run
#   DEBIAN_MIRROR   instead of debootstrap's default
set -euo pipefail
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
base=${DEBIAN_BASE:-$work/base}

if [ ! -e "$base/.complete" ]; then
  unshare --mount debootstrap --variant=minbase --include=systemd,sudo bookworm "$base" ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"}
  echo 'APT::Get::Assume-Yes "true"; APT::Install-Recommends "false";' > "$base/etc/apt/apt.conf.d/unattended"
  chroot "$base" apt-get install -qq --download-only ca-certificates procps prometheus-{node,blackbox}-exporter
  touch "$base/.complete"
fi
cp -a "$base" "$work/root"
npm run -s package -- --quick --output="$work/root/srv"

DEBIAN_ROOT=$work/root unshare --net --uts --pid --mount-proc --fork --kill-child sh -ec '
  ip link set lo up
  hostname monitor
  mount -t proc -o ro proc "$DEBIAN_ROOT/proc"
  vitest run test/install/tutorial.test.ts'
