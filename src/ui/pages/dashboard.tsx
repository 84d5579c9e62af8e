// /dashboard?uid=…: one dashboard. The URL contains the time range, variables and a maximized panel, with Grafana's names.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { AnnotationData, DashboardData } from '../../../protocols/http/dashboards.ts'
import { go, useAddress } from '../address.ts'
import { nowMs } from '../clock.ts'
import { arranged, type Section } from '../dashboard/arrange.ts'
import { useAnnotations } from '../dashboard/annotations.ts'
import { AnnotationControl, TimeControls, VariableControl } from '../dashboard/controls.tsx'
import { loadFirstBodies } from '../dashboard/panels/body.tsx'
import { followed } from '../dashboard/links.ts'
import { usePageMarks } from '../dashboard/page-marks.ts'
import { narrowPx, Panel } from '../dashboard/panels/panel.tsx'
import type { Shown } from '../dashboard/queries.ts'
import { durationMs, timeOf } from '../dashboard/times.ts'
import { dependentsOf, useVariables } from '../dashboard/variables/state.ts'
import { valuesForLabels } from '../dashboard/variables/options.ts'
import { readable, type Scope } from '../dashboard/variables/variables.ts'
import { useApi } from '../load.ts'
import { Button, Problem } from '../parts/elements.tsx'

export default function DashboardPage() {
  const { parameters } = useAddress()
  const uid = parameters.get('uid') ?? ''
  const { answer, problem } = useApi<DashboardData>(uid === '' ? '' : 'api/promhive/dashboard', { uid })
  if (uid === '') return <p class="empty">Choose one on the page Dashboards.</p>
  if (answer === null || answer.data.uid !== uid) return <Problem text={problem} waits />
  return <Opened key={uid} dashboard={answer.data} parameters={parameters} />
}

/** The dashboard after loading. Links from an alert contain its labels, which set the variables with the same names. */
function Opened({ dashboard, parameters }: { dashboard: DashboardData; parameters: URLSearchParams }) {
  const labels = Object.fromEntries([...parameters].flatMap(([name, value]) => (name.startsWith('label-') ? [[name.slice(6), value]] : [])))
  const hasLabels = Object.keys(labels).length > 0
  useEffect(() => {
    if (!hasLabels) return
    const next = new URLSearchParams([...parameters].filter(([name]) => !name.startsWith('label-')))
    for (const [name, value] of valuesForLabels(dashboard.variables, labels)) next.set(`var-${name}`, value)
    go('dashboard', next, true)
  }, [hasLabels])
  return hasLabels ? null : <Dashboard dashboard={dashboard} parameters={parameters} />
}

function shownTime(from: string, to: string, now: number): Shown {
  const endMs = timeOf(to, now, true) ?? now
  const startMs = timeOf(from, now, false) ?? endMs - 6 * 3_600_000
  return { startMs: Math.min(startMs, endMs - 1000), endMs, isRelative: from.startsWith('now') && to.startsWith('now') }
}

function Dashboard({ dashboard, parameters }: { dashboard: DashboardData; parameters: URLSearchParams }) {
  const read = (name: 'from' | 'to' | 'refresh'): string => parameters.get(name) ?? dashboard[name]
  const [from, to, refresh] = [read('from'), read('to'), read('refresh')]
  const [now, setNow] = useState(nowMs)
  const shown = useMemo(() => shownTime(from, to, now), [from, to, now])
  useEffect(() => setNow(nowMs()), [from, to])
  useEffect(() => {
    const every = durationMs(refresh) ?? 0
    if (every <= 0) return
    const timer = window.setInterval(() => document.hidden || setNow(nowMs()), Math.max(1_000, every))
    return () => window.clearInterval(timer)
  }, [refresh])
  useEffect(() => loadFirstBodies(dashboard.panels), [dashboard])
  useEffect(() => {
    const before = document.title
    document.title = `${dashboard.title} – ${before.split(' – ').at(-1)!}`
    return () => void (document.title = before)
  }, [dashboard.title])
  const set = (values: Readonly<Record<string, string | readonly string[] | null>>, replace = false): void => {
    const next = new URLSearchParams(location.search)
    for (const [name, value] of Object.entries(values)) {
      next.delete(name)
      if (value !== null) for (const one of [value].flat()) next.append(name, one)
    }
    go('dashboard', next, replace)
  }
  const changed = useRef<ReadonlySet<string>>(new Set())
  const state = useVariables(dashboard, parameters, shown, `${from} ${to}`, changed)
  const choose = (name: string, values: readonly string[]): void => {
    changed.current = dependentsOf(name, dashboard.variables)
    set({ [`var-${name}`]: values.length === 0 ? '' : values })
  }
  const time = new URLSearchParams({ from, to }).toString()
  const held = state?.held.filter(({ variable }) => !variable.isHidden && variable.kind !== 'source') ?? []
  // the URL takes precedence over the file
  const isMarked = ({ name, isOn }: AnnotationData): boolean => (parameters.get(`mark-${name}`) ?? String(isOn)) === 'true'
  const marked = dashboard.annotations.filter(({ isHidden }) => !isHidden)
  const isNarrow = window.innerWidth < narrowPx
  return (
    <>
      <div class="bar dashboard-bar">
        <a href="dashboards">‹ All</a>
        <h1 title={dashboard.description}>{dashboard.title}</h1>
        <TimeControls from={from} to={to} refresh={refresh} shown={shown} set={set} again={() => setNow(nowMs())} />
      </div>
      {(held.length > 0 || dashboard.links.length > 0 || marked.length > 0) && (
        <details class="variables" open={!isNarrow}>
          <summary>Variables and links</summary>
          <div class="bar">
            {held.map((one) => (
              <VariableControl key={one.variable.name} held={one} choose={(values) => choose(one.variable.name, values)} />
            ))}
            {marked.map((one) => (
              <AnnotationControl
                key={one.name}
                annotation={one}
                isOn={isMarked(one)}
                set={(isOn) => set({ [`mark-${one.name}`]: String(isOn) })}
              />
            ))}
            {state !== null && <Links dashboard={dashboard} scope={state.scope} time={time} />}
          </div>
        </details>
      )}
      {state?.problems.map((text) => (
        <Problem key={text} text={text} />
      ))}
      {state === null ? (
        <Problem text="" waits />
      ) : (
        <Panels
          dashboard={dashboard}
          scope={state.scope}
          isMarked={isMarked}
          shown={shown}
          time={time}
          viewed={parameters.get('viewPanel') ?? ''}
          set={set}
        />
      )}
    </>
  )
}

