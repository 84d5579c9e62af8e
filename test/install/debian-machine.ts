// Debian machines with a running systemd, in the network that debian-root.sh has made.
import { execFile, execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Process, until } from '../support/processes.ts'

/** `monitor` shares the network of the test, whose own servers are the other names at its address. */
const hosts = {
  monitor: 1,
  shop: 1,
  chat: 1,
  web1: 2,
  web2: 3,
  spare: 4,
  old: 5,
  second: 6,
  first: 19,
  third: 20,
  stock1: 31,
  stock2: 32,
  stock3: 33,
  roles1: 34,
  roles2: 35,
  returning: 36,
  finishing: 37,
  debian: 7,
  packaged: 8,
  ansible: 9,
}
const addressOf = (name) => `192.0.2.${hosts[name]}`

let boots = 0

/** Starts systemd on the machine's files, and connects it to the network. */
async function powerOn(name) {
  // The control group and the link of an earlier boot may still exist
  const boot = `${name}${++boots}`
  const cgroup = `${process.env['DEBIAN_CGROUP']}/${boot}`
  mkdirSync(cgroup)
  const namespaces = `--mount --uts --ipc --cgroup --pid ${name === 'monitor' ? '' : '--net'}`
  const script = fileURLToPath(new URL('debian-boot.sh', import.meta.url))
  const start = `echo $$ > "$0/cgroup.procs"; exec unshare ${namespaces} --fork --kill-child bash "$@"`
  const parent = new Process('sh', ['-ec', start, cgroup, script, name])
  const findSystemd = () => {
    if (parent.ended) throw new Error(parent.log)
    return execFileSync('pgrep', ['--parent', String(parent.pid), '--exact', 'systemd'], { encoding: 'utf8' }).trim()
  }
  // Before systemd runs, the process still has the root directory of the host
  const pid = await until(`${name} boots`, findSystemd, 30_000, 200)
  const names = Object.keys(hosts).map((host) => `${addressOf(host)} ${host}.example.org ${host}\n`)
  writeFileSync(`/proc/${pid}/root/etc/hosts`, `127.0.0.1 localhost\n${names.join('')}`)
  if (name !== 'monitor') {
    execFileSync('ip', `link add name ${boot} up master lan type veth peer name eth0 netns ${pid}`.split(' '))
    const input = `address add ${addressOf(name)}/24 dev eth0\nlink set eth0 address 02:00:00:00:00:${hosts[name]} up\n`
    execFileSync('nsenter', ['--net', `--target=${pid}`, 'ip', '-batch', '-'], { input })
  }
  return { parent, pid }
}

export async function bootMachine(name) {
  let running = await powerOn(name)
  const started = () =>
    until(`${name} has started`, () => machine.shell('systemctl is-active multi-user.target'), 60_000, 500)
  const machine = {
    path: (path) => `/proc/${running.pid}/root${path}`,
    powerOff: () => running.parent.stop('SIGKILL'),
    async reboot() {
      // The shell may end with the machine
      if (!running.parent.ended) await machine.shell('systemctl start --no-block poweroff.target').catch(() => {})
      await until(`${name} has shut down`, () => running.parent.ended, 180_000, 200)
      running = await powerOn(name)
      await started()
    },
    read: (path) => readFileSync(machine.path(path), 'utf8'),
    async shell(commands, input = '') {
      const bash = ['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'bash', '-ec', `cd /srv; exec 2>&1; ${commands}`]
      const command = promisify(execFile)('nsenter', ['--all', `--target=${running.pid}`, ...bash], {
        maxBuffer: 1 << 26,
      })
      command.child.stdin.on('error', () => {}).end(input)
      return (await command.catch(({ stdout, stderr }) => Promise.reject(new Error(`${commands}\n${stdout}${stderr}`))))
        .stdout
    },
  }
  await started()
  return machine
}
