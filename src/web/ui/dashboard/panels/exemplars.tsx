// Exemplars in graphs and heat maps. Older versions of Grafana enabled them in every query, so their code is loaded
// only if the server stores any.
import { storesExemplars, useFlags } from '../../server/flags.ts'
import { later } from '../later.tsx'
import type { ExemplarPlace, ExemplarProps } from './exemplar-points.tsx'

export type { ExemplarPlace }

const ExemplarPoints = later(async () => (await import('./exemplar-points.tsx')).ExemplarPoints)

/** `place` is the plot on which the points are positioned; null until it has been drawn. */
export function Exemplars({ requests, place, ...others }: ExemplarProps & Readonly<{ place: ExemplarPlace | null }>) {
  const wanted = requests.filter(({ kind, query }) => kind === 'range' && query.showsExemplars)
  return storesExemplars(useFlags()) && wanted.length > 0 && place !== null ? (
    <ExemplarPoints requests={wanted} place={place} {...others} />
  ) : null
}
