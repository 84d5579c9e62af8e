// Keeps a new target from getting the credentials that its job has for other servers. A job sends them to all its
// targets, and whoever adds one does not see the job.
import type { ScrapeJob } from '../../config/scrape-config.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { credentialSettings } from '../../core/model/http-options.ts'
import { labelsFromObject, type Labels } from '../../core/model/labels.ts'
import { compileRelabel } from '../../ingest/relabel/relabel.ts'
import { populateTarget } from '../../ingest/scrape/target.ts'
import { jobsReading, type Folder } from './configuration.ts'
import type { FileTarget, NewTarget, TargetFiles } from './target-files.ts'

/** Throws if a job would send its credentials to a scheme, host or port that does not get them yet. */
export function refuseForeignCredentials(
  { address, labels }: NewTarget,
  folder: Folder,
  listed: readonly FileTarget[],
  files: TargetFiles,
): void {
  for (const job of jobsReading(files.config, folder)) {
    const { jobName, http } = job.options
    const settings = credentialSettings(http).join(' and ')
    if (settings === '') continue

    const originOf = originsIn(job)
    const origin = originOf(address, labelsFromObject(labels))
    const isOfJob = (other: FileTarget): boolean => other.scrapeJob === jobName || files.isIn(folder, other)
    const getsCredentials = (other: FileTarget): boolean =>
      isOfJob(other) && originOf(other.address, other.labels) === origin && !files.hasOwnLogin(other)
    if (origin === null || listed.some(getsCredentials)) continue

    const alternative =
      folder === 'checks'
        ? 'move them from the job to the checks that need them, with `promhive add URL --replace` and --user or --headers-file'
        : 'move them to a job of their own'
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot add ${address}: it would get the ${settings} of the job ${jobName} in ${files.config.file}. ` +
        `If these are meant for it, use \`promhive add\` with --job-credentials. Otherwise ${alternative}`,
    )
  }
}

/** Returns a function that gives the origin to which the job sends a target's HTTP requests, or null for none. */
function originsIn({ options }: ScrapeJob): (address: string, labels: Labels) => string | null {
  const relabeling = compileRelabel(options.relabelRules)
  return (address, labels) => {
    const populated = populateTarget(options, relabeling, ['__address__', address], labels)
    const url = 'target' in populated ? URL.parse(populated.target.url) : null
    return url?.protocol.startsWith('http') === true ? url.origin : null
  }
}
