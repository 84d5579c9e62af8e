// The dashboard editor's settings for thresholds: the values at which a panel changes its colour.
//
// The first step is the base colour, and has no value. `apply` sends a change of the panel to the server at once, and
// `type` when the user pauses. `useEntries` keeps the steps in their order while the user is typing in one.
import { Plus, X } from 'lucide'
import { Button } from '../../../design/button.tsx'
import { NumberInput } from '../fields.tsx'
import { Entry, Group } from '../sheet.tsx'
import { ColorChoice } from './color-choice.tsx'
import { coloringOf, schemeOf } from './colors.tsx'
import { useEntries } from './entry-list.ts'
import type { SettingsProps } from './props.ts'

export function Thresholds({ panel, isBusy, apply, type }: SettingsProps) {
  const { thresholds, unit } = panel.field
  const {
    entries: steps,
    set,
    focusEvents,
  } = useEntries(thresholds?.steps ?? [], isBusy, (next) => type({ thresholds: next }))
  const isPercentage = thresholds?.isPercentage === true
  /** Appends a red threshold, one step above the last. The first one is at 80, or 0.8 for ratios. */
  const add = (): void => {
    // Begins with a green base if there are no steps, or only a base in the colour of plain text
    const base = steps.every(({ color }, i) => i === 0 && color === 'text') ? [{ color: 'green', value: null }] : steps
    const step = unit === 'percentunit' && !isPercentage ? 0.1 : 10
    set([...base, { color: 'red', value: Number(((base.at(-1)!.value ?? 7 * step) + step).toPrecision(12)) }])
  }
  // The thresholds have no effect, because the panel has another colour scheme or colours nothing
  const isUnused =
    panel.kind !== 'graph' && steps.length > 1 && (schemeOf(panel) !== 'thresholds' || coloringOf(panel) === 'none')
  const summary = steps.flatMap(({ value }, i) => (i === 0 ? [] : [`${value}${isPercentage ? ' %' : ''}`])).join(', ')
  return (
    <Group title="Thresholds" summary={summary}>
      <div {...focusEvents}>
        {steps.map((step, i) => (
          <Entry key={`${i} of ${steps.length}`}>
            <ColorChoice
              label={i === 0 ? 'Base colour' : `Colour of threshold ${i}`}
              value={step.color}
              none={['transparent', 'Transparent']}
              set={(color) => set(steps.with(i, { ...step, color }))}
            />
            <span class="quiet">{i === 0 ? 'Base' : 'From'}</span>
            {i > 0 && (
              <>
                <NumberInput
                  label={`Threshold ${i}`}
                  value={step.value}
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
      {isUnused && (
        <p class="hint small">
          The settings under Colours hide these thresholds.{' '}
          <Button
            kind="link"
            onClick={() =>
              apply({ colorScheme: 'thresholds', ...(coloringOf(panel) === 'none' && { coloring: 'text' }) })
            }
          >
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
