// Ctrl+K opens one search field for pages, earlier queries, alerts, metrics and the manual.
import { useEffect, useMemo, useState } from 'preact/hooks'
import { manualLink } from '../../../../protocols/http/manual.ts'
import type { DashboardList } from '../../../../protocols/http/dashboards/dashboards.ts'
import type { AlertsData } from '../../../../protocols/http/prometheus-responses.ts'
import { goTo, serves } from '../navigation/address.ts'
import { leaveFor } from '../navigation/unsaved.ts'
import { viewsOfPages } from '../navigation/views.ts'
import { showsAlertmanager, useFlags } from '../server/flags.ts'
import { useApiState } from '../server/load.ts'
import { matchersText } from '../alerts/matchers.ts'
import { namedQueries } from '../queries/named-queries.ts'
import { pastQueries } from '../queries/query-history.ts'
import { isOn } from '../browser/settings.ts'
import { alertLink, queryLink, seriesText, matches } from '../text.ts'
import type { Silence } from '../pages/silences/silence-row.tsx'
import { useManualSearch } from '../pages/manual/use-search.ts'
import { LoadBoundary } from '../parts/load-boundary.tsx'
import { Dialog } from '../design/dialog.tsx'
import type { Link } from './navigation.tsx'
import styles from './palette.module.css'

/** `keywords` are searched, but not shown. */
type Command = Readonly<{ kind: string; text: string; link: string; keywords?: string }>

const shownMax = 12
/** Sections of the manual follow the other results. */
const sectionsMax = 4
/** The manual is loaded after such a pause in typing, so that a quick jump to a page does not download it. */
const manualAfterMs = 400

const textLengthMax = 300

