// A foldable list of findings or comparisons in the report of `promhive try`, which compares Promhive with a
// Prometheus.
import { useState } from 'preact/hooks'
import { basisText, subjects, type Comparison, type Remark } from '../../../../../protocols/http/trial.ts'
import { Button } from '../../design/button.tsx'
import { WebLink } from '../../design/web-link.tsx'
import { FoldCard } from '../../parts/fold-card.tsx'
import { clockText, countText } from '../../text.ts'
import styles from './trial.module.css'

type Props = Readonly<{
  title: string
  /** Only comparisons have a `subject`, `links`, and a basis: when they were made, and on how many series. */
  all: readonly (Remark & Partial<Comparison>)[]
  /** The URL of that Prometheus. */
  theirUrl?: string
  /** Whether the card is unfolded by default. */
  opens?: boolean
}>

const initialRowCount = 6
const rowsPerClick = 500

export function RemarkCard({ title, all: remarks, theirUrl = '', opens = false }: Props) {
  const [shownMax, setShownMax] = useState(initialRowCount)
  if (remarks.length === 0) return null
  return (
    <FoldCard title={title} figures={countText(remarks.length)} opens={opens}>
      {() => (
        <ul class={styles.remarks}>
          {remarks.slice(0, shownMax).map(({ subject, name, detail, remedy, links, ...basis }, i) => (
            <li key={i}>
              <div>
                {name}
                {subject && (
                  <div class="quiet small">
                    {[subjects[subject], basisText(basis, clockText)].filter(Boolean).join(' · ')}
                  </div>
                )}
              </div>
              <div>
                <span class="quiet">{detail}</span>
                {remedy && (
                  <div>
                    <strong>Remedy:</strong> {remedy}
                  </div>
                )}
                {links && (
                  <div class={styles.links}>
                    <WebLink to={new URL(links.ours, location.href).href}>In Promhive</WebLink>
                    <WebLink to={`${theirUrl}/${links.theirs}`}>In Prometheus</WebLink>
                  </div>
                )}
              </div>
            </li>
          ))}
          {remarks.length > shownMax && (
            <li>
              <div>
                <Button kind="link" isRepeatable onClick={() => setShownMax(shownMax + rowsPerClick)}>
                  Show {Math.min(rowsPerClick, remarks.length - shownMax)} more
                </Button>
              </div>
            </li>
          )}
        </ul>
      )}
    </FoldCard>
  )
}
