// An open dashboard: its controls and panels. The URL contains the time range, variables and a maximized panel, with Grafana's names.
import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { AnnotationData, DashboardData } from '../../../protocols/http/dashboards.ts'
import { go } from '../navigation/address.ts'
import { nowMs, whileVisible, useNow } from '../server/clock.ts'
import { useOutage } from '../server/outage.ts'
import { Problem } from '../design/notice.tsx'
import { zoneNamed, clockText } from '../text.ts'
import { MarksControl, TimeControls, VariableControl } from './controls.tsx'
import { useDisplayMode } from './display-mode.ts'
import { Panels, type ToolsOf } from './grid.tsx'
import { followed } from './links.ts'
import { loadFirstBodies } from './panels/body.tsx'
import { linkAttributes } from './panels/data-links.tsx'
import { narrowPx } from './panels/panel.tsx'
import type { Shown } from './queries.ts'
import { CopyLink, sharedLink } from './share.tsx'
import { durationMs, timeOf } from '../time/times.ts'
import { dependentsOf, useVariables } from './variables/state.ts'
import { readable, shownText, type Scope } from './variables/variables.ts'
import { Previous } from '../parts/load-boundary.tsx'
import { SwitchedOff } from '../parts/switched-off.tsx'

export function shownTime(from: string, to: string, now: number): Shown {
  const endMs = timeOf(to, now, true) ?? now
  const startMs = timeOf(from, now, false) ?? endMs - 6 * 3_600_000
  return { startMs: Math.min(startMs, endMs - 1000), endMs, isRelative: from.startsWith('now') && to.startsWith('now') }
}

type Props = Readonly<{
  dashboard: DashboardData
  parameters: URLSearchParams
  /** A button beside the title. */
  action?: ComponentChildren
  /** While the dashboard is edited: the editor's bar, which stays in view, and its buttons for each panel. */
  editor?: Readonly<{ bar: ComponentChildren; toolsOf: ToolsOf }>
}>

export function Dashboard({ dashboard, parameters, action, editor }: Props) {
  const read = (name: 'from' | 'to' | 'refresh'): string => parameters.get(name) ?? dashboard[name]
  const [from, to, refresh] = [read('from'), read('to'), read('refresh')]
  const [now, setNow] = useState(nowMs)
  const shown = useMemo(() => shownTime(from, to, now), [from, to, now])
  useEffect(() => setNow(nowMs()), [from, to])
  useEffect(() => {
    const every = durationMs(refresh) ?? 0
    if (every <= 0) return
    return whileVisible(Math.max(1_000, every), () => setNow(nowMs()))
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
  const choices = held
    .filter(({ chosen }) => chosen.length > 0)
    .map((one) => `${one.variable.label || one.variable.name}: ${shownText(one)}`)
  // the URL takes precedence over the file
  const isMarked = ({ name, isOn }: AnnotationData): boolean => (parameters.get(`mark-${name}`) ?? String(isOn)) === 'true'
  const marked = dashboard.annotations.filter(({ isHidden }) => !isHidden)
  const hasMarks = parameters.get('marks') !== 'false'
  const isNarrow = window.innerWidth < narrowPx
  const mode = useDisplayMode(parameters, () => set({ kiosk: null }))
  const outage = useOutage()
  const link = (panel?: string): string => sharedLink(shown, state?.held ?? [], panel)
  const viewed = (mode === 'solo' ? parameters.get('panelId') : null) ?? parameters.get('viewPanel') ?? ''
  const zone = parameters.get('timezone') ?? ''
  return (
    <>
      <div class="pinned dashboard-top" data-full-width data-undimmed>
        {mode !== 'solo' && (
          <div class="bar dashboard-bar">
            <span class="dashboard-title">
              {mode === '' && <a href="dashboards">‹ All</a>}
              <h1 title={dashboard.description || dashboard.title}>{dashboard.title}</h1>
              {mode === '' && action}
            </span>
            {mode !== 'kiosk' && (
              <TimeControls from={from} to={to} refresh={refresh} shown={shown} set={set} again={() => setNow(nowMs())} />
            )}
          </div>
        )}
        {editor?.bar}
        {outage !== '' && (
          <p class="problem outage" role="alert">
            {outage}
          </p>
        )}
      </div>
      {(mode === '' || mode === 'tv') && (
        <details class="variables" open={!isNarrow}>
          <summary class="name">{choices.join(', ').slice(0, 200) || 'Variables and links'}</summary>
          <div class="bar">
            {held.map((one) => (
              <VariableControl key={one.variable.name} held={one} choose={(values) => choose(one.variable.name, values)} />
            ))}
            {marked.map((one) => (
              <MarksControl
                key={one.name}
                name={one.name}
                isOn={isMarked(one)}
                set={(isOn) => set({ [`mark-${one.name}`]: String(isOn) })}
              />
            ))}
            <MarksControl name="Alerts and restarts" isOn={hasMarks} set={(isOn) => set({ marks: isOn ? null : 'false' })} />
            <span class="links push">
              {state !== null && <Links dashboard={dashboard} scope={state.scope} time={time} />}
              <CopyLink link={link} />
            </span>
          </div>
        </details>
      )}
      {mode === 'kiosk' && choices.length > 0 && <p class="quiet name">{choices.join(', ').slice(0, 200)}</p>}
      {shown.isRelative && !durationMs(refresh) && <Age sinceMs={now} />}
      {zone !== '' && zoneNamed(zone) === null && <p class="notice">There is no time zone "{zone.slice(0, 100)}", so your own is used.</p>}
      {state?.problems.map((text) => (
        <Problem key={text} text={text} />
      ))}
      {state?.isPrevious === true && <Previous what="choice of variables" />}
      {state === null ? (
        <Problem text="" waits />
      ) : (
        <Panels
          dashboard={dashboard}
          scope={state.scope}
          isMarked={isMarked}
          hasMarks={hasMarks}
          shown={shown}
          time={time}
          viewed={editor === undefined ? viewed : ''}
          toolsOf={editor?.toolsOf ?? null}
          isSolo={mode === 'solo'}
          isOffline={outage !== ''}
          link={link}
          set={set}
        />
      )}
      {mode === '' && <SwitchedOff feature="Editing dashboards" />}
    </>
  )
}

/** A dashboard that does not refresh still says "now" in its time range. */
function Age({ sinceMs }: { sinceMs: number }) {
  return useNow(60_000) - sinceMs > 5 * 60_000 && <p class="notice">Data of {clockText(sinceMs)}: automatic refresh is off.</p>
}

function Links({ dashboard, scope, time }: { dashboard: DashboardData; scope: Scope; time: string }) {
  return (
    <>
      {dashboard.links.map((link, i) => {
        const found = link.url === '' && link.tags.length > 0 ? { title: link.title || link.tags.join(', '), href: `dashboards?${new URLSearchParams(link.tags.map((tag) => ['tag', tag])).toString()}`, isElsewhere: false } : followed(link, scope, time) // prettier-ignore
        return found === null ? null : (
          <a key={i} class="button" {...linkAttributes(found)}>
            {readable(found.title, scope)}
          </a>
        )
      })}
      {dashboard.isOwn && (
        <a class="button" href={`api/promhive/dashboard?${new URLSearchParams({ uid: dashboard.uid, file: '1' }).toString()}`} download>
          Save for Grafana
        </a>
      )}
    </>
  )
}
