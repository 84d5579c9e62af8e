// A machine for real services, with its own processes, mounts, /run, loopback and control groups. So its programs can
// use their usual ports and sockets, and reach nothing else. It needs root.
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { Process, temporaryDirectory, until } from '../processes.ts'

/** The control groups of this process, with the arguments that mount their hierarchies. */
function ownControlGroups() {
  const isUnified = existsSync('/sys/fs/cgroup/cgroup.controllers')
  return readFileSync('/proc/self/cgroup', 'utf8')
    .trim()
    .split('\n')
    .map((line) => {
      const [, controllers, path] = line.split(':')
      const folder = controllers.replace('name=', '') || (isUnified ? '' : 'unified')
      const mountPoint = join('/sys/fs/cgroup', folder)
      const options = controllers.startsWith('name=') ? `none,${controllers}` : controllers
      const type = controllers === '' ? 'cgroup2' : `cgroup -o ${options}`
      return {
        directory: join(mountPoint, path),
        mount: `mkdir -p ${mountPoint} && mount -t ${type} none ${mountPoint}`,
      }
    })
}

function removeControlGroup(directory: string): void {
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    if (entry.isDirectory()) removeControlGroup(join(directory, entry.name))
  rmdirSync(directory)
}

export async function startSandbox() {
  const home = temporaryDirectory()
  const hierarchies = ownControlGroups()
  // Below those of the test, whose limits so still apply
  const groups = hierarchies.map(({ directory }) => join(directory, basename(home.path)))
  for (const group of groups) {
    mkdirSync(group)
    // In version 1, a new set has no CPUs and admits no process
    for (const file of ['cpuset.cpus', 'cpuset.mems'])
      if (existsSync(join(group, file))) writeFileSync(join(group, file), readFileSync(join(dirname(group), file)))
  }
  const joinGroups = groups.map((group) => `echo $$ > ${group}/cgroup.procs`).join(' && ')

  const setup = [
    'ip link set lo up',
    'mount -t tmpfs none /run',
    'umount -R /sys/fs/cgroup',
    'mount -t sysfs none /sys',
    'mount -t tmpfs none /sys/fs/cgroup',
    ...hierarchies.map(({ mount }) => mount),
    'echo ready',
    // As the first process, this shell also collects the orphans
    'while :; do sleep 3600; done',
  ]
  const unshare = 'unshare --net --mount --pid --cgroup --uts --fork --kill-child --mount-proc'
  const holder = new Process('sh', ['-c', `${joinGroups} && exec ${unshare} bash -c "$0"`, setup.join(' && ')])
  await until('the sandbox is ready', () => holder.log.includes('ready') || Promise.reject(new Error(holder.log)))
  const firstPid = readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, 'utf8').trim()
  const enter = `nsenter --target ${firstPid} --net --mount --pid --cgroup --uts --wdns=${home.path}`
  const inside = (command: string): string[] => ['-c', `${joinGroups} && exec ${enter} sh -c "$0"`, command]

  /** Runs a shell command in the sandbox's directory, and returns its output. */
  const run = async (command: string): Promise<string> =>
    (await promisify(execFile)('sh', inside(command), { maxBuffer: 64 << 20, timeout: 120_000 })).stdout

  return {
    path: home.path,
    firstPid,
    run,
    write(name: string, text: string): void {
      mkdirSync(dirname(join(home.path, name)), { recursive: true })
      writeFileSync(join(home.path, name), text)
    },
    /** Starts a program, whose output goes to `NAME.log`. */
    start: (name: string, command: string) => run(`${command} >> ${name}.log 2>&1 < /dev/null & echo $! > ${name}.pid`),
    stop: (name: string, signal = 'TERM') =>
      run(`pid=$(cat ${name}.pid); kill -${signal} $pid; while [ -d /proc/$pid ]; do sleep 0.1; done`),
    /** Ends all its processes. */
    async close(): Promise<void> {
      await holder.stop('SIGKILL')
      for (const group of groups) await until(`${group} is removed`, () => removeControlGroup(group) ?? true)
      home.remove()
    },
  }
}

export type Sandbox = Awaited<ReturnType<typeof startSandbox>>