function Links({ dashboard, scope, time }: { dashboard: DashboardData; scope: Scope; time: string }) {
  return (
    <span class="links push">
      {dashboard.links.map((link, i) => {
        const found = link.url === '' && link.tags.length > 0 ? { title: link.title || link.tags.join(', '), href: `dashboards?${new URLSearchParams(link.tags.map((tag) => ['tag', tag])).toString()}`, isElsewhere: false } : followed(link, scope, time) // prettier-ignore
        return found === null ? null : (
          <a key={i} class="button" href={found.href} {...(found.isElsewhere && { target: '_blank', rel: 'noopener noreferrer' })}>
            {readable(found.title, scope)}
          </a>
        )
      })}
      {dashboard.isOwn && (
        <a class="button" href={`api/promhive/dashboard?${new URLSearchParams({ uid: dashboard.uid, file: '1' }).toString()}`} download>
          Save for Grafana
        </a>
      )}
    </span>
  )
}

type PanelsProps = Readonly<{
  dashboard: DashboardData
  scope: Scope
  isMarked: (annotation: AnnotationData) => boolean
  shown: Shown
  time: string
  /** The maximized panel, in Grafana's format; '' for none. */
  viewed: string
  set: (values: Readonly<Record<string, string | null>>, replace?: boolean) => void
}>

function Panels({ dashboard, scope, isMarked, shown, time, viewed, set }: PanelsProps) {
  const place = useRef<HTMLDivElement>(null)
  const [widthPx, setWidth] = useState(0)
  useEffect(() => {
    const box = place.current
    if (box === null) return
    const watch = new ResizeObserver(() =>
      setWidth((before) => (Math.abs(before - box.clientWidth) > 40 || before === 0 ? box.clientWidth : before)),
    )
    setWidth(box.clientWidth)
    watch.observe(box)
    return () => watch.disconnect()
  }, [])
  const { sections, isCut } = useMemo(() => arranged(dashboard.panels, scope), [dashboard, scope])
  const marks = usePageMarks(shown, true)
  const scrapeMs = durationMs(dashboard.scrapeInterval) ?? 15_000
  const annotations = useAnnotations(dashboard.annotations, isMarked, shown, scope, scrapeMs)
  const number = viewed.replace(/^panel-/, '')
  const all = sections.flatMap((section) => section.panels)
  const alone = viewed === '' ? undefined : (all.find(({ key }) => key === viewed) ?? all.find(({ panel }) => String(panel.id) === number))
  const shared = {
    shown,
    scope,
    scrapeMs,
    pageWidthPx: widthPx,
    marks,
    annotations,
    time,
    zoom: (startMs: number, endMs: number) => set({ from: String(Math.round(startMs)), to: String(Math.round(endMs)) }),
    view: (key: string) => set({ viewPanel: key === '' ? null : key }),
  }
  return (
    <div ref={place} class="panels">
      {annotations.map(({ annotation: { name }, problem }) => problem !== '' && <Problem key={name} text={`Marks ${name}: ${problem}`} />)}
      {widthPx > 0 &&
        (alone !== undefined ? (
          <Panel key={`alone ${alone.key}`} placed={alone} {...shared} isAlone />
        ) : (
          sections.map((section) => (
            <Row key={section.key} section={section} scope={scope}>
              {(isOpen) => isOpen && section.panels.map((placed) => <Panel key={placed.key} placed={placed} {...shared} isAlone={false} />)}
            </Row>
          ))
        ))}
      {isCut && <p class="notice">There are more panels than can be shown: choose fewer values above.</p>}
    </div>
  )
}

/** A title with panels below it. The panels of a collapsed row load no data. */
function Row({
  section: { row, scope: own, panels, height },
  scope,
  children,
}: {
  section: Section
  scope: Scope
  children: (isOpen: boolean) => preact.ComponentChildren
}) {
  const [isOpen, setOpen] = useState(row?.isCollapsed !== true)
  const hasTitle = row !== null && !row.isTransparent
  return (
    <>
      {hasTitle && (
        <h2 class="row-title">
          <Button aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            {isOpen ? '▾' : '▸'} {readable(row.title, { ...scope, ...own }) || 'Row'}{' '}
            {!isOpen && <span class="quiet">({panels.length} panels)</span>}
          </Button>
        </h2>
      )}
      {isOpen && panels.length > 0 && (
        <div class="tiles" style={{ '--lines': String(height) }}>
          {children(isOpen)}
        </div>
      )}
    </>
  )
}
