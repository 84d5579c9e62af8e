// An open dashboard: its controls and panels. The URL contains the time range, variables and a maximized panel, with
// Grafana's names.
//
// "The file" is the dashboard's JSON. The display mode is '' for the normal page, `tv` or `kiosk` for wall displays,
// and `solo` for one embedded panel. Marks are the events that graphs draw: alerts, restarts and annotations.
import { ExternalLink, LayoutDashboard, Minimize, SlidersHorizontal } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { AnnotationData, DashboardData, LinkData } from '../../../../protocols/http/dashboards/dashboards.ts'
import { minuteMs } from '../../../core/base/time/units.ts'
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
import { useDisplayMode, type DisplayMode } from './display-mode.ts'
import { Panels, type ToolsOf } from './grid.tsx'
import { followed, type Followed } from './links.ts'
import { MachineAction, MachineLinks } from './machine-action.tsx'
import { loadFirstBodies } from './panels/body.tsx'
import { linkAttributes } from './panels/data-links.tsx'
import type { Shown } from './queries.ts'
import { sharedLink } from './share.ts'
import { dependentsOf, useVariables } from './variables/state.ts'
import { readable, selectionOf, shownText, type Held, type Scope } from './variables/variables.ts'

type Props = Readonly<{
  dashboard: DashboardData
  parameters: URLSearchParams
  /** A button at the top. If it has an icon, phones hide the text in its `span`. */
  action?: ComponentChildren
  /** While the dashboard is edited: the editor's bar, which stays in view, and its buttons for panels and variables. */
  editor?: Readonly<{
    bar: ComponentChildren
    toolsOf: ToolsOf
    variableToolsOf: (variables: readonly Held[]) => ComponentChildren
  }>
}>

const summaryCharsMax = 200
const zoneCharsMax = 100
const refreshMsMin = 1_000

/** Sets parameters of the address. With null, the value of the file applies again. */
function setParameters(
  values: Readonly<Record<string, string | readonly string[] | null>>,
  { replace = false } = {},
): void {
  const next = new URLSearchParams(location.search)
  for (const [name, value] of Object.entries(values)) {
    next.delete(name)
    if (value !== null) for (const item of [value].flat()) next.append(name, item)
  }
  go('dashboard', next, { replace })
}

/** Puts the dashboard's title in place of the page's name in the title of the browser's tab. */
function useTabTitle(title: string): void {
  useEffect(() => {
    const previousTitle = document.title
    const serverTitle = previousTitle.split(' – ').at(-1)!
    document.title = `${title} – ${serverTitle}`
    return () => {
      document.title = previousTitle
    }
  }, [title])
}

/** The panel that the address shows alone; '' for all panels. */
function viewedPanel(parameters: URLSearchParams, mode: DisplayMode): string {
  const embeddedPanel = mode === 'solo' ? parameters.get('panelId') : null
  return embeddedPanel ?? parameters.get('viewPanel') ?? ''
}

/**
 * The variables' values if their controls are hidden, and the file's time zone, without which viewers would take the
 * times for local ones.
 */
const BesideTitle = ({ choices, hasZone }: Readonly<{ choices: string; hasZone: boolean }>) => (
  <>
    {choices !== '' && <span class={styles.choices}>{choices}</span>}
    {hasZone && (
      <span class={styles.zone}>
        <span>Times are in </span>
        {zoneText()}
      </span>
    )}
  </>
)

