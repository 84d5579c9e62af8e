// Causes faults in the user's own test installation: pauses or kills the given processes, while it writes to and
// queries the given nodes. Touches nothing else.
import { readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { messageOf } from '../../core/base/errors.ts'
import { largest } from '../../core/base/extremes.ts'
import { catchUp, catchUpMsMax, isSettled, until } from './catch-up.ts'
import { Client, seriesOfClient } from './client.ts'
import { checkSamples, type Figures } from './findings.ts'
import type { Result } from './scenario.ts'
import { Timeline } from './timeline.ts'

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

/** The pause after each fault. */
const restMs = 5_000
/** How long the hive may take to recover after a process was killed. */
const backMsMax = 120_000

/** The reason why a process must not be touched; null if it may. */
export function refusal(pid: number): string | null {
  let command: string[]
  try {
    command = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
  } catch {
    return `there is no process ${pid}, or this system does not tell what it is`
  }
  const [program = '', script = ''] = command.map((word) => basename(word))
  if (program === 'nats-server' || (program.startsWith('node') && /^promhive(\.[jt]s)?$/.test(script))) return null
  return `process ${pid} is neither Promhive nor a nats-server: ${command.join(' ').slice(0, 80)}`
}

export async function runNamed({ nodes: urls, pids, isKilled, seconds, onLine }: Named): Promise<Result> {
  const timeline = new Timeline(onLine)
  const nodes = urls.map((url) => ({ name: new URL(url).host, url: url.replace(/\/$/, ''), isRunning: true }))
  // Names of this run only, because an earlier run may have written to the same hive
  const clients = ['0', '1'].map(
    (name, i) =>
      new Client(`${timeline.startMs}-${name}`, () => [...nodes.slice(i), ...nodes.slice(0, i)].map(({ url }) => url)),
  )
  const paused = new Set<number>()
  // If the user interrupts this program, the processes must not stay paused
  const resumeAll = (): void => {
    for (const pid of paused) process.kill(pid, 'SIGCONT')
    paused.clear()
  }
  process.on('exit', resumeAll)
  /** The violations that were found. */
  const broken: string[] = []
  let figures: Partial<Figures> | null = null
  try {
    if (!(await isSettled(nodes))) throw new Error('the hive has something under way: see promhive cluster status')
    for (const client of clients) client.start()
    await until('a node takes samples', restMs * 2, () =>
      Promise.resolve(clients.every(({ acknowledged }) => acknowledged.length > 0)),
    )
    for (const pid of pids) {
      const over = timeline.begin(String(pid), isKilled ? 'is killed' : 'stands still')
      if (!isKilled) paused.add(pid)
      process.kill(pid, isKilled ? 'SIGKILL' : 'SIGSTOP')
      await sleep(seconds * 1000)
      resumeAll()
      if (isKilled) await until('all nodes answer again', backMsMax, () => isSettled(nodes))
      over()
      await sleep(restMs)
    }
    const catchUpSeconds = await catchUp(nodes, clients)
    if (catchUpSeconds * 1000 >= catchUpMsMax) broken.push('the hive has not recovered: see promhive cluster status')
    await Promise.all(clients.map((client) => client.stop()))
    const range = `${Math.ceil((Date.now() - timeline.startMs) / 1000) + 5}s`
    const checked = []
    for (const node of nodes) checked.push(await checkSamples(node, clients, range, (problem) => broken.push(problem)))
    figures = {
      acknowledged: clients.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0) * seriesOfClient,
      lost: largest(checked.map(({ lost }) => lost)),
      wrong: largest(checked.map(({ wrong }) => wrong)),
      slowestWriteSeconds: largest(clients.map(({ slowestMs }) => slowestMs)) / 1000,
      catchUpSeconds,
    }
  } catch (thrown) {
    broken.push(`it could not go on: ${messageOf(thrown)}`)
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
    broken,
    // There is no directory with logs and data to keep
    kept: '',
  }
}
