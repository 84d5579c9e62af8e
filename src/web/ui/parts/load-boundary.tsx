// Shows a notice above its children while their data is loading, missing or outdated. The hooks of server/load.ts
// report these states. If data is outdated, the style sheet dims the elements after the notice.
import type { ComponentChildren } from 'preact'
import { useCallback, useState } from 'preact/hooks'
import { smallest } from '../../../core/base/extremes.ts'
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
      <Notices requests={[...of, ...reported].filter(({ isWanted }) => isWanted)} />
      {children}
    </LoadReports.Provider>
  )
}

/**
 * The notices for these requests. `gaps` are the server's warnings that an answer is incomplete. The class `late`
 * delays an element, so that it does not flash during a quick load.
 */
function Notices({ requests }: { requests: readonly Loaded<unknown>[] }) {
  // Warnings are deduplicated without their timestamps, which differ slightly between requests for the same gap
  const warnings = new Map(requests.flatMap(({ gaps }) => gaps.map((text) => [withoutTimestamps(text), text])))
  return (
    <>
      {[...warnings.values()].map((text) => (
        <Notice key={text}>Warning: {text}</Notice>
      ))}
      <StateNotice requests={requests} />
    </>
  )
}

const withoutTimestamps = (text: string): string => text.replace(/\S+\dZ/g, '')

const shownProblemsMax = 3

/** Says that requests have failed or are loading. Shows nothing if all answers are current. */
function StateNotice({ requests }: { requests: readonly Loaded<unknown>[] }) {
  const isServerUnreachable = useOutage() !== ''
  const failed = requests.filter(({ problem }) => problem !== '')
  const outdatedTimesMs = requests.flatMap((request) => (request.state === 'outdated' ? [request.atMs] : []))
  const outdatedClass = outdatedTimesMs.length > 0 ? styles.outdated : undefined

  if (failed.length === 0) {
    const isLoading = requests.some(({ state }) => state !== 'current')
    return isLoading && <p class={classes('hint late', styles.loading, outdatedClass)}>Loading …</p>
  }

  // The banner at the top has the cause and the time of an outage. A hidden notice still dims what follows it
  if (isServerUnreachable)
    return (
      <p class={classes('hint', outdatedClass)} hidden={failed.every(({ state }) => state === 'outdated')}>
        Data is missing.
      </p>
    )

  const title = outdatedClass ? `Outdated: data of ${clockText(smallest(outdatedTimesMs))}.` : 'Data is missing.'
  const problems = [...new Set(failed.map(({ problem }) => sentence(problem)))]
  return (
    <Notice kind="bad" class={outdatedClass}>
      <b>{title}</b> {problems.slice(0, shownProblemsMax).join(' ')}{' '}
      <Button kind="link" onClick={() => failed.forEach(({ again }) => again())}>
        Try again
      </Button>
    </Notice>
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
