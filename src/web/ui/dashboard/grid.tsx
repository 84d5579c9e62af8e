// Lays out the rows and panels of a dashboard, or one maximized panel, and loads the events that all graphs share.
//
// A repeated panel or row has a copy for each value of a variable, with that value in its own `scope`. Graphs draw two
// kinds of events: marks (alerts, restarts and new versions), and annotations, which the dashboard defines.
import { ChevronDown, ChevronRight, LayoutDashboard } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import {
  splitTenantUid,
  type AnnotationData,
  type DashboardData,
} from '../../../../protocols/http/dashboards/dashboards.ts'
import { Button } from '../design/button.tsx'
import { LaterEmpty } from './later.tsx'
import { Notice, Problem } from '../design/notice.tsx'
import { rangeBetween, type TimeRange } from '../time/range.ts'
import { useAnnotations } from './annotations.ts'
import { arranged, type Placed, type Section } from './arrange.ts'
import styles from './dashboard-grid.module.css'
import { RowToolsSlot } from './editor-slots.ts'
import { usePageMarks } from './page-marks.ts'
import { Panel } from './panels/panel.tsx'
import { headersOfDashboard } from './panel-headers.ts'
import type { Shown } from './queries.ts'
import { durationMs } from '../time/times.ts'
import { readable, type Scope } from './variables/variables.ts'

/** Returns the editor's buttons for a panel. */
export type ToolsOf = (placed: Placed, section: Section) => ComponentChildren

type PanelsProps = Readonly<{
  dashboard: DashboardData
  /** The values of the variables. */
  scope: Scope
  /** Whether the annotation is switched on. */
  isMarked: (annotation: AnnotationData) => boolean
  /** Whether graphs show alerts, restarts and new versions. */
  hasMarks: boolean
  /** The time range in ms. */
  shown: Shown
  /** The time range as the user chose it, for links: `from=…&to=…`. */
  time: string
  /** The maximized panel: the key of a copy, or Grafana's id (`4` or `panel-4`); '' for none. */
  viewed: string
  /** Whether the page has nothing but the maximized panel. */
  isSolo: boolean
  isOffline: boolean
  /** Null unless the dashboard is being edited. */
  toolsOf: ToolsOf | null
  /** Returns a URL that shows a panel alone. */
  link: (panel: string) => string
  setRange: (range: TimeRange) => void
  /** Maximizes a panel; with '' shows all panels again. */
  view: (key: string) => void
}>

/** Smaller changes of the width are ignored, because the width determines the steps of the panels' queries. */
const widthTolerancePx = 40
const defaultScrapeMs = 15_000

/** The width of an element; 0 until it has been measured. The caller must put `container` as the `ref` on it. */
function useWidth() {
  const container = useRef<HTMLDivElement>(null)
  const [widthPx, setWidth] = useState(0)
  useEffect(() => {
    const element = container.current
    if (element === null) return

    const nextWidth = (oldPx: number): number => {
      const isSmallChange = oldPx !== 0 && Math.abs(oldPx - element.clientWidth) <= widthTolerancePx
      return isSmallChange ? oldPx : element.clientWidth
    }
    const observer = new ResizeObserver(() => setWidth(nextWidth))
    setWidth(element.clientWidth)
    observer.observe(element)
    return () => observer.disconnect()
  }, [])
  return { container, widthPx }
}

/** @param keyOrId the key of a copy, or Grafana's id (`4` or `panel-4`). */
function findPanel(panels: readonly Placed[], keyOrId: string): Placed | undefined {
  const id = keyOrId.replace(/^panel-/, '')
  return panels.find(({ key }) => key === keyOrId) ?? panels.find(({ panel }) => String(panel.id) === id)
}

