// The text of a query in the lists of /status.
import { AppWindow } from 'lucide'
import { State } from '../../design/state.tsx'
import { Highlighted } from '../../parts/source-code.tsx'
import { tag } from '../overview/combined-query.ts'

/** Longer queries are cut off. The lists link to the whole query. */
const queryLengthMax = 200
const generatedLengthMax = 50

/** Queries that the pages generate are labelled and kept short, so that those of users stand out. */
export function QueryText({ query }: Readonly<{ query: string }>) {
  // `tag` is the name of a label that the pages add when they combine several expressions into one query
  if (query.includes(`"${tag}"`))
    return (
      <>
        <State of="off" icon={AppWindow} isBadge>
          Promhive UI
        </State>{' '}
        <code class="quiet">{query.slice(0, generatedLengthMax)} …</code>
      </>
    )
  return (
    <code>
      <Highlighted
        text={query.length > queryLengthMax ? `${query.slice(0, queryLengthMax)} …` : query}
        language="promql"
      />
    </code>
  )
}
