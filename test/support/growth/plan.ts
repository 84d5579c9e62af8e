// The steps that can be applied to a hive under load. A plan lists them, such as `nodes 3; load 1e6; rounds 2`.
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../processes.ts'
import { newestBlockEndMs, seriesInBlocksAfter } from './blocks.ts'
import type { Nodes } from './nodes.ts'
import type { Observe } from './observations.ts'
import { routings, type Routing, type Senders } from './senders.ts'

export type Stage = Readonly<{
  nodes: Nodes
  senders: Senders
  observe: Observe
  intervalMs: number
  /** The time range of a block. */
  blockMs: number
  waitMs: number
}>
export type Step = Readonly<{ text: string; name: string; run: (stage: Stage) => Promise<void> }>

const pollEveryMs = 1_000

export function parseRouting(text: string): Routing {
  const routing = routings.find((one) => one === text)
  if (routing === undefined) throw new Error(`the routing must be ${routings.join(' or ')}, not ${text}`)
  return routing
}

/** The steps that take a number. */
const numbered: Record<string, (stage: Stage, number: number) => Promise<unknown>> = {
  async nodes({ nodes }, count) {
    while (nodes.all.length < count) await nodes.add()
    await nodes.settle()
  },
  // The first sample of a series costs much more than later ones, so that round is part of this step
  async load({ senders, intervalMs }, series) {
    senders.growTo(series)
    await sleep(intervalMs)
  },
  rounds: ({ intervalMs }, count) => sleep(count * intervalMs),
  async reshard({ nodes, observe }, count) {
    await nodes.command('reshard', String(count))
    const { shards } = await nodes.status()
    if (shards.length !== count) observe().problem(`the hive has ${shards.length} of ${count} shards`)
  },
  kill: ({ nodes }, number) => nodes.stop(nodes.all[number - 1], 'SIGKILL'),
  stop: ({ nodes }, number) => nodes.stop(nodes.all[number - 1], 'SIGTERM'),
  async start({ nodes }, number) {
    await nodes.start(nodes.all[number - 1])
    await nodes.settle()
  },
  async drain({ nodes }, number) {
    const node = nodes.all[number - 1]
    node.withdraw()
    await nodes.command('drain', '--force', node.name)
    await nodes.stop(node, 'SIGTERM')
    await nodes.settle()
  },
}

/** Waits for the next cut of a window that has samples of all series. */
async function cut({ nodes, senders, observe, blockMs, waitMs }: Stage): Promise<void> {
  const previousEndMs = await until('the blocks can be read', () => newestBlockEndMs(nodes))
  const afterMs = Math.max(previousEndMs, senders.completeAtMs)

  // A window is cut half a block range after its end
  const cutMs = 1.5 * blockMs + waitMs
  const series = await until('each replica is cut', () => seriesInBlocksAfter(nodes, afterMs), cutMs, pollEveryMs)
  if (series < senders.series) observe().problem(`the new blocks have ${series} of ${senders.series} series`)
  else observe().note(`the new blocks have ${series} series`)
}

function parseStep(text: string): Step {
  const [name, argument] = text.split(/\s+/)
  if (text === 'cut') return { text, name, run: cut }
  if (name === 'route') {
    const routing = parseRouting(argument)
    return { text, name, run: async ({ senders }) => void (senders.routing = routing) }
  }
  if (!Object.hasOwn(numbered, name) || !(Number(argument) > 0)) throw new Error(`there is no step "${text}"`)
  return { text, name, run: async (stage) => void (await numbered[name](stage, Number(argument))) }
}

/** Throws for an unknown step, so that a typo does not end a run after many minutes. */
export const parsePlan = (plan: string): Step[] =>
  plan
    .split(';')
    .map((text) => text.trim())
    .filter((text) => text !== '')
    .map(parseStep)
