// Exemplars in graphs and heat maps. Older versions of Grafana enabled them in every query, so their code is loaded only if the server
// stores any.
import type uPlot from 'uplot'
import type { FieldData } from '../../../../protocols/http/dashboards.ts'
import { storesExemplars, useFlags } from '../../server/flags.ts'
import type { LabelSet } from '../../text.ts'
import { later } from '../later.tsx'
import type { PanelRequest } from '../queries.ts'
import type { Linking } from './data-links.tsx'

export type ExemplarStyle = Readonly<{ color: string; display: FieldData; topPx: (value: number) => number }>
/** A graph as it was last drawn. `locate` gets the letter of a query, and returns null if the graph does not show the series. */
export type ExemplarPlace = Readonly<{ plot: uPlot; locate: (ref: string, series: LabelSet) => ExemplarStyle | null }>
export type ExemplarProps = Readonly<{ requests: readonly PanelRequest[]; linking: Linking }>

const ExemplarPoints = later(async () => (await import('./exemplar-points.tsx')).ExemplarPoints)

export function Exemplars({ requests, place, ...others }: ExemplarProps & Readonly<{ place: ExemplarPlace | null }>) {
  const wanted = requests.filter(({ kind, query }) => kind === 'range' && query.showsExemplars)
  return storesExemplars(useFlags()) && wanted.length > 0 && place !== null ? (
    <ExemplarPoints requests={wanted} place={place} {...others} />
  ) : null
}
