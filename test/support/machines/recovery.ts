// What must hold once all faults have ended. Each check returns its problems.
import { setTimeout as sleep } from 'node:timers/promises'
import { clusterStatus, samples } from '../../../src/simulation/chaos/node-api.ts'
import { ports } from './deployment.ts'
import type { Machine } from './machine.ts'
import type { Pager } from './pager.ts'
import type { Site } from './site.ts'
import { localEvent } from './workload.ts'

/** Newer samples may still be on their way. */
const inFlightMs = 10_000

/** Repeats a check until it finds no problem. @returns the problems that remain at the deadline. */
export async function remaining(check: () => Promise<string[]> | string[], timeoutMs: number): Promise<string[]> {
  const deadlineMs = Date.now() + timeoutMs
  for (;;) {
    const problems = await Promise.try(check).catch((thrown) => [String(thrown)])
    if (problems.length === 0 || Date.now() > deadlineMs) return problems
    await sleep(2_000)
  }
}

export async function checkSettled(machines: readonly Machine[]): Promise<string[]> {
  const problems: string[] = []
  for (const machine of machines) {
    const { settled, cutOff, recordsKept, nodes, underWay } = await clusterStatus(await machine.url(ports.node))
    const alive = nodes.filter((node) => node.alive).length
    if (!settled || cutOff || recordsKept > 0 || alive < machines.length)
      problems.push(`${machine.name} has not settled: ${JSON.stringify({ cutOff, recordsKept, alive, underWay })}`)
  }
  return problems
}

/** The real alerts are firing, and no others. */
export function checkPager(site: Site, pager: Pager): string[] {
  const real = site.realAlerts()
  // The resolution of the event waits for the long `group_interval` of its route
  const firing = pager.firing().difference(new Set([localEvent]))
  return Array.from(
    real.symmetricDifference(firing),
    (alert) => `${alert} is ${real.has(alert) ? 'not' : 'still'} firing`,
  )
}

/**
 * All nodes have the same samples, among them the acknowledged ones. A node with all shards responds from its own
 * replicas.
 */
export async function checkSamples(
  { machines, sender }: Pick<Site, 'machines' | 'sender'>,
  startMs: number,
): Promise<string[]> {
  const endMs = Date.now() - inFlightMs
  const query = `{__name__=~".+"}[${endMs - startMs}ms] @ ${endMs / 1000}`
  const responses = await Promise.all(machines.map(async (machine) => samples(await machine.url(ports.node), query)))
  const problems: string[] = []

  const stored = responses.map(
    (all) => new Set(all.flatMap(({ metric, values }) => values.map((one) => JSON.stringify([metric, one])))),
  )
  const union = stored.reduce((all, one) => all.union(one))
  if (union.size === 0) problems.push('no node has a sample')
  for (const [i, { name }] of machines.entries()) {
    const missing = [...union.difference(stored[i])]
    if (missing.length > 0)
      problems.push(`${name} lacks ${missing.length} samples of other nodes, such as ${missing[0]}`)
  }

  const pushed = new Map(responses[0].find(({ metric }) => metric['__name__'] === 'pushed_errors')?.values)
  const lost = sender?.acknowledged.filter((timeMs) => timeMs > startMs && timeMs <= endMs && !pushed.has(timeMs)) ?? []
  if (lost.length > 0)
    problems.push(`${lost.length} acknowledged writes are lost, the first at ${new Date(lost[0]).toISOString()}`)
  return problems
}
