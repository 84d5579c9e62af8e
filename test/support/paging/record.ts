// Compares the record of incidents on each server of the paging simulation with what the pager has received, and with
// the other servers.
import { incidentStates, type Incident } from '../../../protocols/http/incidents.ts'
import { eventKinds } from './events.ts'
import type { Observed } from './judge.ts'
import type { PagingPlan } from './plan.ts'
import { alertOf, type Page, type Site } from './site.ts'

type Problem = { atMs: number; alert: string; text: string }

/** The facts of the last moments may be on their way. */
const inFlightMs = 1_000

/** All incidents of each running server. */
export async function recordsOf({ world, names }: Site): Promise<Map<string, Incident[]>> {
  const everything = { startMs: -Infinity, endMs: Infinity, selectors: [], receiver: '', states: incidentStates }
  const recordOf = async (name: string): Promise<[string, Incident[]]> => {
    const reader = await world
      .server(name)
      .incidents.reader({ scope: null, samples: { select: async () => [], gapMs: 0 } })
    const { incidents } = await reader.list(everything, 1_000, '')
    return [
      name,
      await Promise.all(
        incidents.filter(({ labels }) => labels.unrouted === undefined).map(({ id }) => reader.get(id)),
      ),
    ]
  }
  return new Map(await world.run(Promise.all(names.filter((name) => world.server(name) !== null).map(recordOf))))
}

/** @param nowMs the wall time at which the records were read. */
export function recordProblems(
  plan: PagingPlan,
  observed: Observed,
  records: ReadonlyMap<string, Incident[]>,
  nowMs: number,
): Problem[] {
  const problems: Problem[] = []
  const isRecent = ({ timeline }: Incident) => timeline.some(({ atMs }) => Math.abs(nowMs - atMs) < inFlightMs)
  const changing = new Set(
    [...records.values()]
      .flat()
      .filter(isRecent)
      .map(({ id }) => id),
  )
  const [first] = records.values()
  // After the clock was set back, ALERTS shows the samples from before, and the last of them for one more lookback
  const allowances = plan.events.flatMap((event) => eventKinds[event.kind].allowances(event, plan))
  const shownMs = plan.events.some(({ kind }) => kind === 'the clock is set back') ? 300_000 : 0
  const hasSamples = !allowances.some(({ kind, toMs }) => kind === 'gap' && toMs + shownMs >= plan.endMs)
  for (const [node, incidents] of records) {
    const report = (alert: string, text: string, atMs = plan.endMs) =>
      problems.push({ atMs, alert, text: `record of ${node}: ${text}` })
    for (const [one, other] of [
      [incidents, first],
      [first, incidents],
    ])
      // prettier-ignore
      for (const incident of one.filter(({ id }) => !changing.has(id)))
        if (JSON.stringify(incident) !== JSON.stringify(other.find(({ id }) => id === incident.id)))
          report(alertOf(incident.labels), `${incident.id} differs from that of another node`)
    const firing = incidents.filter(({ state }) => state === 'firing').map(({ labels }) => alertOf(labels))
    for (const alert of new Set([...firing, ...observed.listed])) {
      const count = firing.filter((one) => one === alert).length
      const isChanging = incidents.some(({ id, labels }) => changing.has(id) && alertOf(labels) === alert)
      if (count !== Number(observed.listed.includes(alert)) && !isChanging && hasSamples)
        report(alert, `${count} incidents are firing, unlike ALERTS`)
    }
    if (!plan.isSeparate) compareNotifications(plan, observed.pages, incidents, report)
    else if (incidents.some(({ receivers }) => receivers.length > 0))
      report('none', 'has notifications of a separate Alertmanager')
  }
  return problems
}

function compareNotifications(plan: PagingPlan, pages: readonly Page[], incidents: Incident[], report): void {
  const unmatched = new Set(
    incidents.flatMap((incident) =>
      incident.timeline.flatMap((event) =>
        event.kind === 'notified' && event.receiver === 'pager' && event.outcome === 'sent'
          ? [{ ...event, incident }]
          : [],
      ),
    ),
  )
  const allowances = plan.events.flatMap((event) => eventKinds[event.kind].allowances(event, plan))
  const hasClockStep = plan.events.some(({ kind }) => kind.startsWith('the clock is set'))
  // A notification is recorded when the pager has responded, so a server that ends before that cannot know of it
  const mayBeUnknown = ({ atMs, delayMs }: Page) =>
    atMs + delayMs + inFlightMs > plan.endMs ||
    allowances.some(({ kind, fromMs, toMs }) =>
      kind === 'forgotten'
        ? atMs >= fromMs - delayMs && atMs <= toMs
        : kind === 'abrupt' && atMs <= fromMs && fromMs <= atMs + delayMs + inFlightMs,
    ) ||
    (delayMs > 0 &&
      plan.events.some(
        ({ kind, fromMs }) => kind !== 'the pager is slow' && atMs <= fromMs && fromMs <= atMs + delayMs,
      ))
  const opened = new Map<string, Incident>()
  for (const page of pages) {
    const { alert, status, atMs } = page
    const candidates = [...unmatched].filter((one) => alertOf(one.incident.labels) === alert && one.status === status)
    const distanceMs = (one) => Math.abs(one.atMs - page.wallMs - page.delayMs)
    const [event] = candidates.filter((one) => distanceMs(one) < 3_000).sort((a, b) => distanceMs(a) - distanceMs(b))
    if (event === undefined && !mayBeUnknown(page)) report(alert, `lacks the notification that it is ${status}`, atMs)
    if (event === undefined) continue
    unmatched.delete(event)
    const { incident } = event
    if (status === 'resolved' && opened.has(alert) && incident.state !== 'resolved')
      report(alert, `${incident.id} is not resolved`, atMs)
    if (status === 'resolved' && !hasClockStep && page.endsAtMs !== incident.endMs)
      report(alert, `${incident.id} has another end`, atMs)
    if (status === 'firing' && !opened.has(alert) && !hasClockStep && page.startsAtMs !== incident.firedMs)
      report(alert, `${incident.id} fired at another time`, atMs)
    if (status === 'firing') opened.set(alert, incident)
    else opened.delete(alert)
  }
  for (const { incident, status, atMs } of unmatched) {
    const isLate = pages.some(
      (page) => page.alert === alertOf(incident.labels) && page.status === status && mayBeUnknown(page),
    )
    if (!isLate)
      report(alertOf(incident.labels), `has a notification that it is ${status} at ${atMs}, which the pager lacks`)
  }
}
