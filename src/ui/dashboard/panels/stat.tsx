// Shows one large number for each series, with a small graph below it.
import { rangeOf, shownValue, singlesOf, type Single } from '../fields.ts'
import { inkOn } from '../colors.ts'
import { choiceOf, Linked } from './data-links.tsx'
import type { PanelProps } from './props.ts'
import { usePageColors, type PageColors } from '../theme-colors.ts'

export default function StatPanel({ panel, answer, linking }: PanelProps) {
  const colors = usePageColors()
  const { singles, count } = singlesOf(panel, answer.frames)
  const { orientation = 'auto' } = panel.options
  return (
    <div class={`stats ${orientation === 'horizontal' ? 'horizontal' : ''}`}>
      {singles.map((single, i) => (
        <Stat key={i} single={single} panel={panel} linking={linking} isAlone={singles.length === 1} colors={colors} />
      ))}
      {count > singles.length && <p class="quiet small">{count - singles.length} more</p>}
    </div>
  )
}

type StatProps = Pick<PanelProps, 'panel' | 'linking'> & Readonly<{ single: Single; isAlone: boolean; colors: PageColors }>

function Stat({ single, panel, linking, isAlone, colors }: StatProps) {
  const { name, shortName, value, item } = single
  const { colorMode = 'value', graphMode = 'area', textMode = 'auto' } = panel.options
  const isFilled = colorMode.startsWith('background')
  const { text, color } = shownValue(
    value,
    item.display,
    rangeOf(item.display, [item.field]),
    item.index,
    colors.theme,
    isFilled ? 1 : 4.5,
    item.field.kind,
  )
  const showsName = textMode === 'name' || textMode === 'value_and_name' || (textMode === 'auto' && !isAlone)
  const large = textMode === 'name' ? shortName : textMode === 'none' ? '' : text
  const style = {
    '--length': String(Math.max(4, large.length)),
    ...(color !== '' && colorMode !== 'none' && (isFilled ? { background: color, color: inkOn(color) } : { color })),
  }
  return (
    <div class="stat" style={style}>
      {showsName && textMode !== 'name' && (
        <span class="name-of" title={name.slice(0, 1000)}>
          {shortName.slice(0, 200)}
        </span>
      )}
      <b>
        <Linked choice={choiceOf(item, value)} linking={linking}>
          {large.slice(0, 300) || (item.display.links === undefined ? '' : '↗')}
        </Linked>
      </b>
      {graphMode === 'area' && !isFilled && item.field.values.length > 2 && (
        <Sparkline values={item.field.values} color={color || colors.main} />
      )}
    </div>
  )
}

const [width, height] = [100, 30]

function Sparkline({ values, color }: { values: Single['item']['field']['values']; color: string }) {
  const numbers = values.flatMap((value, i) => (typeof value === 'number' && Number.isFinite(value) ? [[i, value] as const] : []))
  if (numbers.length < 2) return null
  let [low, high] = [Infinity, -Infinity]
  for (const [, value] of numbers) [low, high] = [Math.min(low, value), Math.max(high, value)]
  const y = (value: number): number => (high === low ? height / 2 : height - 1 - ((value - low) / (high - low)) * (height - 2))
  const x = (i: number): string => ((i / (values.length - 1)) * width).toFixed(1)
  const points = numbers.map(([i, value]) => `${x(i)},${y(value).toFixed(1)}`)
  return (
    <svg viewBox={`0 0 ${width} ${height}`} preserveAspectRatio="none" aria-hidden="true">
      <polygon
        points={`${x(numbers[0]![0])},${height} ${points.join(' ')} ${x(numbers.at(-1)![0])},${height}`}
        fill={color}
        opacity="0.15"
      />
      <polyline points={points.join(' ')} fill="none" stroke={color} stroke-width="1" vector-effect="non-scaling-stroke" />
    </svg>
  )
}
