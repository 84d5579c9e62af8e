// A part of the overview, which stays useful if another part fails.
import type { ComponentChildren } from 'preact'
import { LoadBoundary } from '../../parts/load-boundary.tsx'
import type { Loaded } from '../../server/load.ts'
import styles from './overview.module.css'

type Props = Readonly<{
  title: string
  /** Links or a remark, at the right end of the heading. */
  aside?: ComponentChildren
  /** Requests of a parent component, whose progress and errors this section shows. */
  of?: readonly Loaded<unknown>[]
  children?: ComponentChildren
}>

export const OverviewSection = ({ title, aside, ...boundary }: Props) => (
  <section class={styles.section} aria-label={title}>
    <div class={styles.heading}>
      <h2>{title}</h2>
      <span>{aside}</span>
    </div>
    <LoadBoundary {...boundary} />
  </section>
)

/** A line in place of an empty list. */
export const NoRows = ({ children }: { children: ComponentChildren }) => <p class={styles.noRows}>{children}</p>
