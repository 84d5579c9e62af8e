// Loads the code of the graph after the page, whose text is more urgent.
import { useLater } from '../navigation/later.ts'
import { LoadBoundary } from '../parts/load-boundary.tsx'
import type { GraphProps } from './incident-graph.tsx'
import './incidents.css'

export function LaterGraph(props: GraphProps) {
  const Graph = useLater(true, async () => (await import('./incident-graph.tsx')).IncidentGraph)
  return (
    <div class="incident-graph">
      <LoadBoundary>{Graph !== null && <Graph {...props} />}</LoadBoundary>
    </div>
  )
}
