// Real services with their exporters, in a sandbox, under a light load.
import { missingPrograms, until } from '../processes.ts'
import type { Sandbox } from './sandbox.ts'

export const webPrograms = ['nginx', 'prometheus-nginx-exporter', 'haproxy']
export const machinePrograms = ['prometheus-node-exporter', 'systemctl', 'mkfs.ext4']
export const containerPrograms = ['cadvisor', 'dockerd', 'docker', 'containerd', 'busybox']

/** Why the programs cannot run in a sandbox, or nothing. */
export const missingForSandbox = (...programs: string[]): string =>
  process.getuid?.() === 0 ? missingPrograms('curl', ...programs) : 'skipped: it needs root'

export const responds = (sandbox: Sandbox, url: string) =>
  until(url, () => sandbox.run(`curl -fsS ${url}`), 90_000, 500)

/** nginx has few connections, so that a test can use them up. */
const nginxConfig = (directory: string) => `daemon off;
pid ${directory}/nginx-master.pid;
error_log stderr crit;
events { worker_connections 64; }
http {
  access_log off;
  server { listen 127.0.0.1:8000; location /stub_status { stub_status; } location / { return 200 "shop"; } }
}
`

const haproxyConfig = `global
  stats socket /run/haproxy.sock level admin
  nbthread 1
defaults
  mode http
  timeout connect 2s
  timeout client 1h
  timeout server 10s
frontend metrics
  bind 127.0.0.1:8404
  http-request use-service prometheus-exporter
frontend web
  bind 127.0.0.1:8100
  use_backend api if { path_beg /api }
  use_backend moved if { path_beg /old }
  default_backend shop
frontend admin
  bind 127.0.0.1:8101
  maxconn 20
  default_backend moved
backend shop
  server nginx 127.0.0.1:8000 check
backend api
  option httpchk GET /health
  server one 127.0.0.1:8201 check
  server two 127.0.0.1:8202 check
  server spare 127.0.0.1:8203 disabled
backend certbot
  server absent 127.0.0.1:8204 check
backend moved
  http-request redirect location /
`

/** Passes its health check, but fails all other requests while the file `broken` exists. */
const application = `import { existsSync } from 'node:fs'
import { createServer } from 'node:http'
createServer(({ url }, response) => response.writeHead(url !== '/health' && existsSync('broken') ? 500 : 200).end())
  .listen(process.argv[2], '127.0.0.1')
`

const visitors = `setInterval(() => {
  for (const path of ['', 'api', 'api', 'old'])
    fetch('http://127.0.0.1:8100/' + path, { headers: { connection: 'close' }, signal: AbortSignal.timeout(900) })
      .then((response) => response.text()).catch(() => {})
}, 1000)
`

/** Opens connections that never complete a request. */
const idlers = `import { connect } from 'node:net'
const [port, count] = process.argv.slice(2).map(Number)
const open = () =>
  connect(port, '127.0.0.1').on('error', () => {}).on('close', () => setTimeout(open, 1000)).resume().write('GET')
for (let i = 0; i < count; i++) open()
`

/**
 * Opens more connections than nginx has, now and then and only briefly, so that its exporter gets through. They come
 * one by one, because nginx makes room by closing those of which it has read nothing yet.
 */
const bursts = `import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
for (;;) {
  const sockets = []
  let isDropped = false
  while (!isDropped && sockets.length < 100) {
    const socket = connect(8000, '127.0.0.1').on('close', () => (isDropped = true)).on('error', () => {}).resume()
    sockets.push(socket)
    await once(socket, 'connect').catch(() => {})
    socket.write('GET')
    await sleep(5)
  }
  for (const socket of sockets) socket.destroy()
  await sleep(31_000)
}
`

/**
 * Passes the kernel's reports of this sandbox's kills to cAdvisor, one for each read. The kernel names a control group
 * by its whole path, of which cAdvisor sees only the part within the sandbox.
 */
const kernelLog = `import { openSync, readSync, writeSync } from 'node:fs'
import { basename } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
const [source, pipe, buffer] = [openSync('/dev/kmsg', 'r'), openSync('kmsg', 'r+'), Buffer.alloc(8192)]
const outerPath = new RegExp('[^=]*/' + basename(process.cwd()), 'g')
for (;;) {
  const message = buffer.toString('utf8', 0, readSync(source, buffer))
  if (!/invoked oom-killer|oom-kill:|Killed process/.test(message)) continue
  writeSync(pipe, message.replace(outerPath, ''))
  await sleep(1000)
}
`

