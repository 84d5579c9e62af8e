// An open dashboard: its controls and panels. The URL contains the time range, variables and a maximized panel, with
// Grafana's names.
//
// "The file" is the dashboard's JSON. The display mode is '' for the normal page, `tv` or `kiosk` for wall displays,
// and `solo` for one embedded panel. Marks are the events that graphs draw: alerts, restarts and annotations.
import { ExternalLink, LayoutDashboard, Minimize, SlidersHorizontal } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { AnnotationData, DashboardData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { Button, LinkButton } from '../design/button.tsx'
import { Notice, Problem } from '../design/notice.tsx'
import { PageHeader } from '../design/page-header.tsx'
import { go } from '../navigation/address.ts'
import { useLaterIf } from '../navigation/later.ts'
import { Previous } from '../parts/load-boundary.tsx'
import { SwitchedOff } from '../parts/switched-off.tsx'
import { nowMs, whileVisible, useNow } from '../server/clock.ts'
import { useOutage } from '../server/outage.ts'
import { zoneNamed, clockText, setDashboardCalendar, zoneText } from '../text.ts'
import { useFirstRange } from '../time/first-range.ts'
import { resolveRange, useTimeRange, type TimeRange } from '../time/range.ts'
import { TimePicker } from '../time/time-picker.tsx'
import { durationMs } from '../time/times.ts'
import { DashboardMenu, MarksControl, RefreshControl } from './controls.tsx'
import styles from './dashboard-view.module.css'
import { useDisplayMode } from './display-mode.ts'
import { Panels, type ToolsOf } from './grid.tsx'
import { followed } from './links.ts'
import { loadFirstBodies } from './panels/body.tsx'
import { linkAttributes } from './panels/data-links.tsx'
import { sharedLink } from './share.ts'
import { dependentsOf, useVariables } from './variables/state.ts'
import { readable, shownText, type Held, type Scope } from './variables/variables.ts'

type Props = Readonly<{
  dashboard: DashboardData
  parameters: URLSearchParams
  /** A button at the top. If it has an icon, phones hide the text in its `span`. */
  action?: ComponentChildren
  /** While the dashboard is edited: the editor's bar, which stays in view, and its buttons for each panel. */
  editor?: Readonly<{ bar: ComponentChildren; toolsOf: ToolsOf }>
}>

/** Sets parameters of the address. With null, the value of the file applies again. */
function setParameters(values: Readonly<Record<string, string | readonly string[] | null>>): void {
  const next = new URLSearchParams(location.search)
  for (const [name, value] of Object.entries(values)) {
    next.delete(name)
    if (value !== null) for (const one of [value].flat()) next.append(name, one)
  }
  go('dashboard', next)
}

export function Dashboard({ dashboard, parameters, action, editor }: Props) {
  // Sets the time zone during rendering. An effect would run only after times have been formatted
  useMemo(() => setDashboardCalendar(parameters.get('uid') ?? '', dashboard.calendar), [dashboard])
  const leaveKiosk = (): void => setParameters({ kiosk: null })
  const mode = useDisplayMode(parameters, leaveKiosk)

  // The default range. That of a built-in dashboard (`isOwn`) is shortened while the server has only a few minutes of
  // samples
  const firstRange = useFirstRange(dashboard, dashboard.isOwn)
  // Only the normal page takes over the time range from the previous page. Other modes follow their URL
  const [range, setRange] = useTimeRange(firstRange, mode === '')
  const { from, to } = range
  const refresh = parameters.get('refresh') ?? dashboard.refresh
  const { shown, loadedAtMs, again } = useShownTime(range, refresh, dashboard)

  useEffect(() => loadFirstBodies(dashboard.panels), [dashboard])
  useEffect(() => {
    const before = document.title
    document.title = `${dashboard.title} – ${before.split(' – ').at(-1)!}`
    return () => void (document.title = before)
  }, [dashboard.title])

  /** The variables that depend on the one that the user changed last. */
  const changed = useRef<ReadonlySet<string>>(new Set())
  /** Null while loading. `held` lists the variables with their chosen values, and `scope` has them by name. */
  const state = useVariables(dashboard, parameters, shown, `${from} ${to}`, changed)
  // The code of the variables' controls loads while their options are requested. Null until then
  const Control = useLaterIf(
    dashboard.variables.length > 0,
    async () => (await import('./variables/control.tsx')).VariableControl,
  )
  const choose = (name: string, values: readonly string[]): void => {
    changed.current = dependentsOf(name, dashboard.variables)
    setParameters({ [`var-${name}`]: values.length === 0 ? '' : values })
  }

  /** The range as URL parameters, for links. Unlike `shown`, which is in ms, it stays relative. */
  const time = new URLSearchParams({ from, to }).toString()
  const visibleVariables = state?.held.filter(({ variable }) => !variable.isHidden && variable.kind !== 'source') ?? []
  const { choices, values } = summaryOf(visibleVariables)

  /** Whether one of the file's annotations is switched on. The URL takes precedence over the file. */
  const isMarked = ({ name, isOn }: AnnotationData): boolean =>
    (parameters.get(`mark-${name}`) ?? String(isOn)) === 'true'
  const annotations = dashboard.annotations.filter(({ isHidden }) => !isHidden)
  /** Whether graphs show the built-in marks: alerts, restarts and new versions. */
  const hasMarks = parameters.get('marks') !== 'false'

  // Narrow screens fold the variables away behind a button
  const [showsVariables, setShowsVariables] = useState(false)
  const hasControls = mode === '' || mode === 'tv'
  const hasVariables = visibleVariables.length + annotations.length + dashboard.links.length > 0
  /** Why the server cannot be reached; '' if it can. */
  const outage = useOutage()
  const link = (panel?: string): string => sharedLink(shown, state?.held ?? [], panel)
  const menu = {
    dashboard,
    link,
    hasMarks,
    setMarks: (isOn: boolean) => setParameters({ marks: isOn ? null : 'false' }),
  }
  /** The panel that is shown alone; '' for all. */
  const viewed = (mode === 'solo' ? parameters.get('panelId') : null) ?? parameters.get('viewPanel') ?? ''

  const zone = parameters.get('timezone') ?? ''
  // Beside the title: the variables' values if their controls are hidden, and the file's time zone, without which
  // viewers would take the times for local ones
  const aside = [mode === 'kiosk' && choices, dashboard.calendar.zone && `Times are in ${zoneText()}`]
    .filter(Boolean)
    .join(', ')
  return (
    <>
      <div
        class={styles.top}
        data-mode={mode}
        data-editing={editor !== undefined || undefined}
        data-full-width
        data-undimmed
      >
        {mode !== 'solo' && (
          <div class={styles.heading}>
            <PageHeader
              title={<span title={dashboard.description || dashboard.title}>{dashboard.title}</span>}
              parent={mode === '' ? { link: 'dashboards', name: 'All dashboards' } : undefined}
              aside={aside !== '' && <span class={styles.choices}>{aside}</span>}
            />
            {hasControls && (
              <div class={styles.controls}>
                {hasVariables && (
                  <Button
                    class={styles.unfold}
                    icon={SlidersHorizontal}
                    aria-label={`Variables and links: ${values}`}
                    aria-expanded={showsVariables}
                    onClick={() => setShowsVariables(!showsVariables)}
                  >
                    <span>{values}</span>
                  </Button>
                )}
                <TimePicker range={range} set={setRange} isDefault={range === firstRange} />
                <RefreshControl refresh={refresh} choose={(every) => setParameters({ refresh: every })} again={again} />
              </div>
            )}
            <div class={styles.actions}>
              {mode === '' && action}
              {mode === '' && editor === undefined && (
                <DashboardMenu {...menu} enterKiosk={() => setParameters({ kiosk: 'true' })} />
              )}
              {mode !== '' && <Button kind="plain" icon={Minimize} label="Exit kiosk mode" onClick={leaveKiosk} />}
            </div>
          </div>
        )}
        {editor?.bar}
        {outage !== '' && (
          <Notice kind="bad" isOutage>
            {outage}
          </Notice>
        )}
      </div>
      {hasControls && hasVariables && (
        <div class={styles.variables} role="group" aria-label="Variables" data-open={showsVariables || undefined}>
          {visibleVariables.map(
            (one) =>
              Control && <Control key={one.variable.name} held={one} choose={(to) => choose(one.variable.name, to)} />,
          )}
          <div class={styles.options}>
            {state !== null && <Links dashboard={dashboard} scope={state.scope} time={time} />}
            {annotations.map((one) => (
              <MarksControl
                key={one.name}
                name={one.name}
                isOn={isMarked(one)}
                set={(isOn) => setParameters({ [`mark-${one.name}`]: String(isOn) })}
              />
            ))}
          </div>
        </div>
      )}
      {shown.isRelative && !durationMs(refresh) && <Age sinceMs={loadedAtMs} />}
      {zone !== '' && zoneNamed(zone) === null && (
        <Notice>There is no time zone "{zone.slice(0, 100)}", so your own is used.</Notice>
      )}
      {dashboard.missing && <Notice>{dashboard.missing}</Notice>}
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
          setRange={setRange}
          view={(key) => setParameters({ viewPanel: key === '' ? null : key })}
        />
      )}
      {mode === '' && <SwitchedOff feature="Editing dashboards" />}
    </>
  )
}

