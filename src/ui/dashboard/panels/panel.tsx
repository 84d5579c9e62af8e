// A panel with its title and menu. It sends its queries when it comes into view, and says which of its features are not supported.
import type { ComponentChildren } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { useLater } from '../../navigation/later.ts'
import { useAway } from '../../design/away.ts'
import { clockText } from '../../text.ts'
import { ChosenLinks, type LinkChoice } from './data-links.tsx'
import type { MenuProps } from './menu.tsx'
import { hasNoQueries, hasNoNumbers, isEmpty, useBody, WhyEmpty } from './body.tsx'
import type { PanelProps } from './props.ts'
import { useInView } from '../in-view.ts'
import { usePanelAnswer, type PanelAnswer } from './data.ts'
import { timeOfPanel, titleOf, type Shown } from '../queries.ts'
import type { Placed } from '../arrange.ts'
import { useMarksOfPanel, type AnnotationMarks } from '../annotations.ts'
import { marksFor, type PageMarks } from '../page-marks.ts'
import { readable, type Scope } from '../variables/variables.ts'
import { Button } from '../../design/button.tsx'
import { Problem } from '../../design/notice.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'

type Props = Readonly<{
  placed: Placed
  shown: Shown
  scope: Scope
  scrapeMs: number
  /** Width of all 24 columns. */
  pageWidthPx: number
  zoom: PanelProps['zoom']
  marks: PageMarks
  annotations: readonly AnnotationMarks[]
  time: string
  /** Shows only this panel, or all panels again. Null if the page has no other panels. */
  view: ((key: string) => void) | null
  /** Returns a URL that shows a panel alone. */
  link: (key: string) => string
  /** Whether the server cannot be reached. */
  isOffline: boolean
  isAlone: boolean
  /** The editor's buttons. */
  tools?: ComponentChildren
}>

const nothing: PanelAnswer = { requests: [], frames: [], items: [], problems: [], gaps: [], isCut: false }

export function Panel(props: Props) {
  const { placed, shown, scope: page, scrapeMs, pageWidthPx, zoom, marks, annotations, time, view, link, isOffline, isAlone } = props
  const { panel, place, key } = placed
  const scope = { ...page, ...placed.scope }
  const { place: element, isInView } = useInView()
  const wasSeen = useRef(false)
  wasSeen.current ||= isInView
  const widthPx = Math.max(100, Math.round(isAlone || pageWidthPx < narrowPx ? pageWidthPx : (pageWidthPx * place[2]) / 24) - 24)
  const loaded = usePanelAnswer({ panel, shown, time, widthPx, scrapeMs, scope }, isInView)
  const isLoading = isInView && loaded.state !== 'current' && loaded.problem === ''
  const isStale = loaded.answer !== null && (loaded.state === 'outdated' || isOffline) && panel.queries.length > 0
  const [chosenLinks, choose] = useState<LinkChoice | null>(null)
  const linking = { scope, time, choose }
  const Body = useBody(panel.kind, wasSeen.current)
  const own = timeOfPanel(panel, shown, scope)
  const title = titleOf(panel, shown, widthPx, scrapeMs, scope)
  const found = hasNoQueries(panel.kind) ? nothing : loaded.answer
  const happened = marksFor(marks, found?.requests ?? [], panel.kind)
  const allMarks = useMarksOfPanel(annotations, panel.id, happened.marks)
  const [x, y, width, height] = place
  const style = { '--x': String(x + 1), '--y': String(y + 1), '--w': String(width), '--h': String(height) }
  return (
    <section
      ref={element}
      class={`tile ${isInView ? '' : 'away'} ${panel.isTransparent ? 'bare' : ''} ${isAlone ? 'alone' : ''} ${isStale ? 'stale' : ''} kind-${panel.kind}`}
      style={style}
      data-panel
      aria-label={title || undefined}
      aria-busy={isLoading}
    >
      <header>
        <h3 title={title}>{title}</h3>
        {panel.description !== '' && <Hint text={readable(panel.description, scope)} label="About this panel" />}
        {(panel.timeFrom !== '' || panel.timeShift !== '') && own.startMs !== shown.startMs && (
          <span class="quiet small">since {clockText(own.startMs)}</span>
        )}
        {happened.count > 0 && <span class="quiet small">{happened.count} restarts, versions and alerts</span>}
        {isStale && (
          <span class="state warning small late" title={loaded.problem}>
            {isLoading ? 'Loading …' : `data of ${clockText(loaded.atMs)}`}
          </span>
        )}
        {found !== null && found.gaps.length > 0 && (
          <>
            <span class="state warning small">incomplete</span>
            <Hint text={found.gaps.join(' ')} label="What is missing" />
          </>
        )}
        {props.tools}
        <Menu
          title={title}
          answer={found}
          panel={panel}
          linking={linking}
          shown={own}
          link={() => link(key)}
          view={view === null ? null : () => view(isAlone ? '' : key)}
          isAlone={isAlone}
        />
      </header>
      {chosenLinks !== null && <ChosenLinks choice={chosenLinks} linking={linking} close={() => choose(null)} />}
      {panel.missing !== '' && <p class={panel.kind === 'none' ? 'nothing' : 'remark'}>{panel.missing}</p>}
      {found?.problems.map((text) => (
        <Problem key={text} text={text} />
      ))}
      {found?.isCut === true && <p class="remark">The first 1,000 series are shown.</p>}
      {panel.kind === 'none' ? null : loaded.state === 'failed' ? (
        <LoadBoundary of={[loaded]} />
      ) : found === null || Body === null ? (
        <p class="quiet late">{wasSeen.current ? 'Loading …' : ''}</p>
      ) : !hasNoQueries(panel.kind) && isEmpty(found) ? (
        found.problems.length === 0 &&
        (panel.queries.length === 0 ? (
          <p class="nothing">It has no query.</p>
        ) : panel.field.noValue !== undefined ? (
          <p class="nothing">{panel.field.noValue}</p>
        ) : (
          <WhyEmpty answer={found} shown={own} />
        ))
      ) : panel.kind === 'graph' && hasNoNumbers(found) ? (
        <p class="nothing">
          <b>No numbers.</b> All values are NaN, for example because there were no observations in this time.
        </p>
      ) : (
        <LoadBoundary>
          <Body
            panel={panel}
            answer={found}
            shown={own}
            scope={scope}
            zoom={zoom}
            marks={allMarks}
            time={time}
            linking={linking}
            widthPx={widthPx}
          />
        </LoadBoundary>
      )}
    </section>
  )
}

/** On narrower pages, panels are placed one below the other. */
export const narrowPx = 640

function Hint({ text, label }: { text: string; label: string }) {
  const [isOpen, setOpen] = useState(false)
  return (
    <span class="about">
      <Button kind="plain" aria-label={label} aria-expanded={isOpen} onClick={() => setOpen(!isOpen)} onBlur={() => setOpen(false)}>
        i
      </Button>
      {isOpen && <span role="note">{text.slice(0, 2000)}</span>}
    </span>
  )
}

function Menu(props: MenuProps) {
  const [isOpen, setOpen] = useState(false)
  const close = (): void => setOpen(false)
  const place = useAway<HTMLSpanElement>(isOpen, close)
  const Items = useLater(isOpen, async () => (await import('./menu.tsx')).MenuItems)
  return (
    <span ref={place} class="menu">
      <Button kind="plain" aria-expanded={isOpen} aria-label={`Menu of ${props.title || 'this panel'}`} onClick={() => setOpen(!isOpen)}>
        ⋮
      </Button>
      {isOpen && Items !== null && <Items {...props} close={close} />}
    </span>
  )
}
