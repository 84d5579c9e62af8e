// Shows a notice above its children while their data is loading, missing or outdated. The hooks of server/load.ts
// report these states. If data is outdated, the style sheet dims the elements after the notice.
import type { ComponentChildren } from 'preact'
import { useCallback, useState } from 'preact/hooks'
import { smallest } from '../graphs/extremes.ts'
import { LoadReports, type Loaded } from '../server/load.ts'
import { useOutage } from '../server/outage.ts'
import { Button } from '../design/button.tsx'
import { clockText, sentence } from '../text.ts'
import { classes } from '../design/classes.ts'
import { Notice } from '../design/notice.tsx'
import styles from './load-boundary.module.css'

/** `of` adds the states of requests made outside the boundary, for example by the parent with `useApiState`. */
type Props = Readonly<{ of?: readonly Loaded<unknown>[]; children?: ComponentChildren }>

export function LoadBoundary({ of = [], children }: Props) {
  // The set is changed in place. A new object around it causes the rendering
  const [{ reported }, setReported] = useState({ reported: new Set<Loaded<unknown>>() })
  const report = useCallback((loaded: Loaded<unknown>) => {
    setReported({ reported: reported.add(loaded) })
    return () => {
      reported.delete(loaded)
      setReported({ reported })
    }
  }, [])
  return (
    <LoadReports.Provider value={report}>
      <Marks all={[...of, ...reported].filter(({ isWanted }) => isWanted)} />
      {children}
    </LoadReports.Provider>
  )
}

/**
 * The notices for these requests. `gaps` are the server's warnings that an answer is incomplete. The class `late`
 * delays an element, so that it does not flash during a quick load.
 */
function Marks({ all }: { all: readonly Loaded<unknown>[] }) {
  /** Why the server cannot be reached; '' if it can. */
  const outage = useOutage()
  const failed = all.filter(({ problem }) => problem !== '')
  const times = all.flatMap((one) => (one.state === 'outdated' ? [one.atMs] : []))
  const outdated = times.length > 0 ? styles.outdated : undefined
  // Warnings are deduplicated without their timestamps, which differ slightly between requests for the same gap
  const warnings = new Map(all.flatMap(({ gaps }) => gaps.map((text) => [text.replace(/\S+\dZ/g, ''), text])))
  const title = outdated ? `Outdated: data of ${clockText(smallest(times))}.` : 'Data is missing.'
  return (
    <>
      {[...warnings.values()].map((text) => (
        <Notice key={text}>Warning: {text}</Notice>
      ))}
      {failed.length > 0 && outage !== '' ? (
        // The banner at the top has the cause and the time. A hidden mark still dims what follows it
        <p class={classes('hint', outdated)} hidden={failed.every(({ state }) => state === 'outdated')}>
          Data is missing.
        </p>
      ) : failed.length > 0 ? (
        <Notice kind="bad" class={outdated}>
          <b>{title}</b> {[...new Set(failed.map(({ problem }) => sentence(problem)))].slice(0, 3).join(' ')}{' '}
          <Button kind="link" onClick={() => failed.forEach(({ again }) => again())}>
            Try again
          </Button>
        </Notice>
      ) : (
        all.some(({ state }) => state !== 'current') && (
          <p class={classes('hint late', styles.loading, outdated)}>Loading …</p>
        )
      )}
    </>
  )
}

/** A part of a page that stays useful if another part fails. */
export const Section = ({ title, ...props }: Props & Readonly<{ title: string }>) => (
  <section>
    <h2>{title}</h2>
    <LoadBoundary {...props} />
  </section>
)

/** Marks what follows as belonging to the user's previous input. */
export const Previous = ({ what }: { what: string }) => (
  <Notice class={classes('late', styles.outdated)}>Still showing the previous {what}.</Notice>
)
