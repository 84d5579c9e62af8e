// How a graph draws its series, and its legend.
//
// These are groups of settings in the dashboard editor. `apply` sends a change of the panel to the server, and `isBusy`
// is true until it has been applied. `calcs` are Grafana's reducers, such as `max`, whose results the legend shows.
import type { FieldData } from '../../../../../../protocols/http/dashboards/dashboards.ts'
import { Button } from '../../../design/button.tsx'
import { CheckField, SegmentsField, Setting, usePending } from '../fields.tsx'
import { Group } from '../sheet.tsx'
import type { SettingsProps } from './props.ts'
import { reducers } from './values.tsx'

const styleNames = [['lines', 'Lines'], ['area', 'Area'], ['bars', 'Bars'], ['points', 'Points']] as const // prettier-ignore
const stackings = [['none', 'Off'], ['normal', 'Stacked'], ['percent', '100 %']] as const // prettier-ignore
const modes = [['hidden', 'Hidden'], ['list', 'List'], ['table', 'Table']] as const // prettier-ignore
const placements = [
  ['bottom', 'Bottom'],
  ['right', 'Right'],
] as const

const styleOf = ({ drawStyle, fillOpacity = 0 }: FieldData) =>
  drawStyle === 'bars' || drawStyle === 'points' ? drawStyle : fillOpacity > 0 ? 'area' : 'lines'

export function GraphStyle({ panel: { field }, isBusy, apply }: SettingsProps) {
  const stacking = field.stacking || 'none'
  const summary = styleNames.find(([style]) => style === styleOf(field))![1] + (stacking === 'none' ? '' : ', stacked')
  return (
    <Group title="Graph" summary={summary}>
      <SegmentsField
        label="Style"
        value={styleOf(field)}
        options={styleNames}
        isBusy={isBusy}
        set={(style) => apply({ style })}
      />
      <SegmentsField
        label="Stacking"
        value={stacking}
        options={stackings}
        isBusy={isBusy}
        set={(next) => apply({ stacking: next })}
      />
    </Group>
  )
}

export function Legend({ panel: { kind, options }, isBusy, apply }: SettingsProps) {
  const { isShown = true, mode: given = 'list', placement = 'bottom', calcs = [] } = options.legend ?? {}
  const mode = !isShown ? 'hidden' : given === 'table' ? 'table' : 'list'
  // `chosen` has the user's choice already while the server is applying it
  const [chosen, choose] = usePending({ value: calcs, isBusy, set: (legendReducers) => apply({ legendReducers }) })
  if (kind === 'heat')
    return (
      <Group title="Legend" summary={isShown ? 'Shown' : 'Hidden'}>
        <CheckField
          label="Show the colour scale"
          value={isShown}
          isBusy={isBusy}
          set={(isOn) => apply({ legendMode: isOn ? 'list' : 'hidden' })}
        />
      </Group>
    )
  // A table without values would be the same as a list
  const setMode = (legendMode: typeof mode): void =>
    apply({ legendMode, ...(legendMode === 'table' && chosen.length === 0 && { legendReducers: ['lastNotNull'] }) })
  const offered = new Map([
    ...reducers,
    ...calcs.filter((calc) => !reducers.some(([known]) => known === calc)).map((calc) => [calc, calc] as const),
  ])
  return (
    <Group title="Legend" summary={modes.find(([one]) => one === mode)![1]}>
      <SegmentsField label="Mode" value={mode} options={modes} isBusy={isBusy} set={setMode} />
      {isShown && (
        <>
          <SegmentsField
            label="Placement"
            value={placement}
            options={placements}
            isBusy={isBusy}
            set={(legendPlacement) => apply({ legendPlacement })}
          />
          <Setting label="Values" isGroup>
            {[...offered].map(([calc, name]) => (
              <Button
                key={calc}
                isSmall
                aria-pressed={chosen.includes(calc)}
                onClick={() => choose(chosen.includes(calc) ? chosen.filter((one) => one !== calc) : [...chosen, calc])}
              >
                {name}
              </Button>
            ))}
          </Setting>
        </>
      )}
    </Group>
  )
}
