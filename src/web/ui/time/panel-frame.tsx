// The content of a time picker's popover. On a phone, it turns the popover into a sheet at the bottom of the screen.
import type { ComponentChildren } from 'preact'
import styles from './range-panel.module.css'

export const PanelFrame = ({ close, children }: Readonly<{ close: () => void; children: ComponentChildren }>) => (
  <>
    <div class={styles.outside} aria-hidden="true" onClick={close} />
    <div class={styles.panel}>{children}</div>
  </>
)
