// Takes a site through one event, and compares what the hive and the pair send to their pagers.
//
//   event              ├───────────────────────────────┤ recovery
//   earlier outage ────┤
//   new outage         ├── both page ──┤ both resolve
import { setTimeout as sleep } from 'node:timers/promises'
import type { MachineEvent } from './events.ts'
import type { Pager, Status } from './pager.ts'
import { checkPager, checkSamples, checkSettled, remaining } from './recovery.ts'
import type { Site } from './site.ts'
import { heartbeat, type Outage } from './workload.ts'

export type Times = Readonly<{ hiveMs: number; pairMs: number }>
export type Row = Readonly<{
  page: Times
  resolution: Times
  heartbeatGap: Times
  recoveryMs: number
  problems: readonly string[]
}>
type Notified = Pick<Row, 'page' | 'resolution' | 'problems'>
/** A notification that is due. */
type Change = Readonly<{ alert: string; status: Status; sinceMs: number }>

const usualLaterMsMax = 30_000
/** How long the pair is waited for. It does not resolve an alert that one of its servers still finds. */
const pairMsMax = 60_000
/** A late hive is waited for this much longer, so that the table can say how late it is. */
const overtimeMs = 30_000
const recoveryMsMax = 180_000
/** Long enough for an evaluation and its notification. */
const quietMs = 10_000

export async function compareDuring(site: Site, event: MachineEvent): Promise<Row> {
  const { laterMsMax = usualLaterMsMax, blindsAServer = false } = event
  const { hive, pair } = site.pagers
  await prepare(site)

  const startMs = Date.now()
  site.note(`event: ${event.name}`)
  const problems: string[] = []
  const faults: Notified[] = []
  let repairMs = startMs
  for (const begin of [event.begin, ...(event.next ?? [])]) {
    const repair = await begin(site)
    const hasLasted = sleep(event.lastsMs ?? 0)
    faults.push(await compareNotifications(site, event))
    await hasLasted
    problems.push(...faults.at(-1)!.problems, ...((await event.check?.(site)) ?? []))

    site.note('repair')
    repairMs = Date.now()
    await repair()
  }
  problems.push(...(await recover(site, startMs)), ...(event.checkAfter?.(site, { startMs, repairMs }) ?? []))

  const endMs = Date.now()
  const heartbeatGap = {
    hiveMs: hive.longestHeartbeatGapMs(startMs, endMs),
    pairMs: pair.longestHeartbeatGapMs(startMs, endMs),
  }
  if (heartbeatGap.hiveMs > heartbeatGap.pairMs + laterMsMax)
    problems.push(`no heartbeat for ${seconds(heartbeatGap.hiveMs)}`)
  if (!blindsAServer) problems.push(...checkFalsePages(site, event, startMs))
  const [page, resolution] = (['page', 'resolution'] as const).map((kind) => ({
    hiveMs: Math.max(...faults.map((fault) => fault[kind].hiveMs)),
    pairMs: Math.max(...faults.map((fault) => fault[kind].pairMs)),
  }))
  return { page, resolution, heartbeatGap, recoveryMs: endMs - repairMs, problems }
}

/** To be called before the repair, because a notification that comes only afterwards does not count. */
async function compareNotifications(site: Site, event: MachineEvent): Promise<Notified> {
  const { laterMsMax = usualLaterMsMax } = event
  const { hive, pair } = site.pagers
  const { pages, resolutions } = await causeOutages(site, event)

  const hasHeartbeat = (): boolean => hive.heartbeatsMs().at(-1)! > resolutions.at(-1)!.sinceMs
  const problems = await remaining(() => (hasHeartbeat() ? [] : ['the heartbeat has stopped']), laterMsMax)

  const page = slowest(site, pages)
  problems.push(...checkDelays(site, [...pages, ...resolutions], laterMsMax))
  // The pair loses a page if it has forgotten to resolve the previous one. That is no excuse for the hive
  if (page.hiveMs === Infinity) problems.push('the hive has not sent all pages')
  if (pages.every((one) => delayMs(pair, one) === Infinity)) problems.push('the pair has sent no page to compare with')
  return { page, resolution: slowest(site, resolutions), problems }
}

export const seconds = (ms: number): string => (ms === Infinity ? 'never' : `${Math.round(ms / 1000)} s`)

