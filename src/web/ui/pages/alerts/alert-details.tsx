// The layout that the pages of an alert and of an incident share.
import type { ComponentChildren, ComponentProps } from 'preact'
import { classes } from '../../design/classes.ts'
import { Labels } from '../../design/labels.tsx'
import type { StateKind } from '../../design/state.tsx'
import { Annotations } from '../../incidents/annotations.tsx'
import { Figures, type Figure } from '../../incidents/figures.tsx'
import { Section } from '../../parts/load-boundary.tsx'
import type { LabelSet } from '../../text.ts'
import styles from './alert-details.module.css'

type LayoutProps = Readonly<{ children: ComponentChildren; side: ComponentChildren; below?: ComponentChildren }>

/**
 * On a wide screen, `side` is a column at the right. On a narrow one, it comes between `children` and `below`. If it is
 * null, the rest takes the whole width.
 */
export const DetailsLayout = ({ children, side, below }: LayoutProps) => (
  <div class={styles.container}>
    <div class={styles.layout}>
      <div>{children}</div>
      {side !== null && <div class={styles.side}>{side}</div>}
      <div class={styles.below}>{below}</div>
    </div>
  </div>
)

type SummaryProps = Readonly<{
  /** Chooses the colour of the card's edge. */
  state: StateKind
  labels: LabelSet
  annotations: LabelSet
  /** Values with their titles, such as the time of firing. Entries that are false are left out. */
  figures: readonly (Figure | false)[]
  /** Below the labels. */
  children?: ComponentChildren
}>

export const SummaryCard = ({ state, labels, annotations, figures, children }: SummaryProps) => (
  <section class={classes('box', styles.summary)} data-edge={state} aria-label="Summary">
    <Annotations annotations={annotations} />
    <Labels labels={labels} without={['alertname']} />
    {children}
    <Figures of={figures} class={styles.figures} />
  </section>
)

/** A section of the page in a card. */
export const Card = (props: ComponentProps<typeof Section>) => (
  <div class={classes('box', styles.card)}>
    <Section {...props} />
  </div>
)
