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

/** Every colour has at least this contrast ratio, so `visible` does not darken or lighten it. */
const anyContrast = 1

function Swatch({ color }: Readonly<{ color: string }>) {
  const background = visible(color, usePageColors().theme, anyContrast)
  const isColor = background !== ''
  return isColor ? <i class={styles.swatch} style={{ background }} /> : <Icon of={Ban} />
}

type Props = Readonly<{
  label: string
  value: string
  /** The colour that the button shows while `value` is ''. */
  automatic?: string
  /** One further choice that is not a colour, such as "Automatic". */
  noColor: Readonly<{ value: string; text: string }>
  set: (color: string) => void
}>

export const ColorChoice = ({ label, value, automatic = '', noColor, set }: Props) => (
  <Dropdown
    label={label}
    text={<Swatch color={value || automatic} />}
    button={{ class: styles.color, 'aria-label': `${label}: ${value || noColor.text}`, title: value || noColor.text }}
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
        <Button kind="plain" aria-pressed={value === noColor.value} onClick={() => (close(), set(noColor.value))}>
          {noColor.text}
        </Button>
      </div>
    )}
  </Dropdown>
)
