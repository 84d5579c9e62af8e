// What `promhive start` does for a directory that may be in git.
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { targetDirectories } from '../../config/init-layout.ts'
import { parseServeFlags } from '../../config/serve-flags.ts'
import { messageOf } from '../../core/base/errors.ts'
import { unlessUnusable } from '../../core/base/file-errors.ts'
import { pathExists } from '../../core/ports/node/exists.ts'
import { nodeConfigFiles } from '../../server/prometheus/config-files.ts'
import { ignoreAlso, isPreparedForGit } from './ignore-file.ts'
import { allPrivatePaths } from './private-files.ts'

/** No failure prevents the start, because the directory may be read-only. */
export function prepareWorkTree(argv: readonly string[], directory: string): void {
  if (!isPreparedForGit(directory)) return
  const parsed = parseServeFlags(argv, { program: 'promhive start', version: '' })
  if (parsed.kind !== 'flags') return

  // git does not keep empty directories, and the server can only watch those that exist
  for (const path of [targetDirectories.machines, targetDirectories.checks].map((name) => join(directory, name)))
    unlessUnusable(() => pathExists(path) || mkdirSync(path, { recursive: true }))

  // The user may have named other places for the data or for passwords than `init` knew
  try {
    ignoreAlso(directory, allPrivatePaths(parsed.flags, nodeConfigFiles, directory))
  } catch (thrown) {
    console.error(`Warning: git may get secrets or data of this server: ${messageOf(thrown)}`)
  }
}
