// Draws an icon of the Lucide library in the colour and size of the text around it.
import type { IconNode } from 'lucide'
import { h } from 'preact'
import { classes } from './classes.ts'
import styles from './icon.module.css'

/** Screen readers skip icons, so the text or the label of the element around an icon must say the same. */
export const Icon = ({ of, class: extraClass }: Readonly<{ of: IconNode; class?: string | undefined }>) => (
  <svg class={classes(styles.icon, extraClass)} viewBox="0 0 24 24" aria-hidden="true">
    {of.map(([tag, attributes]) => h(tag, attributes))}
  </svg>
)
