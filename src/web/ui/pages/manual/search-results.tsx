// The sections of the manual that match a search, the best first.
import { SearchX } from 'lucide'
import { useEffect, useMemo } from 'preact/hooks'
import { manualLink } from '../../../../../protocols/http/manual.ts'
import { Empty } from '../../design/empty.tsx'
import { PageHeader } from '../../design/page-header.tsx'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import styles from './manual.module.css'
import { useManualSearch } from './use-search.ts'

const hitsMax = 30

/** The arrow keys move between the results. */
function moveFocus(event: KeyboardEvent): void {
  const item = (event.target as Element).closest('li')
  const next = { ArrowDown: item?.nextElementSibling, ArrowUp: item?.previousElementSibling }[event.key]
  if (!next) return
  event.preventDefault()
  next.querySelector('a')!.focus()
}

export function SearchResults({ query }: Readonly<{ query: string }>) {
  const search = useManualSearch({ isWanted: true })
  // `answer` is the search function, once its index has loaded. In a hit's `excerpt`, the odd pieces are the matches
  const hits = useMemo(() => search.answer?.(query, { hitsMax, needsAllWords: false }), [search.answer, query])

  // A search can be typed far down a page, where the best results would be out of view
  useEffect(() => {
    scrollTo(0, 0)
  }, [query])

  return (
    <LoadBoundary of={[search]}>
      <PageHeader title="Search results" />
      {hits?.length === 0 && (
        <Empty icon={SearchX} title="Nothing was found">
          Try another word, or the name of a flag, a metric or an alert.
        </Empty>
      )}
      <ol class={styles.hits} data-results onKeyDown={moveFocus}>
        {hits?.map(({ target, title, excerpt }) => (
          <li key={target} class="box">
            <a href={manualLink(target)}>{title}</a>
            <div class="quiet name">{excerpt.map((piece, i) => (i % 2 === 0 ? piece : <mark>{piece}</mark>))}</div>
          </li>
        ))}
      </ol>
    </LoadBoundary>
  )
}
