#!/bin/sh
# secrets.sh DIRECTORY: generates the secrets of docker-compose.yml that are missing. Each subdirectory is a volume of only the containers that need it.
# Their users differ, so the files are readable by all. On the host, only the engine's user can reach a volume.
set -eu
cd "$1"
umask 022

generate() {
  [ ! -s "$1" ] || return 0
  od -An -v -N32 -tx1 /dev/urandom | tr -d ' \n' >"$1.new"
  mv "$1.new" "$1"
}
generate nats/password
generate gossip/secret
generate grafana/password

# For nats.conf, which cannot put a variable into a URL
password=$(cat nats/password)
cat >nats/login.conf.new <<END
PASSWORD: "$password"
ROUTES: ["nats://promhive:$password@nats-1:6222", "nats://promhive:$password@nats-2:6222", "nats://promhive:$password@nats-3:6222"]
END
mv nats/login.conf.new nats/login.conf
