// Measures what the nodes of a hive, their NATS servers and this process use in each step. Needs Linux.
import { readFileSync } from 'node:fs'
import { cpuOf, mebibytesOf } from '../usage.ts'
import type { Nodes } from './nodes.ts'

type ByProgram = { nodes: number; nats: number }
export type Usage = Readonly<{
  seconds: number
  /** `load` is this process. */
  cpuSeconds: Readonly<ByProgram & { load: number }>
  /** The highest sum of resident memory. */
  peakMebibytes: Readonly<ByProgram>
  /** Includes the traffic of all other programs in the network namespace. */
  loopbackBytes: number
}>

/** A process that ends takes its counters with it, so its last moments since a poll are not counted. */
const pollEveryMs = 1_000

const totals = () => ({
  timeMs: performance.now(),
  loadSeconds: cpuOf(process.pid),
  loopbackBytes: Number(/\blo:\s*(\d+)/.exec(readFileSync('/proc/net/dev', 'utf8'))![1]),
})

export class Meter {
  readonly #nodes: Nodes
  readonly #timer = setInterval(() => this.#poll(), pollEveryMs)
  readonly #cpuSecondsByPid = new Map<number, number>()
  #start = totals()
  #cpuSeconds: ByProgram = { nodes: 0, nats: 0 }
  #peakMebibytes: ByProgram = { nodes: 0, nats: 0 }

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  /** The usage since the last call. */
  take(): Usage {
    this.#poll()
    const end = totals()
    const usage = {
      seconds: (end.timeMs - this.#start.timeMs) / 1000,
      cpuSeconds: { ...this.#cpuSeconds, load: end.loadSeconds - this.#start.loadSeconds },
      peakMebibytes: this.#peakMebibytes,
      loopbackBytes: end.loopbackBytes - this.#start.loopbackBytes,
    }
    this.#start = end
    this.#cpuSeconds = { nodes: 0, nats: 0 }
    this.#peakMebibytes = { nodes: 0, nats: 0 }
    return usage
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #poll(): void {
    const running = this.#nodes.all.filter(({ process }) => !process.ended)
    const nodePids = running.map(({ process }) => process.pid)
    const natsPids = running.flatMap(({ natsPid }) => natsPid ?? [])
    this.#add('nodes', nodePids)
    this.#add('nats', natsPids)
  }

  #add(program: keyof ByProgram, pids: readonly number[]): void {
    let mebibytes = 0
    for (const pid of pids) {
      try {
        const seconds = cpuOf(pid)
        this.#cpuSeconds[program] += seconds - (this.#cpuSecondsByPid.get(pid) ?? 0)
        this.#cpuSecondsByPid.set(pid, seconds)
        mebibytes += mebibytesOf(pid, 'VmRSS')
      } catch (thrown) {
        const hasJustEnded = thrown.code === 'ENOENT' || thrown.code === 'ESRCH'
        if (!hasJustEnded) throw thrown
      }
    }
    this.#peakMebibytes[program] = Math.max(this.#peakMebibytes[program], mebibytes)
  }
}

/** The most CPU time for which one task has held up the main thread of a running node, since that node's start. */
export async function longestTaskMs(nodes: Nodes): Promise<number> {
  const textOf = async ({ url }) => (await fetch(`${url}/metrics`, { signal: AbortSignal.timeout(10_000) })).text()
  const texts = await Promise.all(nodes.up.map((node) => textOf(node).catch(() => '')))
  const matches = texts.join('\n').matchAll(/^promhive_loop_held_longest_cpu_seconds\{.*\} (\S+)$/gm)
  return Math.max(0, ...matches.map(([, seconds]) => Number(seconds) * 1000))
}
