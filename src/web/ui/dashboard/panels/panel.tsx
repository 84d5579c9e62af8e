// A panel with its title and menu. It sends its queries when it comes into view, and says which of its features are not
// supported.
//
// `panel.missing` is the text about these features. A panel of the kind `none` cannot be drawn at all. `answer` has the
// results of all queries of the panel, and `Body` is the component that draws them.
import { Bell, CircleSlash, EllipsisVertical, History, Info, Minimize2, type IconNode } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { Annotation } from '../../../../../protocols/http/dashboards/annotations.ts'
import { classes } from '../../design/classes.ts'
import { Dropdown } from '../../design/popover.tsx'
import { State } from '../../design/state.tsx'
import { clockText, timeText } from '../../text.ts'
import type { Drawn } from '../csv.ts'
import { later } from '../later.tsx'
import type { LinkChoice, Linking } from './data-links.tsx'
import { Message } from './message.tsx'
import styles from './panel-frame.module.css'
import { hasNoQueries, hasNoNumbers, isEmpty, mapsNoData, useBody, WhyEmpty } from './body.tsx'
import type { PanelProps } from './props.ts'
import { useInView } from '../in-view.ts'
import { usePanelAnswer, usePanelWithValues, type PanelAnswer } from './data.ts'
import { timeOfPanel, titleOf, type Shown } from '../queries.ts'
import type { Placed } from '../arrange.ts'
import { useMarksOfPanel, type AnnotationMarks } from '../annotations.ts'
import type { PageMarks } from '../find-marks.ts'
import { marksFor } from '../page-marks.ts'
import { readable, type Scope } from '../variables/variables.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import type { RequestHeaders } from '../../server/api.ts'

type Props = Readonly<{
  /** The panel with its position in the grid and, if it is repeated, the variables of this copy. */
  placed: Placed
  /** The page's time range in ms. */
  shown: Shown
  /** The values of the page's variables. */
  scope: Scope
  /** The scrape interval, from which the steps of queries and `$__rate_interval` follow. */
  scrapeMs: number
  /** HTTP headers that tell the server which dashboard sends the queries. */
  headers: RequestHeaders
  /** Width of all 24 columns. */
  pageWidthPx: number
  zoom: PanelProps['zoom']
  /** The restarts, new versions and alerts of the whole page. */
  marks: PageMarks
  /** The events that the dashboard's own annotations have found. */
  annotations: readonly AnnotationMarks[]
  /** The annotations on the server that this dashboard shows. */
  posted: readonly Annotation[]
  /** The time range as the user chose it, for links: `from=…&to=…`. */
  time: string
  /**
   * Maximizes the panel with this key; with '', shows all panels again. Null in the editor and in an embedded panel.
   */
  view: ((key: string) => void) | null
  /** Returns a URL that shows a panel alone. */
  link: (key: string) => string
  /** Whether the server cannot be reached. */
  isOffline: boolean
  /** Whether the panel is maximized. */
  isAlone: boolean
  /** The editor's buttons. */
  tools?: ComponentChildren
}>

const PanelMenu = later(async () => (await import('./menu.tsx')).PanelMenu)
const ChosenLinks = later(async () => (await import('./menu.tsx')).ChosenLinks)

/** On narrower pages, panels are placed one below the other. */
const narrowPx = 640
/** Numbers and gauges of at most this many columns stay side by side there. */
const smallColumnsMax = 8
/** Panels of at most this many columns have a tight header, without room for the text of a time override. */
const tightColumnsMax = 3
const gridColumns = 24
const paddingPx = 24
const widthPxMin = 100
/** The key for `view` that maximizes no panel. */
const allPanels = ''
const tooltipLengthMax = 500
const noteLengthMax = 2000

const emptyAnswer: PanelAnswer = { requests: [], frames: [], items: [], problems: [], gaps: [], isCut: false }