async function prepare(site: Site): Promise<void> {
  const pages = setOutage(site, 'earlier', 'firing')
  const problems = await remaining(() => checkHive(site), recoveryMsMax)
  if (problems.length > 0) throw new Error(`before the event: ${problems.join('; ')}`)

  await waitFor(site, pages, 0)
  // An Alertmanager does not resolve a page of which its peer has not told it yet
  await sleep(2_000)
}

async function causeOutages(site: Site, event: MachineEvent): Promise<Record<'pages' | 'resolutions', Change[]>> {
  const { laterMsMax = usualLaterMsMax, buildUpMs = 0, restartsAll = false } = event
  const builtUpMs = Date.now() + buildUpMs
  const earlier = site.targets.outages.has('earlier') ? setOutage(site, 'earlier', 'resolved') : []
  const resolutions = restartsAll ? [] : earlier
  const pages: Change[] = []

  do {
    pages.push(...setOutage(site, 'new', 'firing'))
    await waitFor(site, pages, laterMsMax + overtimeMs)

    resolutions.push(...setOutage(site, 'new', 'resolved'))
    await waitFor(site, resolutions, laterMsMax + overtimeMs)
  } while (pages.at(-1)!.sinceMs < builtUpMs)
  return { pages, resolutions }
}

async function recover(site: Site, startMs: number): Promise<string[]> {
  const problems = await remaining(() => checkHive(site), recoveryMsMax)
  if (problems.length > 0) return problems

  // A node that has just returned may yet send what it believed during the event
  await sleep(quietMs)
  return [
    ...(await remaining(() => checkSamples(site, startMs), 30_000)),
    ...(await remaining(() => checkHive(site), recoveryMsMax)),
  ]
}

const checkHive = async (site: Site): Promise<string[]> => [
  ...(await checkSettled(site.machines)),
  ...checkPager(site, site.pagers.hive),
]

function setOutage(site: Site, outage: Outage, status: Status): Change[] {
  site.note(`the ${outage} outage ${status === 'firing' ? 'begins' : 'ends'}`)
  if (status === 'firing') site.targets.outages.add(outage)
  else site.targets.outages.delete(outage)
  return site.alertsOf(outage).map((alert) => ({ alert, status, sinceMs: Date.now() }))
}

const delayMs = (pager: Pager, { alert, status, sinceMs }: Change): number => pager.delayMs(alert, status, sinceMs)

/** Waits for the pair, and then until the hive has sent what the pair has. */
async function waitFor({ pagers: { hive, pair } }: Site, changes: readonly Change[], hiveMsMax: number): Promise<void> {
  const unsent = (pager: Pager): string[] =>
    changes.filter((change) => delayMs(pager, change) === Infinity).map(({ alert }) => alert)
  await remaining(() => unsent(pair), pairMsMax)
  await remaining(() => unsent(hive).filter((alert) => !unsent(pair).includes(alert)), hiveMsMax)
}

function slowest({ pagers: { hive, pair } }: Site, changes: readonly Change[]): Times {
  const slowestOf = (pager: Pager): number => Math.max(...changes.map((change) => delayMs(pager, change)))
  return { hiveMs: slowestOf(hive), pairMs: slowestOf(pair) }
}

function checkDelays({ pagers: { hive, pair } }: Site, changes: readonly Change[], laterMsMax: number): string[] {
  const late = changes.filter((change) => delayMs(hive, change) > delayMs(pair, change) + laterMsMax)
  return late.map(
    (one) => `${one.alert} ${one.status}: hive ${seconds(delayMs(hive, one))}, pair ${seconds(delayMs(pair, one))}`,
  )
}

/**
 * Finds resolutions of alerts that have never ended, and pages without an outage, unless the pair has sent them too.
 */
function checkFalsePages(site: Site, { blindSpot }: MachineEvent, startMs: number): string[] {
  const lasting = [heartbeat, ...site.alertsOf('lasting')]
  const passing = [...site.alertsOf('earlier'), ...site.alertsOf('new')]
  if (blindSpot !== undefined) passing.push(`BlindSpot ${blindSpot}`)
  const falseOf = ({ pages }: Pager): Set<string> => {
    const judged = pages.filter(({ atMs, alert }) => atMs >= startMs && !passing.includes(alert))
    const wrong = judged.filter(({ alert, status }) => status === (lasting.includes(alert) ? 'resolved' : 'firing'))
    return new Set(wrong.map(({ alert, status }) => `${alert} was falsely ${status}`))
  }
  return [...falseOf(site.pagers.hive).difference(falseOf(site.pagers.pair))]
}
