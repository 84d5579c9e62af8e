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

/**
 * Waits a second, so that the queries of the panels go first. `shown` is the page's time range. The result's `gaps` are
 * the server's warnings that data is missing.
 */
export function usePageMarks(shown: Shown, isOn: boolean): FoundMarks {
  const [isDue, setDue] = useState(false)
  useEffect(() => void setTimeout(() => setDue(true), 1_000), [])

  // About 250 steps, in whole seconds
  const stepMs = Math.max(15_000, Math.ceil((shown.endMs - shown.startMs) / 250 / 1000) * 1000)
  const { startMs, endMs } = shown
  // Marks are loaded again when this text changes: when the start has moved by a step, or the end by a twentieth of a
  // step but at least 15 s. So a long range does not load them at every refresh
  const tick = `${stepMs} ${Math.floor(startMs / stepMs)} ${Math.floor(endMs / Math.max(15_000, stepMs / 20))}`
  const load = async (signal: AbortSignal) =>
    (await import('./find-marks.ts')).findMarks(startMs, endMs, stepMs, signal)
  return useLoad(isOn && isDue ? 'marks' : null, load, { tick }).answer ?? { marks: [], gaps: [] }
}

const targetLabels = ['job', 'instance', 'namespace', 'cluster'] as const

export type PanelMarks = Readonly<{
  marks: readonly Mark[]
  /** Set if there are too many marks to distinguish: then only their number is shown. */
  count: number
}>

/** The marks for the jobs, instances, namespaces and clusters in the expressions of a panel. */
export function marksFor(marks: PageMarks, requests: readonly PanelRequest[], kind: PanelKind): PanelMarks {
  if (kind !== 'graph' || marks.length === 0) return none

  const key = requests.map(({ expr }) => expr).join('\0')
  const before = cache.get(key)
  if (before?.of === marks) return before.own

  const own = matchingMarks(marks, key)
  if (cache.size > 1000) cache.clear()
  cache.set(key, { of: marks, own })
  return own
}

/** A panel whose expressions restrict none of the target labels gets no marks. */
function matchingMarks(marks: PageMarks, expressions: string): PanelMarks {
  const wanted = targetLabels
    .map((label) => ({ label, values: selectedValues(label, expressions, marks) }))
    .filter(({ values }) => values !== null)
  if (wanted.length === 0) return none

  const found = marks.filter(({ labels }) => wanted.every(({ label, values }) => values!.has(labels[label] ?? '')))
  if (found.length === 0) return none
  return found.length > marksMax ? { marks: none.marks, count: found.length } : { marks: found, count: 0 }
}

/** The values that matchers such as `job="a"` and `job=~"a|b.*"` select. Null if the label is not restricted. */
function selectedValues(label: string, expressions: string, marks: PageMarks): ReadonlySet<string> | null {
  const matchers = [...expressions.matchAll(new RegExp(`\\b${label}\\s*(=~?)\\s*"([^"]+)"`, 'g'))]
  if (matchers.length === 0 || matchers.some(([, , text]) => text === '.*' || text === '.+')) return null

  const values = marks.map(({ labels }) => labels[label] ?? '')
  const lengthMax = values.reduce((most, { length }) => Math.max(most, length), 0)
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

const none: PanelMarks = { marks: [], count: 0 }
/** Results of `marksFor` by a panel's expressions. A graph is redrawn for each new list, so lists must be reused. */
const cache = new Map<string, Readonly<{ of: PageMarks; own: PanelMarks }>>()
