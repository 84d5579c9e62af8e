// A panel with its title and menu. It sends its queries when it comes into view, and says which of its features are not
// supported.
//
// `panel.missing` is the text about these features. A panel of the kind `none` cannot be drawn at all. `answer` has the
// results of all queries of the panel, and `Body` is the component that draws them.
import { Bell, CircleSlash, EllipsisVertical, History, Info, Minimize2, type IconNode } from 'lucide'
import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { classes } from '../../design/classes.ts'
import { Dropdown } from '../../design/popover.tsx'
import { State } from '../../design/state.tsx'
import { clockText, timeText } from '../../text.ts'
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
  /** They name the dashboard in the panel's queries. */
  headers: RequestHeaders
  /** Width of all 24 columns. */
  pageWidthPx: number
  zoom: PanelProps['zoom']
  /** The restarts, new versions and alerts of the whole page. */
  marks: PageMarks
  /** The events that the dashboard's own annotations have found. */
  annotations: readonly AnnotationMarks[]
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
const gridColumns = 24
const paddingPx = 24
const widthPxMin = 100

const emptyAnswer: PanelAnswer = { requests: [], frames: [], items: [], problems: [], gaps: [], isCut: false }

export function Panel(props: Props) {
  const {
    placed,
    shown,
    scope: pageScope,
    scrapeMs,
    headers,
    pageWidthPx,
    zoom,
    marks,
    annotations,
    time,
    view,
    link,
    isOffline,
    isAlone,
  } = props
  const { place, key } = placed
  const scope = { ...pageScope, ...placed.scope }
  const panel = usePanelWithValues(placed.panel, scope)
  const { place: element, isInView } = useInView()
  // The code of `Body` is loaded only once the panel has been in view
  const wasSeen = useRef(false)
  wasSeen.current ||= isInView

  const [x, y, width, height] = place
  const outerPx = isAlone || pageWidthPx < narrowPx ? pageWidthPx : (pageWidthPx * width) / gridColumns
  const widthPx = Math.max(widthPxMin, Math.round(outerPx) - paddingPx)

  const loaded = usePanelAnswer({ panel, shown, time, widthPx, scrapeMs, scope, headers }, isInView)
  const isLoading = isInView && loaded.state !== 'current' && loaded.problem === ''
  const isStale = loaded.answer !== null && (loaded.state === 'outdated' || isOffline) && panel.queries.length > 0

  // A click on a value calls `linking.choose`, which opens a menu of its data links at `anchor`
  const header = useRef<HTMLElement>(null)
  const [links, setLinks] = useState<Readonly<{ choice: LinkChoice; anchor: HTMLElement }> | null>(null)
  const linking: Linking = { scope, time, choose: (choice, anchor = header.current!) => setLinks({ choice, anchor }) }

  const Body = useBody(panel.kind, wasSeen.current)
  // A panel may override the page's range with a length (`timeFrom`) or a shift of its own
  const panelRange = timeOfPanel(panel, shown, scope)
  const hasOwnTime = (panel.timeFrom !== '' || panel.timeShift !== '') && panelRange.startMs !== shown.startMs
  const title = titleOf(panel, shown, widthPx, scrapeMs, scope)
  const answer = hasNoQueries(panel.kind) ? emptyAnswer : loaded.answer
  // The page's marks for the targets that this panel queries. If they are too many, only their `count` is shown
  const events = marksFor(marks, answer?.requests ?? [], panel.kind)
  const allMarks = useMarksOfPanel(annotations, panel.id, events.marks)
  const needsHeader = title.trim() !== '' || isAlone || Boolean(props.tools) || (answer?.gaps.length ?? 0) > 0
  const style = { '--x': String(x + 1), '--y': String(y + 1), '--w': String(width), '--h': String(height) }

  const content = (): ComponentChildren => {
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
        />
      </LoadBoundary>
    )
  }

  return (
    <section
      ref={element}
      class={styles.panel}
      data-panel={panel.kind}
      data-small={(['stat', 'gauge'].includes(panel.kind) && width <= smallColumnsMax) || undefined}
      data-narrow={(width <= 3 && !isAlone && pageWidthPx >= narrowPx) || undefined}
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
          ownTimeText={width > 3 ? readable(timeOverrideText(panel), scope) : ''}
          unmarked={events.count}
          gaps={answer?.gaps ?? []}
        />
        {isStale && (
          <span class={classes(styles.status, 'late')} title={loaded.problem}>
            {isLoading ? 'Loading …' : <State of="warning">data of {clockText(loaded.atMs)}</State>}
          </span>
        )}
        <span class="push" />
        {props.tools}
        {isAlone && view !== null && (
          <Button kind="plain" isSmall icon={Minimize2} label="Show all panels" onClick={() => view('')} />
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
      {links !== null && <ChosenLinks {...links} linking={linking} close={() => setLinks(null)} />}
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
      {content()}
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
  /** Stands beside the icon; '' if there is no room. */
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
        {() => <span role="note">{gaps.join(' ').slice(0, 2000)}</span>}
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
      title: text.slice(0, 500),
      class: isProminent ? styles.prominent : styles.hint,
    }}
  >
    {() => <span role="note">{text.slice(0, 2000)}</span>}
  </Dropdown>
)