const commands = {
  nginx: 'nginx -p . -e stderr -c nginx.conf',
  'nginx-exporter':
    'prometheus-nginx-exporter --web.listen-address=127.0.0.1:9113 --nginx.scrape-uri=http://127.0.0.1:8000/stub_status',
  haproxy: 'haproxy -db -f haproxy.cfg',
  one: 'node application.mjs 8201',
  two: 'node application.mjs 8202',
  visitors: 'node visitors.mjs',
  idlers: 'node idlers.mjs 8101 19',
  bursts: 'node bursts.mjs',
  'node-exporter':
    'prometheus-node-exporter --web.listen-address=127.0.0.1:9100 --collector.systemd --collector.systemd.private ' +
    // Only the disks of the test, which are in /run/disks
    "--collector.filesystem.mount-points-exclude='^/($|[^r]|r[^u]|run($|/[^d]|/d[^i]))'",
  cadvisor: `unshare --mount sh -c 'mount --bind kmsg /dev/kmsg && exec cadvisor --listen_ip=127.0.0.1 --docker_only --housekeeping_interval=10s'`,
}

export const start = (sandbox: Sandbox, name: keyof typeof commands) => sandbox.start(name, commands[name])

export async function startWebServers(sandbox: Sandbox): Promise<void> {
  sandbox.write('nginx.conf', nginxConfig(sandbox.path))
  sandbox.write('haproxy.cfg', haproxyConfig)
  sandbox.write('application.mjs', application)
  sandbox.write('visitors.mjs', visitors)
  sandbox.write('idlers.mjs', idlers)
  sandbox.write('bursts.mjs', bursts)
  await start(sandbox, 'nginx')
  await responds(sandbox, 'http://127.0.0.1:8000/')
  for (const name of ['nginx-exporter', 'one', 'two', 'haproxy', 'visitors'] as const) await start(sandbox, name)
  for (const port of [9113, 8404]) await responds(sandbox, `http://127.0.0.1:${port}/metrics`)
}

/** A small disk with 256 inodes, at /run/disks/NAME. */
async function mountDisk(sandbox: Sandbox, name: string, options: string): Promise<void> {
  await sandbox.run(`truncate -s 16M ${name}.img && mkfs.ext4 -q -N 256 ${name}.img && mkdir -p /run/disks/${name}`)
  await sandbox.run(`mount -o loop,errors=remount-ro,${options} ${name}.img /run/disks/${name}`)
}

/** Lets the kernel kill a process that exceeds the memory limit of its control group. */
export async function overrunMemory(sandbox: Sandbox): Promise<void> {
  const version1 = 'cd /sys/fs/cgroup/memory && mkdir hog && cd hog && echo 16M > memory.limit_in_bytes'
  // In version 2, a group with processes cannot pass a controller on, so the limit is that of the whole sandbox
  const version2 = 'cd /sys/fs/cgroup && echo 1G > memory.max'
  const limit = `if [ -d /sys/fs/cgroup/memory ]; then ${version1}; else ${version2}; fi`
  await sandbox.run(`sh -c '${limit} && echo $$ > cgroup.procs && exec tail /dev/zero'; [ $? = 137 ]`)
}

/** A systemd with the unit `backup`, which fails while `backup-fails` exists, and three disks below /run/disks. */
export async function startMachine(sandbox: Sandbox): Promise<void> {
  sandbox.write('units/idle.target', '[Unit]\n')
  sandbox.write(
    'units/backup.service',
    `[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nExecStart=/usr/bin/test ! -e ${sandbox.path}/backup-fails\n`,
  )
  await sandbox.run('mkdir -p /run/systemd/system')
  const environment = `XDG_RUNTIME_DIR=/run HOME=${sandbox.path} SYSTEMD_UNIT_PATH=${sandbox.path}/units`
  await sandbox.start('systemd', `env ${environment} /lib/systemd/systemd --user --unit=idle.target`)
  await until('systemd runs', () => sandbox.run('systemctl start backup && echo started'), 30_000, 500)

  for (const [name, options] of Object.entries({ data: 'rw', mail: 'rw', archive: 'ro' }))
    await mountDisk(sandbox, name, options)
  await start(sandbox, 'node-exporter')
  await responds(sandbox, 'http://127.0.0.1:9100/metrics')
}

/** Docker with the image `busybox`, and cAdvisor. */
export async function startContainers(sandbox: Sandbox): Promise<void> {
  await sandbox.start('containerd', 'containerd --config /dev/null --root /run/containerd-root')
  await until('containerd runs', () => sandbox.run('ls /run/containerd/containerd.sock'), 30_000, 500)
  sandbox.write('docker.json', '{"deprecated-key-path": "/run/docker-key.json"}')
  await sandbox.start(
    'dockerd',
    'dockerd --config-file docker.json --data-root /run/docker-root --containerd /run/containerd/containerd.sock ' +
      '--iptables=false --ip-forward=false',
  )
  await until('Docker runs', () => sandbox.run('docker version'), 90_000, 1_000)
  await sandbox.run('mkdir -p image/bin && cp /bin/busybox image/bin && chroot image /bin/busybox --install /bin')
  await sandbox.run('tar -C image -c . | docker import - busybox')

  sandbox.write('kernel-log.mjs', kernelLog)
  await sandbox.run('mkfifo kmsg')
  await sandbox.start('kernel-log', 'node kernel-log.mjs')
  await start(sandbox, 'cadvisor')
  await responds(sandbox, 'http://127.0.0.1:8080/metrics')
}
