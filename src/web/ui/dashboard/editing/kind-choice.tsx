// The buttons that choose the kind of a panel. `type` is Grafana's name for a kind.
import { ChartBar, ChartGantt, ChartLine, ChartPie, Gauge, Grid3x3, Hash, Table2, Type } from 'lucide'
import { Button } from '../../design/button.tsx'
import styles from './editing-fields.module.css'

export const kinds = [
  { type: 'timeseries', name: 'Time series', icon: ChartLine },
  { type: 'stat', name: 'Stat', icon: Hash },
  { type: 'gauge', name: 'Gauge', icon: Gauge },
  { type: 'bargauge', name: 'Bar gauge', icon: ChartBar },
  { type: 'table', name: 'Table', icon: Table2 },
  { type: 'piechart', name: 'Pie chart', icon: ChartPie },
  { type: 'heatmap', name: 'Heat map', icon: Grid3x3 },
  { type: 'state-timeline', name: 'State timeline', icon: ChartGantt },
  { type: 'text', name: 'Text', icon: Type },
] as const

type Props = Readonly<{
  type: string
  set: (type: string) => void
  /** Leaves out the text panel. */
  needsQueries?: boolean
}>

export function KindChoice({ type: chosenType, set, needsQueries = false }: Props) {
  const offered = needsQueries ? kinds.filter(({ type }) => type !== 'text') : kinds
  return (
    <div class={styles.kinds} role="group" aria-label="Visualization">
      {offered.map(({ type, name, icon }) => (
        <Button key={type} icon={icon} aria-pressed={type === chosenType} onClick={() => set(type)}>
          {name}
        </Button>
      ))}
    </div>
  )
}
