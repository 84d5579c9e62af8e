#!/usr/bin/env bash
# `npm run test:debian`, as root: runs the tests below on fresh Debian machines, which are containers with systemd and without Node.
# The test has its own mounts, processes, control group and network, which has no route to the outside. They end with it.
# `npm run test:debian -- migrate` runs one of them. Further arguments go to vitest.
#   DEBIAN_BASE     a directory that keeps the downloaded root and the packages of earlier releases for the next run
#   DEBIAN_MIRROR   instead of debootstrap's default
set -euo pipefail
cd "$(dirname "$0")/../.."
tests=(tutorial service-upgrade checks target-editing users variables migrate migrated-upgrade hive readme)
if [ -e "test/install/${1:-}.test.ts" ]; then
  tests=("$1")
  shift
fi
files=$(printf 'test/install/%s.test.ts ' "${tests[@]}")

work=$(mktemp -d)
cgroup=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)/promhive-test-$$
mkdir "$cgroup"
trap 'rm -rf --one-file-system "$work"; find "$cgroup" -depth -type d -delete' EXIT
base=${DEBIAN_BASE:-$work/base}

if [ ! -e "$base/.complete" ]; then
  unshare --mount debootstrap --variant=minbase --include=systemd,sudo bookworm "$base" ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"}
  echo 'APT::Get::Assume-Yes "true"; APT::Install-Recommends "false";' > "$base/etc/apt/apt.conf.d/unattended"
  touch "$base/.complete"
fi
chroot "$base" apt-get install -qq ca-certificates procps curl
chroot "$base" apt-get install -qq --download-only dbus iputils-ping libatomic1 prometheus prometheus-alertmanager prometheus-{node,blackbox}-exporter
# For the table of the release check
chroot "$base" apt-cache show --no-all-versions prometheus prometheus-alertmanager prometheus-{node,blackbox}-exporter |
  awk '/^Package:/ { name = $2 } /^Version:/ { print "peer:", name, $2 }'

# package_release VERSION COMMIT [FLAG…]
package_release() {
  if compgen -G "$base/srv/$1/*.deb" >/dev/null; then return; fi
  git archive --prefix="$1/" "$2" | tar -x -C "$work"
  (cd "$work/$1" && npm ci --ignore-scripts --no-audit --no-fund && npm run -s package -- --quick --output="$work/$1/packages" "${@:3}")
  mv -T "$work/$1/packages" "$base/srv/$1"
}

if [[ $files = *tutorial* ]]; then package_release 0.3.0 69c792d5; fi
if [[ $files = *migrated-upgrade* ]]; then package_release 0.7.0 6b3aa632 --nats-server="$(command -v nats-server)"; fi
if [[ $files = *service-upgrade* ]]; then package_release 0.11.0 c28dd5c1 --nats-server="$(command -v nats-server)"; fi
rm -f "$base"/srv/promhive*
node test/support/build.ts
npm run -s package -- --quick --nats-server="$(command -v nats-server)" --output="$base/srv"

DEBIAN_ROOT=$base DEBIAN_MACHINES=$work DEBIAN_CGROUP=$cgroup unshare --net --pid --mount-proc --fork --kill-child sh -ec '
  ip link set lo up
  ip link add lan up type bridge
  ip link set lan address 02:00:00:00:00:01
  ip address add 192.0.2.1/24 dev lan
  vitest run --no-file-parallelism "$@"' sh $files "$@"
