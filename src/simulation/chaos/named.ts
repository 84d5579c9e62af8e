// Causes faults in the user's own test installation: pauses or kills the given processes, while it writes to and
// queries the given nodes. Touches nothing else.
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../core/base/errors.ts'
import { largest } from '../../core/base/extremes.ts'
import { catchUp, catchUpMsMax, isSettled, until } from './catch-up.ts'
import { createClients, seriesPerClient } from './client.ts'
import { checkSamples, rangeSince, type Figures } from './findings.ts'
import type { Result } from './scenario.ts'
import { Timeline } from './timeline.ts'

/** The nodes and processes that the user has named on the command line, and what to do to them. */
export type Named = Readonly<{
  /** URLs of nodes, which belong to one hive. */
  nodes: readonly string[]
  pids: readonly number[]
  /** Whether processes are killed, because something restarts them; otherwise they are paused. */
  isKilled: boolean
  /** How long each fault lasts. */
  seconds: number
  onLine: (line: string) => void
}>

const pauseAfterFaultMs = 5_000
/** How long the hive may take to recover after a process was killed. */
const recoveryMsMax = 120_000

/** The reason why a process must not be touched; null if it may. */
export function refusal(pid: number): string | null {
  let command: string[]
  try {
    command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
  } catch {
    return `there is no process ${pid}, or this system does not tell what it is`
  }
  const [program = '', script = ''] = command.map((word) => basename(word))
  const isPromhive = program.startsWith('node') && /^promhive(\.[jt]s)?$/.test(script)
  if (program === 'nats-server' || isPromhive) return null
  return `process ${pid} is neither Promhive nor a nats-server: ${command.join(' ').slice(0, 80)}`
}

export async function runNamed({ nodes: urls, pids, isKilled, seconds, onLine }: Named): Promise<Result> {
  const timeline = new Timeline(onLine)
  const nodes = urls.map((url) => ({ name: new URL(url).host, url: url.replace(/\/$/, ''), isRunning: true }))
  // The clients' names include the time, because an earlier run may have written to the same hive
  const clients = createClients(nodes, `${timeline.startMs}-`)

  const paused = new Set<number>()
  // If the user interrupts this program, the processes must not stay paused
  const resumeAll = (): void => {
    for (const pid of paused) process.kill(pid, 'SIGCONT')
    paused.clear()
  }
  process.on('exit', resumeAll)

  const violations: string[] = []
  let figures: Partial<Figures> | null = null
  try {
    if (!(await isSettled(nodes))) throw new Error('the hive has something under way: see promhive cluster status')
    for (const client of clients) client.start()
    await until('a node takes samples', pauseAfterFaultMs * 2, () =>
      Promise.resolve(clients.every(({ acknowledged }) => acknowledged.length > 0)),
    )

    for (const pid of pids) {
      const endEvent = timeline.begin(String(pid), isKilled ? 'is killed' : 'stands still')
      if (!isKilled) paused.add(pid)
      process.kill(pid, isKilled ? 'SIGKILL' : 'SIGSTOP')
      await sleep(seconds * 1000)
      resumeAll()
      if (isKilled) await until('all nodes answer again', recoveryMsMax, () => isSettled(nodes))
      endEvent()
      await sleep(pauseAfterFaultMs)
    }

    const catchUpSeconds = await catchUp(nodes, clients)
    if (catchUpSeconds * 1000 >= catchUpMsMax)
      violations.push('the hive has not recovered: see promhive cluster status')
    await Promise.all(clients.map((client) => client.stop()))

    const range = rangeSince(timeline.startMs)
    const sampleChecks = []
    for (const node of nodes)
      sampleChecks.push(await checkSamples(node, clients, range, (problem) => violations.push(problem)))
    figures = {
      acknowledged: clients.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0) * seriesPerClient,
      lost: largest(sampleChecks.map(({ lost }) => lost)),
      wrong: largest(sampleChecks.map(({ wrong }) => wrong)),
      slowestWriteSeconds: largest(clients.map(({ slowestMs }) => slowestMs)) / 1000,
      catchUpSeconds,
    }
  } catch (thrown) {
    violations.push(`it could not go on: ${messageOf(thrown)}`)
  }

  resumeAll()
  process.off('exit', resumeAll)
  for (const client of clients) void client.stop()
  const about = `processes ${pids.join(', ')} ${isKilled ? 'are killed' : 'stand still'}, one after the other`
  return {
    name: 'named',
    about,
    startMs: timeline.startMs,
    endMs: Date.now(),
    events: timeline.events,
    figures,
    broken: violations,
    // There is no directory with logs and data to keep
    kept: '',
  }
}
