// How a panel draws its graph: stacking, the axis, the step, a comparison with an earlier time, and exemplars.
import { SlidersHorizontal } from 'lucide'
import { useState } from 'preact/hooks'
import { Choice, Segments } from '../../design/choices.tsx'
import { Problem } from '../../design/notice.tsx'
import { Dropdown } from '../../design/popover.tsx'
import { readResolution, resolutionText, typedResolution } from '../../graphs/resolution.ts'
import styles from './query-options.module.css'
import type { PanelValues } from './query-range.ts'

/** Returns a URL parameter of the panel, or ''. */
type Read = (name: string) => string
/** `set` writes parameters, and null removes one. With `replace`, the browser's history gets no new entry. */
type Props = Readonly<{ read: Read; set: (values: PanelValues, replace?: boolean) => void }>

/** Graphs that compare two times can't be stacked. */
export const isStackedIn = (read: Read): boolean =>
  read('compare') === '' && (read('display_mode') === 'stacked' || read('stacked') === '1')

/** The lower end of the Y axis; null if it follows the values. */
export function lowestOf(read: Read): number | null {
  const text = read('y_axis_min')
  return text === '' || !Number.isFinite(Number(text)) ? null : Number(text)
}

const comparisons = [
  ['', 'Nothing'],
  ['1h', '1 hour earlier'],
  ['1d', '1 day earlier'],
  ['1w', '1 week earlier'],
] as const

/** For changes of the display, which the browser's back button should skip. */
const replacesHistoryEntry = true

export function GraphOptions({ read, set }: Props) {
  const isStacked = isStackedIn(read)
  const lowest = lowestOf(read)
  const comparison = read('compare')
  const showsExemplars = read('show_exemplars') === '1'
  const changedCount = [
    isStacked,
    lowest !== null,
    comparison !== '',
    showsExemplars,
    resolutionText(readResolution(read)) !== '',
  ].filter(Boolean).length
  // The URL may have a duration that is not among the usual choices
  const comparisonOptions = comparisons.some(([ago]) => ago === comparison)
    ? comparisons
    : [...comparisons, [comparison, `${comparison} earlier`] as const]
  const buttonText = [
    <span class={styles.text}>Options</span>,
    changedCount > 0 && <b class={styles.count}>{changedCount}</b>,
  ]
  return (
    <Dropdown
      label="Graph options"
      align="end"
      button={{ icon: SlidersHorizontal, 'aria-label': 'Graph options' }}
      text={buttonText}
    >
      {() => (
        <div class={styles.options}>
          <div>
            Display
            <Segments
              label="Display"
              value={isStacked ? 'stacked' : 'lines'}
              choose={(mode) =>
                set(
                  { stacked: null, display_mode: mode, ...(mode === 'stacked' && { compare: null }) },
                  replacesHistoryEntry,
                )
              }
              options={[
                ['lines', 'Lines'],
                ['stacked', 'Stacked'],
              ]}
            />
          </div>
          <Resolution read={read} set={set} />
          <label>
            Compare with
            <Choice
              value={comparison}
              choose={(ago) => set({ compare: ago || null }, replacesHistoryEntry)}
              options={comparisonOptions}
            />
          </label>
          <label class={styles.check}>
            <input
              type="checkbox"
              checked={lowest !== null}
              onChange={() => set({ y_axis_min: lowest === null ? '0' : null }, replacesHistoryEntry)}
            />
            Start the Y axis at {lowest ?? 0}
          </label>
          <label class={styles.check}>
            <input
              type="checkbox"
              checked={showsExemplars}
              onChange={() => set({ show_exemplars: showsExemplars ? '0' : '1' }, replacesHistoryEntry)}
            />
            Show exemplars
          </label>
        </div>
      )}
    </Dropdown>
  )
}

/** The choice between a density of points and a fixed step. */
function Resolution({ read, set }: Props) {
  const resolution = readResolution(read)
  /** Null while the field shows the step of the address. */
  const [typed, setTyped] = useState<string | null>(null)
  const [isInvalid, setInvalid] = useState(false)
  const choose = (text: string): void => {
    const values = typedResolution(text)
    setInvalid(values === null)
    if (values === null) return
    setTyped(null)
    set(values)
  }
  return (
    <>
      <div>
        Resolution
        <Segments
          label="Resolution"
          value={'density' in resolution ? resolution.density : ''}
          choose={choose}
          options={[
            ['low', 'Low'],
            ['medium', 'Medium'],
            ['high', 'High'],
          ]}
        />
      </div>
      <label>
        Step
        <input
          placeholder="Automatic"
          value={typed ?? ('stepMs' in resolution ? resolutionText(resolution) : '')}
          aria-invalid={isInvalid}
          onInput={(event) => setTyped(event.currentTarget.value)}
          onChange={(event) => choose(event.currentTarget.value)}
        />
      </label>
      <Problem text={isInvalid ? 'Type a duration such as 15s or 5m.' : ''} />
    </>
  )
}