export function Panel(props: Props) {
  const { placed, shown, scope: pageScope, scrapeMs, headers, pageWidthPx, time } = props
  const { zoom, marks, annotations, view, link, isOffline, isAlone } = props
  const { place, key } = placed
  const scope = { ...pageScope, ...placed.scope }
  const panel = usePanelWithValues(placed.panel, scope)
  const { place: sectionRef, isInView } = useInView()
  // The code of `Body` is loaded only once the panel has been in view
  const wasSeen = useRef(false)
  wasSeen.current ||= isInView

  const [x, y, width, height] = place
  const fillsPageWidth = isAlone || pageWidthPx < narrowPx
  const isTight = width <= tightColumnsMax
  const isSmallValue = ['stat', 'gauge'].includes(panel.kind) && width <= smallColumnsMax
  const outerPx = fillsPageWidth ? pageWidthPx : (pageWidthPx * width) / gridColumns
  const widthPx = Math.max(widthPxMin, Math.round(outerPx) - paddingPx)

  const loaded = usePanelAnswer({ panel, shown, time, widthPx, scrapeMs, scope, headers }, isInView)
  const isLoading = isInView && loaded.state !== 'current' && loaded.problem === ''
  const hasQueryResults = loaded.answer !== null && panel.queries.length > 0
  const isStale = hasQueryResults && (loaded.state === 'outdated' || isOffline)

  // A click on a value calls `linking.openMenu`, which lists its data links at `anchor`
  const header = useRef<HTMLElement>(null)
  const [linkMenu, setLinkMenu] = useState<Readonly<{ choice: LinkChoice; anchor: HTMLElement }> | null>(null)
  const linking: Linking = {
    scope,
    time,
    openMenu: (choice, anchor = header.current!) => setLinkMenu({ choice, anchor }),
  }

  const Body = useBody(panel.kind, wasSeen.current)
  // A panel may override the page's range with a length (`timeFrom`) or a shift of its own
  const panelRange = timeOfPanel(panel, shown, scope)
  const hasTimeOverride = panel.timeFrom !== '' || panel.timeShift !== ''
  const hasOwnTime = hasTimeOverride && panelRange.startMs !== shown.startMs

  const title = titleOf(panel, shown, widthPx, scrapeMs, scope)
  const answer = hasNoQueries(panel.kind) ? emptyAnswer : loaded.answer
  // The page's marks for the targets that this panel queries. If they are too many, only their `count` is shown
  const pageMarks = marksFor(marks, answer?.requests ?? [], panel.kind)
  const allMarks = useMarksOfPanel(annotations, props.posted, panel.id, pageMarks.marks)

  const drawn = useRef<Drawn>({ kind: 'series', items: [] })
  drawn.current = { kind: 'series', items: answer?.items ?? [] }

  const missingDataWarnings = answer?.gaps ?? []
  const hasHeaderButtons = isAlone || Boolean(props.tools) || missingDataWarnings.length > 0
  const needsHeader = title.trim() !== '' || hasHeaderButtons
  const style = { '--x': String(x + 1), '--y': String(y + 1), '--w': String(width), '--h': String(height) }

  const renderContent = (): ComponentChildren => {
    if (panel.kind === 'none') return null
    if (loaded.state === 'failed') return <LoadBoundary of={[loaded]} />
    if (answer === null || Body === null)
      return wasSeen.current && <p class={classes(styles.loading, 'late')}>Loading …</p>

    // `Body` still draws an empty result that the panel maps to a text of its own, such as "DOWN"
    if (!hasNoQueries(panel.kind) && isEmpty(answer) && !mapsNoData(panel, answer))
      return emptyMessage(panel, answer, panelRange)
    if (panel.kind === 'graph' && hasNoNumbers(answer))
      return (
        <Message title="No numbers">
          All values are NaN, for example because there were no observations in this time.
        </Message>
      )

    return (
      <LoadBoundary>
        <Body
          panel={panel}
          answer={answer}
          shown={panelRange}
          scope={scope}
          zoom={zoom}
          marks={allMarks}
          time={time}
          linking={linking}
          widthPx={widthPx}
          noteDrawn={(next) => (drawn.current = next)}
        />
      </LoadBoundary>
    )
  }

  return (
    <section
      ref={sectionRef}
      class={styles.panel}
      data-panel={panel.kind}
      data-small={isSmallValue || undefined}
      data-narrow={(isTight && !fillsPageWidth) || undefined}
      data-untitled={!needsHeader || undefined}
      data-away={!isInView || undefined}
      data-transparent={panel.isTransparent || undefined}
      data-alone={isAlone || undefined}
      data-stale={isStale || undefined}
      style={style}
      aria-label={title || undefined}
      aria-busy={isLoading}
    >
      <header ref={header}>
        <h3 title={title}>{title}</h3>
        <Hints
          description={readable(panel.description, scope)}
          ownTime={hasOwnTime ? panelRange : null}
          ownTimeText={isTight ? '' : readable(timeOverrideText(panel), scope)}
          unmarked={pageMarks.count}
          gaps={missingDataWarnings}
        />
        {isStale && (
          <span class={classes(styles.status, 'late')} title={loaded.problem}>
            {isLoading ? 'Loading …' : <State of="warning">data of {clockText(loaded.atMs)}</State>}
          </span>
        )}
        <span class="push" />
        {props.tools}
        {isAlone && view !== null && (
          <Button kind="plain" isSmall icon={Minimize2} label="Show all panels" onClick={() => view(allPanels)} />
        )}
        <Dropdown
          label={`Menu of ${title || 'this panel'}`}
          align="end"
          button={{ kind: 'plain', isSmall: true, icon: EllipsisVertical, class: styles.menu }}
        >
          {(close) => (
            <PanelMenu
              title={title}
              answer={answer}
              drawn={() => drawn.current}
              panel={panel}
              linking={linking}
              shown={panelRange}
              link={() => link(key)}
              maximize={view === null || isAlone ? null : () => view(key)}
              close={close}
            />
          )}
        </Dropdown>
      </header>
      {linkMenu !== null && <ChosenLinks {...linkMenu} linking={linking} close={() => setLinkMenu(null)} />}
      {panel.missing !== '' &&
        (panel.kind === 'none' ? (
          <Message icon={CircleSlash}>{panel.missing}</Message>
        ) : (
          <p class={styles.remark} title={panel.missing}>
            {panel.missing}
          </p>
        ))}
      {answer?.problems.map((text) => (
        <Problem key={text} text={text} />
      ))}
      {answer?.isCut === true && <p class={styles.remark}>Only the first series are shown.</p>}
      {renderContent()}
    </section>
  )
}