export function Palette({ pages, close }: { pages: readonly Link[]; close: () => void }) {
  const [typed, setTyped] = useState('')
  const [highlightedIndex, setHighlightedIndex] = useState(0)

  const isPrometheus = serves === 'prometheus'
  const hasSilences = showsAlertmanager(useFlags()) || !isPrometheus
  const hasSamples = useFlags()?.['agent'] !== 'true' && isPrometheus
  const sources = {
    alerts: useApiState<AlertsData>('api/v1/alerts', { isEnabled: hasSamples }),
    dashboards: useApiState<DashboardList>('api/promhive/dashboards', { isEnabled: hasSamples }),
    metrics: useApiState<readonly string[]>('api/v1/label/__name__/values', { isEnabled: hasSamples }),
    silences: useApiState<readonly Silence[]>(isPrometheus ? 'alertmanager/api/v2/silences' : 'api/v2/silences', {
      isEnabled: hasSilences,
    }),
  }
  const alerts = sources.alerts.answer?.data.alerts ?? []
  const dashboards = sources.dashboards.answer?.data.dashboards ?? []
  const metrics = sources.metrics.answer?.data ?? []
  const silences = sources.silences.answer?.data ?? []

  const [searchesManual, setSearchesManual] = useState(false)
  useEffect(() => {
    if (typed.trim() === '') return
    const timer = window.setTimeout(() => setSearchesManual(true), manualAfterMs)
    return () => window.clearTimeout(timer)
  }, [typed])
  // `manual.answer` is the search function, once its index has loaded
  const manual = useManualSearch({ isWanted: searchesManual })

  const results = useMemo(() => {
    const commands: Command[] = [
      // Lists such as "Alerts" come before the pages that show one of their entries
      ...pages
        .toSorted(([, a], [, b]) => Number(a.of !== undefined) - Number(b.of !== undefined))
        .map(([link, { title }]) => ({ kind: 'Page', text: title, link, keywords: link })),
      ...pages.flatMap(viewsOf),
      ...(isPrometheus ? namedQueries() : []).map(({ name, exprs }) => ({
        kind: 'Saved',
        text: name,
        link: queryLink(exprs),
      })),
      ...(isPrometheus && isOn('history') ? pastQueries() : []).map((text) => ({
        kind: 'Query',
        text,
        link: queryLink(text),
      })),
      ...dashboards.map(({ uid, title }) => ({
        kind: 'Dashboard',
        text: title,
        link: `dashboard?${new URLSearchParams({ uid }).toString()}`,
      })),
      ...alerts.map(({ labels }) => ({ kind: 'Alert', text: alertName(labels), link: alertLink(labels) })),
      ...silences
        .filter(({ status }) => status.state !== 'expired')
        .map(({ id, comment, createdBy, matchers }) => ({
          kind: 'Silence',
          text: `${comment} (${createdBy}) ${matchersText(matchers)}`,
          link: `silences?${new URLSearchParams({ id }).toString()}`,
        })),
    ]

    const matching = commands.filter(({ kind, text, keywords = '' }) => matches(typed, `${kind} ${text} ${keywords}`))
    // There may be tens of thousands of metrics, so they are searched only if something was typed
    for (const text of typed.trim() === '' ? [] : metrics) {
      if (matching.length >= shownMax) break
      if (matches(typed, text))
        matching.push({ kind: 'Metric', text, link: `explore?${new URLSearchParams({ metric: text }).toString()}` })
    }

    const hits = manual.answer?.(typed, { hitsMax: sectionsMax, needsAllWords: true }) ?? []
    const sections = hits.map(({ title, target }) => ({ kind: 'Manual', text: title, link: manualLink(target) }))
    return [...matching.slice(0, shownMax), ...sections]
  }, [typed, alerts, dashboards, metrics, silences, manual.answer])

  const open = (command: Command | undefined): void => {
    if (command === undefined) return
    close()
    leaveFor(command.link, () => {
      goTo(command.link)
      scrollTo(0, 0)
    })
  }
  return (
    <Dialog title="Go to" isBare class={styles.palette} close={close}>
      <input
        type="text"
        role="combobox"
        list={undefined}
        aria-expanded="true"
        aria-controls="commands"
        aria-activedescendant={results.length > 0 ? `command-${highlightedIndex}` : undefined}
        aria-label="Page, query, dashboard, alert, silence, metric or manual"
        placeholder="Page, query, dashboard, alert, silence, metric or manual"
        value={typed}
        onInput={(event) => {
          setTyped(event.currentTarget.value)
          setHighlightedIndex(0)
        }}
        onKeyDown={(event) => {
          const step = { ArrowDown: 1, ArrowUp: -1 }[event.key]
          if (step !== undefined) {
            event.preventDefault()
            // Wraps around at both ends
            setHighlightedIndex((highlightedIndex + step + results.length) % Math.max(1, results.length))
          } else if (event.key === 'Enter') {
            event.preventDefault()
            open(results[highlightedIndex])
          }
        }}
      />
      <ul id="commands" role="listbox" aria-label="Found">
        {results.map((command, i) => (
          <li
            key={command.kind + command.text + command.link}
            id={`command-${i}`}
            role="option"
            aria-selected={i === highlightedIndex}
            onClick={() => open(command)}
            onPointerMove={() => setHighlightedIndex(i)}
          >
            <span>{command.text.slice(0, textLengthMax)}</span> <span class="quiet small">{command.kind}</span>
          </li>
        ))}
      </ul>
      {results.length === 0 && manual.answer !== null && <p class="quiet">No results.</p>}
      <LoadBoundary of={[...Object.values(sources), manual]} />
    </Dialog>
  )
}

function viewsOf([page, { title }]: Link): Command[] {
  const [, views = []] = Object.entries(viewsOfPages).find(([name]) => name === page) ?? []
  return views.map(([view, name]) => ({ kind: 'Page', text: `${title}: ${name}`, link: `${page}?view=${view}` }))
}

const alertName = ({ alertname = '', ...labels }: Readonly<Record<string, string>>): string =>
  `${alertname} ${seriesText(labels)}`