/** The chosen values of the variables as one line, with and without their names. */
function summaryOf(held: readonly Held[]) {
  const chosen = held.filter((one) => one.chosen.length > 0)
  const line = (parts: readonly string[]): string => parts.join(', ').slice(0, 200)
  return {
    choices: line(chosen.map((one) => `${one.variable.label || one.variable.name}: ${shownText(one)}`)),
    values: line(chosen.map(shownText)) || 'Options',
  }
}

/**
 * Resolves the range to milliseconds. A relative range moves on at each `refresh` interval, and when `again` is called.
 * With `nowDelay`, a range up to now ends that much earlier.
 */
function useShownTime({ from, to }: TimeRange, refresh: string, { nowDelay, calendar }: DashboardData) {
  const [loadedAtMs, setLoadedAt] = useState(nowMs)
  const again = (): void => setLoadedAt(nowMs())
  useEffect(again, [from, to])
  useEffect(() => {
    const everyMs = durationMs(refresh) ?? 0
    return everyMs > 0 ? whileVisible(Math.max(1_000, everyMs), again) : undefined
  }, [refresh])
  const end = to === 'now' && nowDelay ? `now-${nowDelay}` : to
  const shown = useMemo(
    () => ({ ...resolveRange({ from, to: end }, loadedAtMs), nowMs: loadedAtMs }),
    [from, end, loadedAtMs, JSON.stringify(calendar)],
  )
  return { shown, loadedAtMs, again }
}

/** Warns of old data after five minutes, because a dashboard that does not refresh still says "now" in its range. */
function Age({ sinceMs }: { sinceMs: number }) {
  return (
    useNow(60_000) - sinceMs > 5 * 60_000 && <Notice>Data of {clockText(sinceMs)}: automatic refresh is off.</Notice>
  )
}

function Links({ dashboard, scope, time }: { dashboard: DashboardData; scope: Scope; time: string }) {
  return (
    <>
      {dashboard.links.map((link, i) => {
        // A link with tags instead of a URL leads to the list of dashboards with these tags
        const found =
          link.url === '' && link.tags.length > 0
            ? {
                title: link.title || link.tags.join(', '),
                href: `dashboards?${new URLSearchParams(link.tags.map((tag) => ['tag', tag])).toString()}`,
                isElsewhere: false,
              }
            : followed(link, scope, time)
        return found === null ? null : (
          <LinkButton
            key={i}
            kind="plain"
            icon={found.isElsewhere ? ExternalLink : LayoutDashboard}
            {...linkAttributes(found)}
          >
            <span>{readable(found.title, scope)}</span>
          </LinkButton>
        )
      })}
    </>
  )
}