/** Says why a panel has no values, unless its problems do that already. */
function emptyMessage(panel: PanelProps['panel'], answer: PanelAnswer, shown: Shown): ComponentChildren {
  if (answer.problems.length > 0) return null
  if (panel.queries.length === 0) return <Message title="No query" />
  if (panel.field.noValue !== undefined) return <Message title={panel.field.noValue} />
  return <WhyEmpty answer={answer} shown={shown} />
}

/** Such as `24h`, or `24h −1w` with a shift. */
const timeOverrideText = ({ timeFrom, timeShift }: PanelProps['panel']): string =>
  timeShift === '' ? timeFrom : `${timeFrom} −${timeShift}`.trim()

type HintsProps = Readonly<{
  description: string
  /** Null if the panel has the range of the page. */
  ownTime: Shown | null
  /** The text beside the icon of the time override; '' if there is no room. */
  ownTimeText: string
  /** The number of events, if they are too many to mark. */
  unmarked: number
  /** The server's warnings that data is missing. */
  gaps: readonly string[]
}>

/** Buttons beside the title, each of which opens a note. */
const Hints = ({ description, ownTime, ownTimeText: caption, unmarked, gaps }: HintsProps) => (
  <>
    {description !== '' && <Hint icon={Info} label="About this panel" text={description} />}
    {ownTime !== null && (
      <Hint
        icon={History}
        label="Time override"
        text={`This panel shows ${timeText(ownTime.startMs)} to ${timeText(ownTime.endMs)}.`}
        caption={caption}
        isProminent
      />
    )}
    {unmarked > 0 && (
      <Hint
        icon={Bell}
        label={`${unmarked} restarts, versions and alerts`}
        text={`${unmarked} restarts, versions and alerts are too many to mark. Zoom in to see them.`}
      />
    )}
    {gaps.length > 0 && (
      <Dropdown
        label="What is missing"
        class={styles.note}
        button={{ kind: 'plain', isSmall: true, class: styles.gaps, title: 'What is missing' }}
        text={<State of="warning">incomplete</State>}
      >
        {() => <span role="note">{gaps.join(' ').slice(0, noteLengthMax)}</span>}
      </Dropdown>
    )}
  </>
)

type HintProps = Readonly<{ icon: IconNode; label: string; text: string; caption?: string; isProminent?: boolean }>

const Hint = ({ icon, label, text, caption, isProminent = false }: HintProps) => (
  <Dropdown
    label={label}
    text={caption || undefined}
    class={styles.note}
    button={{
      kind: 'plain',
      isSmall: true,
      icon,
      'aria-label': label,
      title: text.slice(0, tooltipLengthMax),
      class: isProminent ? styles.prominent : styles.hint,
    }}
  >
    {() => <span role="note">{text.slice(0, noteLengthMax)}</span>}
  </Dropdown>
)
