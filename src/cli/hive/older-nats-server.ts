// Until 0.6.0, `npm run hive` started a separate nats-server beside its nodes. An existing hive cannot switch to NATS
// servers that its nodes manage, so a directory from that time keeps its separate server. Any version of nats-server
// with JetStream works.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Child } from '../../simulation/chaos/children.ts'
import { onPath } from '../../simulation/chaos/on-path.ts'

const startMsMax = 60_000
const pollEveryMs = 50

const storeDirectory = (directory: string): string => join(directory, 'nats')

export const hasSeparateNats = (directory: string): boolean => existsSync(storeDirectory(directory))

/** The server listens on a free port of loopback. */
export function startSeparateNats(directory: string): Child {
  const program = onPath('nats-server')
  if (program === null)
    throw new Error('A hive needs NATS, and there is no nats-server on the PATH: see https://nats.io/download')

  // Two servers on one store would damage it
  const store = storeDirectory(directory)
  const pidFile = join(store, 'nats-server.pid')
  const pid = existsSync(pidFile) ? Number(readFileSync(pidFile, 'utf8')) : null
  if (pid !== null && pid > 0 && isNatsServer(pid))
    throw new Error(`A nats-server runs on ${store} already, as process ${pid}. End it first: kill ${pid}`)

  // The port -1 lets the server choose one, which `waitForUrl` reads from its log
  const flags = ['--addr', '127.0.0.1', '--port', '-1', '--jetstream', '--store_dir', store, '--pid', pidFile]
  return new Child('nats-server', program, flags, join(store, 'nats-server.log'))
}

/** Waits until the server is ready, and returns the URL for its clients. */
export async function waitForUrl(server: Child): Promise<string> {
  for (let waitedMs = 0; waitedMs < startMsMax && server.running; waitedMs += pollEveryMs) {
    const output = server.output()
    const address = /Listening for client connections on (\S+)/.exec(output)?.[1]
    if (address !== undefined && output.includes('Server is ready')) return `nats://${address}`
    await sleep(pollEveryMs)
  }
  throw new Error(`nats-server does not start; it said in ${server.log}:\n${server.lastLines()}`)
}

/** Without /proc, every running process counts as a nats-server. */
function isNatsServer(pid: number): boolean {
  try {
    // Signal 0 only tests whether the process exists
    process.kill(pid, 0)
  } catch {
    return false
  }
  const commandLine = `/proc/${pid}/cmdline`
  return !existsSync(commandLine) || readFileSync(commandLine, 'utf8').includes('nats-server')
}