export function Panels(props: PanelsProps) {
  const {
    dashboard,
    scope,
    isMarked,
    hasMarks,
    shown,
    time,
    viewed,
    isSolo,
    isOffline,
    link,
    toolsOf,
    setRange,
    view,
  } = props

  const { container, widthPx } = useWidth()

  // The editor shows repeated panels once, because only the first has a place in the file
  const isEdited = toolsOf !== null
  const { sections, isCut } = useMemo(
    () => arranged(dashboard.panels, scope, { isEdited }),
    [dashboard, scope, isEdited],
  )
  const { marks, posted: allPosted, gaps } = usePageMarks(shown, hasMarks)
  const posted = useMemo(() => {
    const uids = ['', dashboard.uid, splitTenantUid(dashboard.uid).uid]
    return allPosted.filter(({ dashboardUID }) => uids.includes(dashboardUID))
  }, [allPosted, dashboard.uid])
  const scrapeMs = durationMs(dashboard.scrapeInterval) ?? defaultScrapeMs
  // These HTTP headers let the server attribute the cost of queries to the dashboard
  const headers = headersOfDashboard(dashboard)
  const annotations = useAnnotations(dashboard.annotations, isMarked, shown, scope, scrapeMs, headers)

  const allPanels = sections.flatMap((section) => section.panels)
  const maximized = viewed === '' ? undefined : findPanel(allPanels, viewed)

  const panelProps = {
    shown,
    scope,
    scrapeMs,
    headers,
    pageWidthPx: widthPx,
    marks,
    annotations,
    posted,
    time,
    isOffline,
    link,
    zoom: (startMs: number, endMs: number) => setRange(rangeBetween(startMs, endMs)),
    view: isSolo || toolsOf !== null ? null : view,
  }

  const renderPanels = (): ComponentChildren => {
    if (maximized !== undefined)
      return <Panel key={`alone ${maximized.key}`} placed={maximized} {...panelProps} isAlone />
    if (isSolo) return <Problem text={`This dashboard has no panel "${viewed}". The parameter panelId chooses one.`} />

    return sections.map((section) => (
      <Row key={`${section.key} ${section.row?.title}`} section={section} scope={scope} isEdited={isEdited}>
        {(isOpen) =>
          isOpen &&
          section.panels.map((placed) => (
            <Panel
              key={`${placed.panel.path} ${placed.key}`}
              placed={placed}
              {...panelProps}
              isAlone={false}
              tools={toolsOf?.(placed, section)}
            />
          ))
        }
      </Row>
    ))
  }

  return (
    <div ref={container} data-rows>
      {gaps.length > 0 && <Notice>Warning: graphs may lack alerts and restarts: {gaps[0]}</Notice>}
      {annotations.map(
        ({ annotation: { name }, problem }) =>
          problem !== '' && <Problem key={name} text={`Annotation ${name}: ${problem}`} />,
      )}
      {widthPx > 0 && renderPanels()}
      {allPanels.length === 0 && <LaterEmpty icon={LayoutDashboard} title="This dashboard has no panels yet." />}
      {isCut && <Notice>There are more panels than can be shown: choose fewer values above.</Notice>}
    </div>
  )
}

/** A title with panels below it. The panels of a collapsed row load no data. */
function Row({
  section: { index, row, scope: rowScope, panels },
  scope,
  isEdited,
  children,
}: {
  section: Section
  scope: Scope
  isEdited: boolean
  children: (isOpen: boolean) => ComponentChildren
}) {
  const [isOpen, setOpen] = useState(row?.isCollapsed !== true)
  // The panels before the first row have no title, and neither has a transparent row
  const hasTitle = row !== null && !row.isTransparent
  const title = hasTitle ? readable(row.title, { ...scope, ...rowScope }) || 'Row' : ''

  // A panel that the editor puts into a collapsed row must stay visible
  const previousCount = useRef(panels.length)
  useEffect(() => {
    if (isEdited && panels.length > previousCount.current) setOpen(true)
    previousCount.current = panels.length
  }, [panels.length])

  return (
    <div class={styles.row} data-row={index} data-title={title}>
      {hasTitle && (
        <h2 class={styles.title}>
          <Button
            kind="plain"
            icon={isOpen ? ChevronDown : ChevronRight}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          >
            {title} {!isOpen && <small>{panels.length === 1 ? '1 panel' : `${panels.length} panels`}</small>}
          </Button>
        </h2>
      )}
      {hasTitle && <RowToolsSlot row={index} />}
      {isOpen && panels.length > 0 && (
        <div class={styles.grid} data-grid>
          {children(isOpen)}
        </div>
      )}
    </div>
  )
}
