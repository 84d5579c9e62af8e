// /manual: the manual of this version. `page` names one of its pages, and `search` searches all of them.
import { List } from 'lucide'
import { useEffect, useRef, useState } from 'preact/hooks'
import { contentsPage, type ManualContents } from '../../../../protocols/http/manual.ts'
import { Button } from '../design/button.tsx'
import { useAddress, useParameter } from '../navigation/address.ts'
import { LoadBoundary } from '../parts/load-boundary.tsx'
import { useApi } from '../server/load.ts'
import { Article } from './manual/article.tsx'
import { Contents, PageLinks } from './manual/contents.tsx'
import styles from './manual/manual.module.css'
import { SearchResults } from './manual/search-results.tsx'

export default function Manual() {
  const address = useAddress()
  const name = address.parameters.get('page')?.replace(/\.md$/, '') || contentsPage
  const [search, setSearch] = useParameter('search')
  const contents = useApi<ManualContents>('manual/contents.json').answer?.data
  const groups = contents?.groups ?? []

  // Only narrow screens fold the list of pages away
  const [isListOpen, setListOpen] = useState(false)
  useEffect(() => setListOpen(false), [address])

  // The list of pages lies between the search field and its results, so these keys lead past it
  const content = useRef<HTMLDivElement>(null)
  const goToResults = (event: KeyboardEvent): void => {
    const firstResult = content.current!.querySelector<HTMLElement>('[data-results] a')
    const isTab = event.key === 'Tab' && !event.shiftKey
    if (firstResult === null || event.isComposing || !(isTab || ['Enter', 'ArrowDown'].includes(event.key))) return
    event.preventDefault()
    firstResult.focus()
  }

  const renderContent = () => {
    if (search.trim() !== '') return <SearchResults query={search} />
    if (name === contentsPage) return contents && <Contents {...contents} />
    return <Article key={name} name={name} entries={groups.flatMap(({ entries }) => entries)} />
  }

  return (
    <div class={styles.manual}>
      <div class={styles.side} data-open={isListOpen || undefined}>
        <div class={styles.tools}>
          <input
            type="search"
            aria-label="Search the manual"
            placeholder="Search the manual"
            value={search}
            onInput={(event) => setSearch(event.currentTarget.value)}
            onKeyDown={goToResults}
          />
          <Button icon={List} aria-expanded={isListOpen} onClick={() => setListOpen(!isListOpen)}>
            Contents
          </Button>
        </div>
        <PageLinks groups={groups} here={name} />
      </div>
      <div ref={content}>
        <LoadBoundary>{renderContent()}</LoadBoundary>
      </div>
    </div>
  )
}
