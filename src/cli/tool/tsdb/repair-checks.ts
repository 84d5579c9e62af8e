// The checks with which `tsdb repair-resets` makes sure that it can delete samples in a server without losing any.
import { realpathSync } from 'node:fs'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import { PromhiveError } from '../../../core/base/errors.ts'
import type { Disk } from '../../../core/ports/disk.ts'
import type { OwnServer } from './own-server.ts'

/** A server's deletions become slower with each selector that it remembers. */
export const selectorsMax = 2_000

const refusal = ({ url }: OwnServer, why: string): PromhiveError =>
  new PromhiveError('BAD_REQUEST', `cannot repair ${url}: ${why}`)

/** Throws unless the server will find the corrected copies in this directory. */
export async function checkDirectory(server: OwnServer, directory: string, disk: Disk): Promise<void> {
  const [flags, runtime] = await Promise.all([server.status('flags'), server.status('runtimeinfo')])
  const { CWD = '', hostname: machine } = runtime
  const used = resolve(CWD, flags['storage.tsdb.path'] ?? '')
  if (machine === hostname() && disk.exists(used) && realpathSync(used) === realpathSync(directory)) return

  const advice = 'Run this command there, in the same container if it has one, and name that directory'
  throw refusal(server, `its data directory is ${used} on ${machine}, not ${resolve(directory)}. ${advice}`)
}

/** Throws unless the server will delete exactly the samples that are replaced. */
export async function checkSettings(server: OwnServer): Promise<void> {
  const [flags, { storageRetention = '' }] = await Promise.all([server.status('flags'), server.status('runtimeinfo')])
  if (flags['web.enable-admin-api'] !== 'true')
    throw refusal(server, 'start it with --web.enable-admin-api, which is needed to delete the rounded samples')
  if (flags['objstore.config-file'] || flags['objstore.config'])
    throw refusal(server, 'it reads a bucket, whose samples may be downsampled or belong to other servers')
  if (flags['query.external-labels'] === 'true' && (await server.externalLabelNames()).length > 0)
    throw refusal(server, 'start it without --query.external-labels, with which a deletion may select other series')

  // The retention is a text such as `15d or 512MiB`, or `80%`
  const hasSizeLimit = /[B%]$/.test(storageRetention)
  if (hasSizeLimit)
    throw refusal(
      server,
      `remove the size limit from its retention (${storageRetention}) for the repair. The corrected copies take space beside the originals, so the limit could delete the oldest samples`,
    )
}

export function checkSelectorCount(server: OwnServer, count: number): void {
  if (count > selectorsMax)
    throw refusal(
      server,
      `that needs ${count} deletions, and the limit is ${selectorsMax}. Nothing has changed. Select the counters that matter most with --match`,
    )
}
