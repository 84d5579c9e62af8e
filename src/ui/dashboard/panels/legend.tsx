// The legend of a graph, with the figures that the file asks for. A click on a name shows only this line.
import { useState } from 'preact/hooks'
import type { PanelOptions } from '../../../../protocols/http/dashboards.ts'
import type { Line } from './lines.ts'
import { reduced } from '../reduce.ts'
import { withUnit } from '../units.ts'
import { Button } from '../../parts/elements.tsx'

const entriesStep = 40
const names: Readonly<Record<string, string>> = { lastNotNull: 'last', firstNotNull: 'first', sum: 'total' }

type LegendProps = Readonly<{
  lines: readonly Line[]
  options: PanelOptions['legend']
  only: number | null
  choose: (index: number) => void
}>

export function Legend({ lines, options, only, choose }: LegendProps) {
  const [entries, setEntries] = useState(entriesStep)
  const { isShown = true, calcs = [], mode = 'list' } = options ?? {}
  if (!isShown) return null
  const all = lines.map((line, index) => ({ line, index })).filter(({ line }) => line.item.display.isOutOfLegend !== true)
  const figures = calcs.slice(0, 4)
  return (
    <div
      class={`legend ${mode === 'table' && figures.length > 0 ? 'figures' : ''}`}
      style={{ '--figures': String(figures.length) }}
      tabIndex={0}
      role="group"
      aria-label="Lines"
    >
      {figures.length > 0 && (
        <p class="quiet small">
          {figures.map((calc) => (
            <span key={calc}>{names[calc] ?? calc}</span>
          ))}
        </p>
      )}
      {all.slice(0, entries).map(({ line, index }) => (
        <Button
          key={index}
          class="series"
          aria-pressed={only === index}
          title={line.item.name.slice(0, 1000)}
          onClick={() => choose(index)}
        >
          <i style={{ background: line.color }} class={line.item.display.isDashed === true ? 'dashed' : ''} />
          <span class="text">{line.item.name.slice(0, 300)}</span>
          {figures.map((calc) => {
            const value = reduced(line.item.field.values, calc)
            return <b key={calc}>{typeof value === 'number' ? withUnit(value, line.item.display.unit, line.item.display.decimals) : '–'}</b>
          })}
        </Button>
      ))}
      {all.length > entries && (
        <Button class="series" onClick={() => setEntries(entries + 5 * entriesStep)}>
          {all.length - entries} more
        </Button>
      )}
    </div>
  )
}
