#!/usr/bin/env bash
# Starts systemd on an overlay of $DEBIAN_ROOT, as the machine $1. debian-machine.ts runs this as the first process of new namespaces.
# The machine gets no devices, and cannot change the settings, modules or clock of the kernel.
set -euo pipefail
[ $$ = 1 ]
mkdir -p "$DEBIAN_MACHINES/$1"/{root,changes,work,disks/{home,data}}
cd "$DEBIAN_MACHINES/$1"
mount -t overlay -o "lowerdir=$DEBIAN_ROOT,upperdir=changes,workdir=work" overlay root
cd root
echo "$1" > etc/hostname
: > etc/machine-id
: > etc/resolv.conf
rm -rf etc/systemd/system/{timers,getty}.target.wants
mount --bind ../disks/home home
mount --mkdir --bind ../disks/data mnt/data
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs sysfs sys
mount -o remount,bind,ro sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev
mount --mkdir -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
pivot_root . media
umount --lazy /media
mount --make-rshared /
exec env -i container=promhive-test /usr/bin/setpriv --bounding-set=-sys_time,-sys_module,-sys_rawio,-syslog,-audit_control,-audit_read \
  /lib/systemd/systemd
