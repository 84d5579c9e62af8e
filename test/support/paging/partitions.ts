// Outages across a partition, for a hive and for the two servers of a plain pair. The machine `a` is the one that is
// cut off, and has the target on loopback.
import type { Rng } from '../../../src/core/base/rng.ts'
import { Site, type Page } from './site.ts'

const hosts = ['h0', 'localhost']
const keepFiringForS = 120
/** A scrape, an evaluation of each group in the alert's chain, and `for`. */
const noticedWithinS = 15 + 2 * 15 + 30
export const cutAtS = 150

/** Each kind of rule has a metric of its own. */
const kinds = {
  For: { rules: [{ alert: 'For', expr: 'lasting > 0', for: '30s' }], text: (isOn) => `lasting ${+isOn}` },
  Kept: {
    rules: [{ alert: 'Kept', expr: 'kept > 0', keep_firing_for: `${keepFiringForS}s` }],
    text: (isOn) => `kept ${+isOn}`,
  },
  Absent: {
    rules: hosts.map((host) => ({ alert: 'Absent', expr: `absent(alive{instance="${host}:80"})`, for: '30s' })),
    text: (isOn) => (isOn ? '' : 'alive 1'),
  },
  Sum: {
    rules: [
      { record: 'instance:summed:sum', expr: 'sum by (instance) (summed)' },
      { alert: 'Sum', expr: 'instance:summed:sum > 0' },
    ],
    text: (isOn) => `summed{part="0"} 0\nsummed{part="1"} ${+isOn}`,
  },
  Join: {
    rules: [{ alert: 'Join', expr: 'joined > on (instance) allowed' }],
    text: (isOn) => `allowed 0\njoined ${+isOn}`,
  },
  Event: {
    rules: [{ alert: 'Event', expr: 'increase(kills_total[45s]) > 0' }],
    text: (_, hasBegun) => `kills_total ${+hasBegun}`,
  },
}

/** Times are seconds since the start. The alert must not end before `firesUntilS`. */
type Outage = { kind: string; host: string; fromS: number; toS: number; firesUntilS: number }
export type Plan = {
  seed: number
  names: string[]
  groupIntervalMs: number
  cutS: number
  natsDelayS: number
  /** Whether `a` still reaches the targets and the pager, and only loses the other machines. */
  reachesOutside: boolean
  outages: Outage[]
}

export function drawPlan(rng: Rng, seed: number): Plan {
  const between = (least: number, most: number) => Math.round(least + rng.next() * (most - least))
  const cutS = between(20, 150)
  const outages = Object.keys(kinds).flatMap((kind) =>
    hosts.map((host) => {
      const fromS = cutAtS + between(-90, cutS + 15)
      const toS = fromS + (kind === 'Event' ? 30 : kind === 'Kept' ? between(35, 100) : between(80, 200))
      return { kind, host, fromS, toS, firesUntilS: toS + (kind === 'Kept' ? keepFiringForS : 0) }
    }),
  )
  return {
    seed,
    names: rng.chance(0.5) ? ['a', 'b'] : ['a', 'b', 'c'],
    groupIntervalMs: rng.chance(0.7) ? 5_000 : 120_000,
    cutS,
    natsDelayS: [0, 3, 20][between(0, 2)],
    reachesOutside: rng.chance(0.3),
    outages,
  }
}

export function setCut({ world }: Site, others: readonly string[], isCut: boolean, name = 'a') {
  for (const other of others) {
    world.network.setPartitioned(name, other, isCut)
    world.network.setPartitioned(other, name, isCut)
  }
}

/** What reaches the pager, with times in seconds since the start. */
export type Notified = Pick<Page, 'alert' | 'status'> & { atS: number; endsAtS: number }

/** The second server of the pair is undisturbed, and has a loopback of its own, on which nothing fails. */
export async function notificationsOf(plan: Plan, server: 'hive' | 'first' | 'second'): Promise<Notified[]> {
  const isHive = server === 'hive'
  const expose = (host: string) => () => {
    const nowS = (site.nowMs - startMs) / 1000
    const isVisible = server !== 'second' || host !== 'localhost'
    const own = plan.outages.filter((outage) => outage.host === host)
    const textOf = ({ kind, fromS, toS }: Outage) =>
      kinds[kind].text(isVisible && fromS <= nowS && nowS < toS, isVisible && fromS <= nowS)
    return own.map(textOf).join('\n')
  }
  const site = new Site({
    isHive,
    seed: plan.seed,
    groupIntervalMs: plan.groupIntervalMs,
    hosts: { h0: expose('h0'), localhost: expose('localhost') },
    rules: { '/rules.yml': Object.entries(kinds).map(([name, { rules }]) => ({ name, rules })) },
    ...(isHive && { names: plan.names, world: { replicas: plan.names.length } }),
  })
  const { clock } = site.world
  const [startMs, startWallMs] = [site.nowMs, clock.nowMs()]

  if (server !== 'second') {
    const outside = plan.reachesOutside ? [] : ['h0', 'pager']
    const others = [...site.names.slice(1), ...outside]
    // The pair's cable returns a little later, so that no page counts which it sends only by luck of its slots
    const backS = cutAtS + plan.cutS + (isHive ? 0 : 30)
    clock.after(cutAtS * 1000, () => setCut(site, others, true))
    clock.after(backS * 1000, () => setCut(site, others, false))
    if (isHive) {
      clock.after(cutAtS * 1000, () => site.world.nats.setCutOff('a', true))
      clock.after((backS + plan.natsDelayS) * 1000, () => site.world.nats.setCutOff('a', false))
    }
  }

  try {
    site.start()
    const lastS = Math.max(cutAtS + plan.cutS + 60, ...plan.outages.map(({ firesUntilS }) => firesUntilS))
    await site.pagesWithin(lastS + noticedWithinS + (2 * plan.groupIntervalMs) / 1000)
    if (process.env['EVENTS'] === '1' && isHive) console.log(site.world.log.join('\n'))
  } finally {
    site.world.end()
  }
  return site.pages.map(({ alert, status, atMs, endsAtMs }) => ({
    alert,
    status,
    atS: (atMs - startMs) / 1000,
    endsAtS: (endsAtMs - startWallMs) / 1000,
  }))
}

/** Finds the real outages for which the hive does worse than both servers of the pair together. */
export function problemsOf(plan: Plan, hive: readonly Notified[], pair: readonly Notified[][]): string[] {
  const problems: string[] = []
  for (const { kind, host, fromS, firesUntilS } of plan.outages) {
    const alert = `${kind} ${host}`
    const own = (all: readonly Notified[]) => all.filter((one) => one.alert === alert)
    const isPaged = (all: readonly Notified[]) =>
      own(all).findLast(({ atS }) => atS < fromS)?.status === 'firing' ||
      own(all).some(({ status, atS }) => status === 'firing' && atS >= fromS)
    // A false alert from before the outage may end until the outage is noticed
    const isEarly = ({ status, atS, endsAtS }: Notified) =>
      status === 'resolved' && endsAtS > fromS + noticedWithinS && endsAtS < firesUntilS && atS < firesUntilS

    if (pair.some(isPaged) && !isPaged(hive)) problems.push(`${alert} has not paged`)
    const early = own(hive).find(isEarly)
    if (early !== undefined && !pair.some((all) => own(all).some(isEarly)))
      problems.push(`${alert} was resolved at ${early.atS} s, before ${firesUntilS} s`)
    if (own(hive).at(-1)?.status === 'firing') problems.push(`${alert} was never resolved`)
  }
  return problems
}
