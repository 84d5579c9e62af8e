// The state machine of a scrape job. It passes discovery updates and reloads to the pool (pool.ts), under the runtime's
// supervision.
//
// A sync applies the newest target groups from discovery. A long one runs in steps, and is paused between them.
import { fromCallback, sendTo, setup, type AnyEventObject } from 'xstate'
import type { TargetGroup } from '../../src/core/model/target-group.ts'
import type { JobDependencies } from '../../src/ingest/scrape/dependencies.ts'
import type { ScrapePool } from './pool.ts'

export type PoolEvent =
  | { type: 'sync'; groups: readonly TargetGroup[] }
  | { type: 'reload'; job: JobDependencies }
  | { type: 'dissolve' }
  /**
   * The `work` actor sends `paused` if a sync is unfinished. It gets `resume` after other work of the thread has run.
   */
  | { type: 'paused' | 'resume' }

/**
 * `groups` returns the latest target groups from discovery. `isRestart` is true if the machine restarts after a
 * failure.
 */
export type PoolInput = Readonly<{
  pool: ScrapePool
  groups: () => readonly TargetGroup[] | undefined
  isRestart: boolean
}>

/**
 * Controls the scraping of one job. The pool does the work. The targets are actors of their own, so they are scraped
 * even while this machine is restarted.
 *
 *   scraping ──sync | reload──▶ scraping
 *   scraping ──paused──▶ scraping (resumes after a turn of the event loop)
 *   scraping ──dissolve──▶ dissolving
 *
 * A job is dissolved when it is removed from the configuration. The series of its targets are then marked stale.
 */
export const scrapePool = setup({
  types: {
    input: {} as PoolInput,
    context: {} as PoolInput,
    events: {} as PoolEvent,
  },
  actors: {
    work: fromCallback<AnyEventObject, PoolInput>(({ input: { pool, groups, isRestart }, receive, sendBack }) => {
      let isPaused = false
      const pauseIfUnfinished = (): void => {
        if (isPaused || pool.isFinished) return
        isPaused = true
        sendBack({ type: 'paused' })
      }
      if (isRestart) pool.recover(groups() ?? [])
      pauseIfUnfinished()

      receive((received) => {
        const event = received as PoolEvent
        if (event.type === 'sync') pool.sync(event.groups)
        else if (event.type === 'reload') pool.reload(event.job)
        else if (event.type === 'dissolve') pool.dissolve()
        else if (event.type === 'resume') {
          isPaused = false
          pool.resume()
        }
        pauseIfUnfinished()
      })
    }),
  },
  actions: {
    pass: sendTo('work', ({ event }) => event),
    resumeLater: sendTo('work', { type: 'resume' }, { delay: 1 }),
  },
}).createMachine({
  id: 'scrape-pool',
  context: ({ input }) => input,
  invoke: { id: 'work', src: 'work', input: ({ context }) => context },
  initial: 'scraping',
  states: {
    scraping: {
      on: {
        sync: { actions: 'pass' },
        reload: { actions: 'pass' },
        paused: { actions: 'resumeLater' },
        dissolve: { target: 'dissolving', actions: 'pass' },
      },
    },
    dissolving: {},
  },
})
