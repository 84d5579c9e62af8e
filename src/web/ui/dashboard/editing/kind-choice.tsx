// The kinds of panels, as icons.
import { ChartBar, ChartGantt, ChartLine, ChartPie, Gauge, Grid3x3, Hash, Table2, Type } from 'lucide'
import { Button } from '../../design/button.tsx'
import styles from './editing-fields.module.css'

export const kinds = [
  ['timeseries', 'Time series', ChartLine],
  ['stat', 'Stat', Hash],
  ['gauge', 'Gauge', Gauge],
  ['bargauge', 'Bar gauge', ChartBar],
  ['table', 'Table', Table2],
  ['piechart', 'Pie chart', ChartPie],
  ['heatmap', 'Heat map', Grid3x3],
  ['state-timeline', 'State timeline', ChartGantt],
  ['text', 'Text', Type],
] as const

type Props = Readonly<{
  type: string
  set: (type: string) => void
  /** Leaves out the text panel. */ needsQueries?: boolean
}>

export const KindChoice = ({ type, set, needsQueries = false }: Props) => (
  <div class={styles.kinds} role="group" aria-label="Visualization">
    {kinds.map(
      ([own, name, icon]) =>
        (own !== 'text' || !needsQueries) && (
          <Button key={own} icon={icon} aria-pressed={own === type} onClick={() => set(own)}>
            {name}
          </Button>
        ),
    )}
  </div>
)
