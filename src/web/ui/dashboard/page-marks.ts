// Loads marks once for all panels of a page. Marks are the events that graphs draw: restarts, new versions and firing
// alerts. Each panel shows the marks of the targets that its queries select.
import { useEffect, useState } from 'preact/hooks'
import type { PanelKind } from '../../../../protocols/http/dashboards/dashboards.ts'
import { useLoad } from '../server/load.ts'
import type { FoundMarks, PageMarks } from './find-marks.ts'
import type { Mark } from './marks.ts'
import { compile, isQuick } from './patterns/patterns.ts'
import type { PanelRequest, Shown } from './queries.ts'

/** With more marks than this, a panel shows only their number. */
const marksMax = 20

/** Marks are loaded this much later, so that the queries of the panels go first. */
const loadDelayMs = 1_000
const stepCount = 250
const stepMsMin = 15_000
/** Marks are loaded again when the end of the range has moved by this part of a step, but at least by `stepMsMin`. */
const reloadsPerStep = 20
const cachedPanelsMax = 1000
const noneFound: FoundMarks = { marks: [], posted: [], gaps: [] }

/** `shown` is the page's time range. The result's `gaps` are the server's warnings that data is missing. */
export function usePageMarks(shown: Shown, isOn: boolean): FoundMarks {
  const [isDelayOver, setDelayOver] = useState(false)
  useEffect(() => void setTimeout(() => setDelayOver(true), loadDelayMs), [])

  const { startMs, endMs } = shown
  const stepSeconds = Math.ceil((endMs - startMs) / stepCount / 1000)
  const stepMs = Math.max(stepMsMin, stepSeconds * 1000)

  // Marks are loaded again when `tick` changes: when the start has moved by a step, or the end by `reloadEveryMs`. So a
  // long range does not load them at every refresh
  const reloadEveryMs = Math.max(stepMsMin, stepMs / reloadsPerStep)
  const tick = `${stepMs} ${Math.floor(startMs / stepMs)} ${Math.floor(endMs / reloadEveryMs)}`

  const load = async (signal: AbortSignal) =>
    (await import('./find-marks.ts')).findMarks(startMs, endMs, stepMs, signal)
  // The key null loads nothing
  const key = isOn && isDelayOver ? 'marks' : null
  return useLoad(key, load, { tick }).answer ?? noneFound
}

const targetLabels = ['job', 'instance', 'namespace', 'cluster'] as const

export type PanelMarks = Readonly<{
  marks: readonly Mark[]
  /** The number of marks if there are too many to distinguish, in which case `marks` is empty. Otherwise 0. */
  count: number
}>

const noMarks: PanelMarks = { marks: [], count: 0 }
/** Results of `marksFor` by a panel's expressions. A graph is redrawn for each new list, so lists must be reused. */
const cache = new Map<string, Readonly<{ pageMarks: PageMarks; panelMarks: PanelMarks }>>()

/** The marks for the jobs, instances, namespaces and clusters in the expressions of a panel. */
export function marksFor(marks: PageMarks, requests: readonly PanelRequest[], kind: PanelKind): PanelMarks {
  if (kind !== 'graph' || marks.length === 0) return noMarks

  const key = requests.map(({ expr }) => expr).join('\0')
  const cached = cache.get(key)
  if (cached?.pageMarks === marks) return cached.panelMarks

  const panelMarks = matchingMarks(marks, key)
  if (cache.size > cachedPanelsMax) cache.clear()
  cache.set(key, { pageMarks: marks, panelMarks })
  return panelMarks
}

/** A panel whose expressions restrict none of the target labels gets no marks. */
function matchingMarks(marks: PageMarks, expressions: string): PanelMarks {
  const restrictions = targetLabels
    .map((label) => ({ label, values: selectedValues(label, expressions, marks) }))
    .filter(({ values }) => values !== null)
  if (restrictions.length === 0) return noMarks

  const matching = marks.filter(({ labels }) =>
    restrictions.every(({ label, values }) => values!.has(labels[label] ?? '')),
  )
  if (matching.length === 0) return noMarks
  return matching.length > marksMax ? { marks: noMarks.marks, count: matching.length } : { marks: matching, count: 0 }
}

/** The values that matchers such as `job="a"` and `job=~"a|b.*"` select. Null if the label is not restricted. */
function selectedValues(label: string, expressions: string, marks: PageMarks): ReadonlySet<string> | null {
  const matchers = [...expressions.matchAll(new RegExp(`\\b${label}\\s*(=~?)\\s*"([^"]+)"`, 'g'))]
  if (matchers.length === 0 || matchers.some(([, , text]) => text === '.*' || text === '.+')) return null

  const values = marks.map(({ labels }) => labels[label] ?? '')
  const lengthMax = values.reduce((longest, { length }) => Math.max(longest, length), 0)
  const selected = matchers.flatMap(([, operator, escaped]) => {
    const text = escaped!.replaceAll('\\\\', '\\')
    if (operator === '=') return [text]

    // A pattern that might block the page selects nothing
    const pattern = `(?:${text})`
    const regex = isQuick(pattern, lengthMax, { isAnchored: true }) ? compile(pattern) : null
    return values.filter((value) => regex?.test(value))
  })
  return new Set(selected)
}
