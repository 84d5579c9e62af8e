// The figures of a generated history, second by second. It shares no code with the reports.
import { expect } from 'vitest'
import { timezone, type GeneratedTarget, type History } from './generated-history.ts'

const [unknown, up, down, maintenance] = [0, 1, 2, 3]

function statesBySecond({ checks, marks }: GeneratedTarget, start: number, end: number): Uint8Array {
  const states = new Uint8Array(end - start)
  for (const [i, { at, interval, result }] of checks.entries()) {
    if (result === null) continue
    const until = Math.min(at + 2 * interval, checks[i + 1]?.at ?? Infinity, end)
    for (let second = Math.max(at, start); second < until; second++) {
      const isMarked = result === 0 && marks.some((mark) => mark.start <= second && second < mark.end)
      states[second - start] = result === 1 ? up : isMarked ? maintenance : down
    }
  }
  return states
}

function durationsOf(states: Uint8Array) {
  const ms = [0, 0, 0, 0]
  for (let i = 0; i < states.length; i++) ms[states[i]] += 1000
  return { upMs: ms[up], downMs: ms[down], maintenanceMs: ms[maintenance], unknownMs: ms[unknown] }
}

function outagesOf(states: Uint8Array, start: number) {
  const outages: { startMs: number; endMs: number }[] = []
  for (let i = states.indexOf(down); i >= 0; i = states.indexOf(down, i)) {
    const startMs = (start + i) * 1000
    while (states[i] === down) i++
    outages.push({ startMs, endMs: (start + i) * 1000 })
  }
  return outages
}

/** @param start a whole hour, like `end`. */
export function expectedFigures(history: History, start = history.start, end = history.end) {
  const dateOf = new Intl.DateTimeFormat('sv', { timeZone: timezone })
  const hours = Array.from({ length: (end - start) / 3600 }, (_, i) => start + i * 3600)
  const days = Array.from(
    Map.groupBy(hours, (at) => dateOf.format(at * 1000)),
    ([date, own]) => ({
      date,
      startMs: own[0] * 1000,
      endMs: (own.at(-1)! + 3600) * 1000,
    }),
  )

  const targets = history.targets.flatMap((target) => {
    const states = statesBySecond(target, start, end)
    const firstKnown = states.findIndex((state) => state !== unknown)
    if (firstKnown < 0) return []
    const outages = outagesOf(states, start)
    const figures = {
      name: target.name,
      kind: target.kind,
      dataStartMs: (start + firstKnown) * 1000,
      lastCheckMs: target.checks.findLast(({ at, result }) => at < end && result !== null)!.at * 1000,
      total: durationsOf(states),
      days: days.map(({ startMs, endMs }) =>
        durationsOf(states.subarray(startMs / 1000 - start, endMs / 1000 - start)),
      ),
      outageCount: outages.length,
      longestOutage: outages.toSorted((a, b) => b.endMs - b.startMs - (a.endMs - a.startMs))[0] ?? null,
    }
    return [{ figures, outages }]
  })
  return { start, end, days, targets: targets.sort((a, b) => (a.figures.name < b.figures.name ? -1 : 1)) }
}

export async function getData(url: string, path: string, parameters, headers = {}) {
  const response = await fetch(`${url}/api/promhive/${path}?${new URLSearchParams(parameters)}`, { headers })
  const { data, error } = await response.json()
  if (!response.ok) throw new Error(`${response.status} ${error}`)
  return data
}

/** Compares every figure of a server's report, and every outage. */
export async function expectReport(url: string, { start, end, days, targets }: ReturnType<typeof expectedFigures>) {
  const period = { since: String(start), until: String(end), timezone }
  const report = await getData(url, 'availability', period)
  expect(report.days).toEqual(days)
  expect(report.targets.map(({ name }) => name)).toEqual(targets.map(({ figures }) => figures.name))

  for (const [i, { figures, outages }] of targets.entries()) {
    expect(report.targets[i]).toMatchObject(figures)
    const list = await getData(url, 'availability/outages', { ...period, target: report.targets[i].id })
    const unmarked = list.outages.filter(({ maintenanceId }) => maintenanceId === null).reverse()
    expect(unmarked).toMatchObject(outages)
  }
}

export async function markMaintenance(url: string, { targets }: History): Promise<void> {
  for (const { labels, start, end } of targets.flatMap(({ marks }) => marks)) {
    const body = JSON.stringify({ labels, startMs: start * 1000, endMs: end * 1000, author: 'ana', reason: 'upgrade' })
    const headers = { 'Content-Type': 'application/json' }
    const response = await fetch(`${url}/api/promhive/maintenance`, { method: 'POST', headers, body })
    expect(response.status, await response.text()).toBe(200)
  }
}
