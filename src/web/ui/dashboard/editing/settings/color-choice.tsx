// Chooses one of Grafana's named colours, which have a shade for each theme.
import { Ban } from 'lucide'
import { Button } from '../../../design/button.tsx'
import { Icon } from '../../../design/icon.tsx'
import { Dropdown } from '../../../design/popover.tsx'
import { visible } from '../../colors.ts'
import { usePageColors } from '../../theme-colors.ts'
import styles from '../editing-fields.module.css'

const hues = ['red', 'orange', 'yellow', 'green', 'blue', 'purple']
const colors = ['light-', '', 'dark-'].flatMap((shade) => hues.map((hue) => shade + hue))

function Swatch({ color }: Readonly<{ color: string }>) {
  // The colour's shade for this theme, which a contrast ratio of 1 leaves unchanged. '' if the text is not a colour
  const background = visible(color, usePageColors().theme, 1)
  return background === '' ? <Icon of={Ban} /> : <i class={styles.swatch} style={{ background }} />
}

type Props = Readonly<{
  label: string
  value: string
  /** The colour that the button shows while `value` is ''. */
  automatic?: string
  /** One further choice that is not a colour, such as "Automatic". */
  none: readonly [value: string, text: string]
  set: (color: string) => void
}>

export const ColorChoice = ({ label, value, automatic = '', none: [none, noneText], set }: Props) => (
  <Dropdown
    label={label}
    text={<Swatch color={value || automatic} />}
    button={{ class: styles.color, 'aria-label': `${label}: ${value || noneText}`, title: value || noneText }}
  >
    {(close) => (
      <div class={styles.swatches}>
        {colors.map((color) => (
          <Button
            key={color}
            kind="plain"
            class={styles.color}
            label={color}
            aria-pressed={color === value}
            onClick={() => (close(), set(color))}
          >
            <Swatch color={color} />
          </Button>
        ))}
        <Button kind="plain" aria-pressed={value === none} onClick={() => (close(), set(none))}>
          {noneText}
        </Button>
      </div>
    )}
  </Dropdown>
)
