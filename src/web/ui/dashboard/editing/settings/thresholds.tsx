// The dashboard editor's settings for thresholds: the values at which a panel changes its colour.
//
// The first step is the base colour, and has no value. `useEntries` keeps the steps in their order while the user is
// typing in one.
import { Plus, X } from 'lucide'
import { Button } from '../../../design/button.tsx'
import { NumberInput } from '../fields.tsx'
import { Entry, Group } from '../sheet.tsx'
import { ColorChoice } from './color-choice.tsx'
import { coloringOf, schemeOf } from './colors.tsx'
import { useEntries } from './entry-list.ts'
import type { SettingsProps } from './props.ts'

/** Where the first threshold is added, counted in the distances between added thresholds. */
const firstThresholdInDistances = 8

export function Thresholds({ panel, isBusy, apply, type }: SettingsProps) {
  const { thresholds, unit } = panel.field
  const {
    entries: steps,
    set,
    focusEvents,
  } = useEntries(thresholds?.steps ?? [], isBusy, (next) => type({ thresholds: next }))
  const isPercentage = thresholds?.isPercentage === true

  /** Appends a red threshold that is 10 above the last, or else at 80. For ratios, these are 0.1 and 0.8. */
  const add = (): void => {
    // There are no steps, or only a base in the colour of plain text
    const lacksColoredBase = steps.every(({ color }, i) => i === 0 && color === 'text')
    const lowerSteps = lacksColoredBase ? [{ color: 'green', value: null }] : steps

    const distance = unit === 'percentunit' && !isPercentage ? 0.1 : 10
    const lastValue = lowerSteps.at(-1)!.value
    const value = lastValue === null ? firstThresholdInDistances * distance : lastValue + distance
    // Rounding turns 0.30000000000000004 into 0.3
    set([...lowerSteps, { color: 'red', value: Number(value.toPrecision(12)) }])
  }

  const colorsNothing = coloringOf(panel) === 'none'
  const ignoresThresholds = panel.kind !== 'graph' && (schemeOf(panel) !== 'thresholds' || colorsNothing)
  const colorByThresholds = (): void => apply({ colorScheme: 'thresholds', ...(colorsNothing && { coloring: 'text' }) })

  const stepsAboveBase = steps.slice(1)
  const summary = stepsAboveBase.map(({ value }) => `${value}${isPercentage ? ' %' : ''}`).join(', ')
  return (
    <Group title="Thresholds" summary={summary}>
      <div {...focusEvents}>
        {steps.map((step, i) => (
          <Entry key={`${i} of ${steps.length}`}>
            <ColorChoice
              label={i === 0 ? 'Base colour' : `Colour of threshold ${i}`}
              value={step.color}
              noColor={{ value: 'transparent', text: 'Transparent' }}
              set={(color) => set(steps.with(i, { ...step, color }))}
            />
            <span class="quiet">{i === 0 ? 'Base' : 'From'}</span>
            {i > 0 && (
              <>
                <NumberInput
                  label={`Threshold ${i}`}
                  value={step.value}
                  unit={isPercentage ? 'percent' : (unit ?? '')}
                  isBusy={isBusy}
                  set={(value) => set(steps.with(i, { ...step, value }))}
                />
                {isPercentage && <span class="quiet">% of the range</span>}
                <Button
                  kind="plain"
                  icon={X}
                  label={`Remove threshold ${i}`}
                  onClick={() => set(steps.toSpliced(i, 1))}
                />
              </>
            )}
          </Entry>
        ))}
      </div>
      {ignoresThresholds && stepsAboveBase.length > 0 && (
        <p class="hint small">
          The settings under Colours hide these thresholds.{' '}
          <Button kind="link" onClick={colorByThresholds}>
            Show them
          </Button>
        </p>
      )}
      <Entry>
        <Button isSmall icon={Plus} onClick={add}>
          Add a threshold
        </Button>
      </Entry>
    </Group>
  )
}
