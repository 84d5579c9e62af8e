// The dashboard editor's settings for colours: the colour scheme of a panel, and fixed colours for single series.
import { useState } from 'preact/hooks'
import type { PanelData } from '../../../../../../protocols/http/dashboards/dashboards.ts'
import { Button } from '../../../design/button.tsx'
import { colorFor, rangeOf } from '../../fields.ts'
import { nameOf } from '../../frames.ts'
import { reduced } from '../../reduce.ts'
import { usePageColors } from '../../theme-colors.ts'
import { ChoiceField, SegmentsField } from '../fields.tsx'
import { Entry, Group } from '../sheet.tsx'
import { ColorChoice } from './color-choice.tsx'
import type { SettingsProps } from './props.ts'

const schemes = Object.entries({
  'palette-classic': 'One colour for each series',
  thresholds: 'By thresholds',
  'continuous-GrYlRd': 'Green to red, by value',
  'continuous-RdYlGr': 'Red to green, by value',
})
const coloringNames = [['none', 'None'], ['text', 'Text'], ['background', 'Background']] as const // prettier-ignore
const seriesListedAtFirst = 12
const seriesAddedPerClick = 60
const nameLengthMax = 200

export const schemeOf = ({ kind, field }: PanelData): string =>
  field.colorMode ?? (kind === 'graph' || kind === 'pie' ? 'palette-classic' : 'thresholds')

/** What gets the colour in a stat or a table; null for other kinds. */
export function coloringOf({ kind, field, options }: PanelData): (typeof coloringNames)[number][0] | null {
  if (kind !== 'stat' && kind !== 'table') return null
  const mode = kind === 'stat' ? (options.colorMode ?? 'value') : (field.cell ?? 'auto')
  if (mode.includes('background')) return 'background'
  return mode === 'value' || mode === 'color-text' ? 'text' : 'none'
}

/**
 * `result` is the panel's data, with an item for each series. `apply` sends a change of the panel to the server, and
 * `isBusy` is true while edits are pending.
 */
export function Colors({ draft, panel, result, isBusy, apply }: SettingsProps) {
  const [listedCount, setListedCount] = useState(seriesListedAtFirst)
  const { theme } = usePageColors()
  const scheme = schemeOf(panel)
  const coloring = coloringOf(panel)

  /** The colours that the panel's overrides assign, by the name of the series. */
  const fixedColors = new Map(
    panel.overrides.flatMap(({ matcher, match: [seriesName], field }) =>
      matcher === 'byName' && field.color !== undefined ? [[seriesName!, field.color] as const] : [],
    ),
  )

  const items = panel.kind === 'table' ? [] : (result?.items ?? []).filter(({ field }) => field.kind === 'number')
  /** The colour with which each series is drawn now, by its name. It may depend on the series' last value. */
  const automaticColors = new Map(
    items.map(({ field, frame, display, index }) => {
      const lastValue = reduced(field.values, 'lastNotNull')
      const color = colorFor(lastValue, { colorMode: scheme, ...display }, rangeOf(display, [field]), index, theme)
      return [nameOf(field, frame), color]
    }),
  )

  // A series that has a colour is listed also while it has no data
  const names = [...new Set([...automaticColors.keys(), ...fixedColors.keys()])]
  return (
    <Group title="Colours" summary={fixedColors.size > 0 ? `${fixedColors.size} chosen` : ''}>
      <ChoiceField
        label="Scheme"
        value={scheme}
        options={schemes}
        isBusy={isBusy}
        set={(colorScheme) => apply({ colorScheme })}
      />
      {coloring !== null && (
        <SegmentsField
          label="Apply to"
          value={coloring}
          options={coloringNames}
          isBusy={isBusy}
          set={(next) => apply({ coloring: next })}
        />
      )}
      {names.slice(0, listedCount).map((name) => (
        <Entry key={name}>
          <ColorChoice
            label={`Colour of ${name.slice(0, nameLengthMax)}`}
            value={fixedColors.get(name) ?? ''}
            automatic={automaticColors.get(name) ?? ''}
            noColor={{ value: '', text: 'Automatic' }}
            set={(color) => draft.apply({ kind: 'seriesColor', path: panel.path, name, color })}
          />
          <span class="name">{name.slice(0, nameLengthMax)}</span>
        </Entry>
      ))}
      {names.length > listedCount && (
        <Button kind="link" onClick={() => setListedCount(listedCount + seriesAddedPerClick)}>
          {names.length - listedCount} more
        </Button>
      )}
    </Group>
  )
}
