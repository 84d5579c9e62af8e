// Exemplars in graphs and heat maps. Older versions of Grafana enabled them in every query, so their code is loaded
// only if the server stores any.
import { storesExemplars, useFlags } from '../../server/flags.ts'
import { later } from '../later.tsx'
import type { ExemplarPlot, ExemplarProps } from './exemplar-points.tsx'

export type { ExemplarPlot }

const ExemplarPoints = later(async () => (await import('./exemplar-points.tsx')).ExemplarPoints)

/** `drawnPlot` is the plot on which the points are positioned; null until it has been drawn. */
export function Exemplars({
  requests,
  drawnPlot,
  ...others
}: ExemplarProps & Readonly<{ drawnPlot: ExemplarPlot | null }>) {
  const exemplarRequests = requests.filter(({ kind, query }) => kind === 'range' && query.showsExemplars)
  const serverFlags = useFlags()
  if (!storesExemplars(serverFlags) || exemplarRequests.length === 0 || drawnPlot === null) return null
  return <ExemplarPoints requests={exemplarRequests} drawnPlot={drawnPlot} {...others} />
}
