// The first row of every page: its title, and the actions that concern the whole page.
import { ChevronLeft } from 'lucide'
import type { ComponentChildren } from 'preact'
import { LinkButton } from './button.tsx'
import { classes } from './classes.ts'
import styles from './page-header.module.css'

type Props = Readonly<{
  title: ComponentChildren
  /** The list to which the page belongs. */
  parent?: Readonly<{ link: string; name: string }> | undefined
  /** Beside the title, for example a state. */
  aside?: ComponentChildren
  /** One line below the title. */
  about?: ComponentChildren
  /** Actions, at the right end. */
  children?: ComponentChildren
}>

export const PageHeader = ({ title, parent, aside, about, children }: Props) => (
  <div class={styles.header}>
    <div class={styles.title}>
      {parent && <LinkButton kind="plain" icon={ChevronLeft} label={parent.name} href={parent.link} />}
      <h1>{title}</h1>
      {aside}
    </div>
    <div class={classes(styles.actions, 'unprinted')}>{children}</div>
    {about && <p>{about}</p>}
  </div>
)
