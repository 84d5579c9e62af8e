// Shows a state as a word with an icon, because colour alone must not distinguish states.
import { CircleAlert, CircleCheck, CircleDashed, Clock, TriangleAlert, type IconNode } from 'lucide'
import { toChildArray, type ComponentChildren } from 'preact'
import { capitalized } from '../text.ts'
import { classes } from './classes.ts'
import { Icon } from './icon.tsx'
import styles from './state.module.css'

export const stateIcons = {
  good: CircleCheck,
  bad: TriangleAlert,
  warning: CircleAlert,
  waiting: Clock,
  off: CircleDashed,
}
export type StateKind = keyof typeof stateIcons

type Props = Readonly<{
  of: StateKind
  /** Instead of the state's own icon. */
  icon?: IconNode | undefined
  /** On a coloured background, for the one state of a row or page. Its text gets a capital letter. */
  isBadge?: boolean | undefined
  children: ComponentChildren
}>

const withCapitalLetter = (children: ComponentChildren) =>
  toChildArray(children).map((child, i) => (i === 0 && typeof child === 'string' ? capitalized(child) : child))

export const State = ({ of, icon = stateIcons[of], isBadge, children }: Props) => (
  <span class={classes(styles.state, isBadge && styles.badge)} data-state={of}>
    <Icon of={icon} /> {isBadge ? withCapitalLetter(children) : children}
  </span>
)
