// Why a range query does not reuse steps, in the words of its explanation.
import type { RangeDependence } from '../../../promql/plan/range-dependence.ts'

export type Obstacle =
  RangeDependence | 'small' | 'statistics' | 'otherSources' | 'untracked' | 'annotations' | 'histograms' | 'sliced'

export const obstacleTexts: Readonly<Record<Obstacle, string>> = {
  bounds: 'it uses @, start(), end() or range()',
  laterSamples: 'its steps look at later samples',
  order: 'its result depends on the order of series or samples, as with avg or a tie in topk',
  allSteps: 'one of its operations looks at all steps together',
  small: 'it has few steps, or no selector',
  statistics: 'it asks for statistics',
  otherSources: 'the bucket or another server may have some of its samples',
  untracked: 'samples may be missing, or a node of an older release has some of them',
  annotations: 'its warnings or infos describe the whole range',
  histograms: 'its result has native histograms',
  sliced: 'its series are short-lived',
}
