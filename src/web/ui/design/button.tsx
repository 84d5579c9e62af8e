// Buttons, links that look like buttons, and groups of both.
import type { IconNode } from 'lucide'
import type { ComponentChildren, ComponentProps } from 'preact'
import styles from './button.module.css'
import { classes } from './classes.ts'
import { Icon } from './icon.tsx'

export type ButtonStyle = Readonly<{
  /**
   * `primary` is for the one main action of a page or dialog, `plain` for toolbars and rows, and `link` for use within
   * text.
   */
  kind?: 'primary' | 'plain' | 'link' | 'danger' | undefined
  icon?: IconNode | undefined
  /** For rows of lists and the headers of panels. */
  isSmall?: boolean | undefined
  /** The name and tooltip of a button that has only an icon. */
  label?: string | undefined
}>

/** Converts the properties of `ButtonStyle` to attributes and children of an element, and passes the others on. */
function withStyle<P extends Readonly<{ class?: unknown; children?: ComponentChildren }>>(props: P & ButtonStyle) {
  const { kind, icon, isSmall, label, children, class: extraClass, ...others } = props
  return {
    'aria-label': label,
    title: label,
    'data-kind': kind,
    ...others,
    class: classes(styles.button, isSmall && styles.small, children === undefined && styles.square, extraClass),
    children: [icon && <Icon of={icon} />, children],
  }
}

/**
 * Ignores the second click of a double click. It would repeat the action, or hit the button that the first click has
 * brought under the pointer, such as that of the next row or of a confirmation.
 */
export function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail < 2) return
  event.preventDefault()
  event.stopImmediatePropagation()
}

/** `isRepeatable` is for buttons that users click several times in a row, such as "Next month". */
type ButtonProps = ComponentProps<'button'> & ButtonStyle & Readonly<{ isRepeatable?: boolean }>

/** Unlike a plain `button`, it submits the form around it only if its `type` is `submit`. */
export const Button = ({ isRepeatable = false, ...props }: ButtonProps) => (
  <button type="button" onClickCapture={isRepeatable ? undefined : ignoreSecondClick} {...withStyle(props)} />
)

type LinkProps = Pick<
  ComponentProps<'a'>,
  'href' | 'target' | 'rel' | 'download' | 'title' | 'class' | 'onClick' | 'children'
>

export const LinkButton = (props: LinkProps & ButtonStyle) => <a {...withStyle(props)} />

/** Buttons and inputs that belong together, without gaps. */
export const Joined = ({
  children,
  class: extraClass,
}: Readonly<{ children: ComponentChildren; class?: string | undefined }>) => (
  <span class={classes(styles.joined, extraClass)}>{children}</span>
)
