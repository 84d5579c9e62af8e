// The bus channels over which a node receives its scrape jobs and their discovered targets.
import type { TargetGroup } from '../../src/core/model/target-group.ts'
import type { ScrapeOptions } from '../../src/ingest/scrape/options.ts'
import { channel } from '../../protocols/bus/control.ts'

/** Replaces all scrape jobs of a node. Fails with CONFIG_INVALID if a job cannot be set up; the others are applied. */
export const assignJobs = channel<readonly ScrapeOptions[], null>('scrape.assign')

/**
 * Passes on all target groups that discovery has for a job. Within a process, an unchanged group is the same object.
 */
export const discoveredTargets = channel<Readonly<{ job: string; groups: readonly TargetGroup[] }>, null>(
  'scrape.discovered',
)
