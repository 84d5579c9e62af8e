// Up to release 0.8, `promhive init` wrote no file with flags, but a command in a comment of prometheus.yml. Without
// these flags, a server has no Alertmanager and listens on all addresses.
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { startFile } from './start-file.ts'

/** Advice for a directory that an earlier release has set up without `startFile`. Null for any other directory. */
export function olderSetupAdvice(directory: string): string | null {
  if (existsSync(join(directory, startFile))) return null

  const config = unlessUnusable(() => readFileSync(join(directory, 'prometheus.yml'), 'utf8')) ?? ''
  if (!config.includes('Start the server in this directory:')) return null
  return (
    'an earlier release has set up this directory, and left its command at the top of prometheus.yml. ' +
    `Write the server's flags to ${startFile}, one on each line, without quotes`
  )
}