export function Dashboard({ dashboard, parameters, action, editor }: Props) {
  // Sets the time zone during rendering. An effect would run only after times have been formatted
  useMemo(() => setDashboardCalendar(parameters.get('uid') ?? '', dashboard.calendar), [dashboard])
  const leaveKiosk = (): void => setParameters({ kiosk: null })
  const mode = useDisplayMode(parameters, leaveKiosk)
  const isNormal = mode === ''

  // The default range. That of a built-in dashboard (`isOwn`) is shortened while the server has only a few minutes of
  // samples
  const firstRange = useFirstRange(dashboard, dashboard.isOwn)
  // Only the normal page takes over the time range from the previous page. Other modes follow their URL
  const [range, setRange] = useTimeRange(firstRange, isNormal)
  const { from, to } = range
  const refresh = parameters.get('refresh') ?? dashboard.refresh
  const setRefresh = (interval: string): void => setParameters({ refresh: interval })
  const { shown, loadedAtMs, again } = useShownTime(range, refresh, dashboard)

  useEffect(() => loadFirstBodies(dashboard.panels), [dashboard])
  useTabTitle(dashboard.title)

  const { variables, chooserFor } = useChosenVariables(dashboard, parameters, shown, `${from} ${to}`)
  // The code of the variables' controls loads while their options are requested. Null until then
  const Control = useLaterIf(
    dashboard.variables.length > 0,
    async () => (await import('./variables/control.tsx')).VariableControl,
  )

  /** The range as URL parameters, for links. Unlike `shown`, which is in ms, it stays relative. */
  const time = new URLSearchParams({ from, to }).toString()
  const visibleVariables =
    variables?.held.filter(({ variable }) => !variable.isHidden && variable.kind !== 'source') ?? []
  const { choices: choicesText, values: valuesText } = summarizeChoices(visibleVariables)

  /** Whether one of the file's annotations is switched on. The URL takes precedence over the file. */
  const isMarked = ({ name, isOn }: AnnotationData): boolean =>
    (parameters.get(`mark-${name}`) ?? String(isOn)) === 'true'
  const annotations = dashboard.annotations.filter(({ isHidden }) => !isHidden)
  /** Whether graphs show the built-in marks: alerts, restarts and new versions. */
  const hasMarks = parameters.get('marks') !== 'false'

  // Narrow screens fold the variables away behind a button
  const [showsVariables, setShowsVariables] = useState(false)
  const hasControls = isNormal || mode === 'tv'
  const hasVariables = visibleVariables.length > 0 || annotations.length > 0 || dashboard.links.length > 0

  /** Why the server cannot be reached; '' if it can. */
  const outage = useOutage()
  const link = (panel?: string): string => sharedLink(shown, variables?.held ?? [], panel)
  const menu = {
    dashboard,
    link,
    hasMarks,
    setMarks: (isOn: boolean) => setParameters({ marks: isOn ? null : 'false' }),
  }

  const zone = parameters.get('timezone') ?? ''
  const variableBar = hasControls && hasVariables && (
    <div class={styles.variables} role="group" aria-label="Variables" data-open={showsVariables || undefined}>
      {visibleVariables.map(
        (held) => Control && <Control key={held.variable.name} held={held} choose={chooserFor(held)} />,
      )}
      {variables?.isPrevious === false && editor?.variableToolsOf(visibleVariables)}
      <div class={styles.options}>
        <MachineLinks uid={dashboard.uid} variables={variables?.held ?? []} time={time} />
        {variables !== null && <Links dashboard={dashboard} scope={variables.scope} time={time} />}
        {annotations.map((annotation) => (
          <MarksControl
            key={annotation.name}
            name={annotation.name}
            isOn={isMarked(annotation)}
            set={(isOn) => setParameters({ [`mark-${annotation.name}`]: String(isOn) })}
          />
        ))}
      </div>
    </div>
  )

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
              parent={isNormal ? { link: 'dashboards', name: 'All dashboards' } : undefined}
              aside={
                <BesideTitle choices={mode === 'kiosk' ? choicesText : ''} hasZone={dashboard.calendar.zone !== ''} />
              }
            />
            {hasControls && (
              <div class={styles.controls} data-absolute={!from.startsWith('now') || undefined}>
                {hasVariables && (
                  <Button
                    class={styles.unfold}
                    icon={SlidersHorizontal}
                    aria-label={`Variables and links: ${valuesText}`}
                    aria-expanded={showsVariables}
                    onClick={() => setShowsVariables(!showsVariables)}
                  >
                    <span>{valuesText}</span>
                  </Button>
                )}
                <TimePicker range={range} set={setRange} isDefault={range === firstRange} />
                <RefreshControl refresh={refresh} choose={setRefresh} again={again} />
              </div>
            )}
            <div class={styles.actions}>
              {isNormal && editor === undefined && (
                <MachineAction uid={dashboard.uid} variables={variables?.held ?? []} />
              )}
              {isNormal && action}
              {isNormal && editor === undefined && (
                <DashboardMenu {...menu} enterKiosk={() => setParameters({ kiosk: 'true' })} />
              )}
              {!isNormal && <Button kind="plain" icon={Minimize} label="Exit kiosk mode" onClick={leaveKiosk} />}
            </div>
          </div>
        )}
        {/* The button that unfolds them stays in view while the page scrolls, so they must too */}
        {showsVariables && variableBar}
        {editor?.bar}
        {outage !== '' && (
          <Notice kind="bad" isOutage>
            {outage}
          </Notice>
        )}
      </div>
      {!showsVariables && variableBar}
      {shown.isRelative && !durationMs(refresh) && <OldDataWarning sinceMs={loadedAtMs} />}
      {zone !== '' && zoneNamed(zone) === null && (
        <Notice>There is no time zone "{zone.slice(0, zoneCharsMax)}", so your own is used.</Notice>
      )}
      {dashboard.missing && <Notice>{dashboard.missing}</Notice>}
      {variables?.problems.map((text) => (
        <Problem key={text} text={text} />
      ))}
      {variables?.isPrevious === true && <Previous what="choice of variables" />}
      {variables === null ? (
        <Problem text="" waits />
      ) : (
        <Panels
          dashboard={dashboard}
          scope={variables.scope}
          isMarked={isMarked}
          hasMarks={hasMarks}
          shown={shown}
          time={time}
          viewed={editor === undefined ? viewedPanel(parameters, mode) : ''}
          toolsOf={editor?.toolsOf ?? null}
          isSolo={mode === 'solo'}
          isOffline={outage !== ''}
          link={link}
          setRange={setRange}
          view={(key) => setParameters({ viewPanel: key === '' ? null : key })}
        />
      )}
      {isNormal && <SwitchedOff feature="Editing dashboards" />}
    </>
  )
}

/**
 * The variables with their values, and for each a function that chooses others. The address follows both.
 * @param range the time range as the user chose it.
 */
function useChosenVariables(dashboard: DashboardData, parameters: URLSearchParams, shown: Shown, range: string) {
  /** The variables that depend on the one that the user changed last. */
  const dependentVariables = useRef<ReadonlySet<string>>(new Set())
  /** Null while loading. `held` lists the variables with their chosen values, and `scope` has them by name. */
  const variables = useVariables(dashboard, parameters, shown, range, dependentVariables)
  useEffect(() => {
    // If a request for options has failed, it is not known which values still exist
    if (variables === null || variables.isPrevious || variables.problems.length > 0) return
    const isDependent = ({ variable: { name, kind } }: Held): boolean =>
      dependentVariables.current.has(name) && kind !== 'filters'
    writeChosenValues(variables.held.filter(isDependent), parameters)
    dependentVariables.current = new Set()
  }, [variables?.held])

  const chooserFor =
    ({ variable: { name } }: Held) =>
    (values: readonly string[]) => {
      dependentVariables.current = dependentsOf(name, dashboard.variables)
      setParameters({ [`var-${name}`]: values.length === 0 ? '' : values })
    }
  return { variables, chooserFor }
}

/** Corrects the address for those of these variables that could not keep its values. */
function writeChosenValues(variables: readonly Held[], parameters: URLSearchParams): void {
  const corrections = variables
    .map((held) => [`var-${held.variable.name}`, selectionOf(held)] as const)
    .filter(([name, values]) => parameters.has(name) && parameters.getAll(name).join('\0') !== values.join('\0'))
  if (corrections.length > 0) setParameters(Object.fromEntries(corrections), { replace: true })
}

/** The chosen values of the variables as one line, with and without their names. */
function summarizeChoices(selections: readonly Held[]) {
  const chosen = selections.filter((selection) => selection.chosen.length > 0)
  const line = (parts: readonly string[]): string => parts.join(', ').slice(0, summaryCharsMax)
  return {
    choices: line(
      chosen.map((selection) => `${selection.variable.label || selection.variable.name}: ${shownText(selection)}`),
    ),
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
    return everyMs > 0 ? whileVisible(Math.max(refreshMsMin, everyMs), again) : undefined
  }, [refresh])

  const end = to === 'now' && nowDelay ? `now-${nowDelay}` : to
  const shown = useMemo(
    () => ({ ...resolveRange({ from, to: end }, loadedAtMs), nowMs: loadedAtMs }),
    [from, end, loadedAtMs, JSON.stringify(calendar)],
  )
  return { shown, loadedAtMs, again }
}

/** Warns of old data after five minutes, because a dashboard that does not refresh still says "now" in its range. */
function OldDataWarning({ sinceMs }: { sinceMs: number }) {
  // `useNow` renders again at this interval
  const ageMs = useNow(minuteMs) - sinceMs
  return ageMs > 5 * minuteMs && <Notice>Data of {clockText(sinceMs)}: automatic refresh is off.</Notice>
}

/** A link with tags instead of a URL leads to the list of dashboards with these tags. */
function linkToTags({ title, tags }: LinkData): Followed {
  const query = new URLSearchParams(tags.map((tag) => ['tag', tag])).toString()
  return { title: title || tags.join(', '), href: `dashboards?${query}`, isElsewhere: false }
}

function Links({ dashboard, scope, time }: { dashboard: DashboardData; scope: Scope; time: string }) {
  return (
    <>
      {dashboard.links.map((link, i) => {
        const target = link.url === '' && link.tags.length > 0 ? linkToTags(link) : followed(link, scope, time)
        return target === null ? null : (
          <LinkButton
            key={i}
            kind="plain"
            icon={target.isElsewhere ? ExternalLink : LayoutDashboard}
            {...linkAttributes(target)}
          >
            <span>{readable(target.title, scope)}</span>
          </LinkButton>
        )
      })}
    </>
  )
}
