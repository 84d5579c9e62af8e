// Whether tests may make namespaces of their own. Docker's default profile and some distributions forbid that.
import { spawnSync } from 'node:child_process'
import { tmpdir } from 'node:os'
import { missingPrograms } from '../processes.ts'

/**
 * Tries a shell script in new namespaces, with a directory to mount on as `$0`.
 * Returns `skipped: …` with the reason if it fails, or else ''. Throws instead if REQUIRE_NAMESPACES is 1, as in CI.
 */
export function namespacesMissing(kinds: readonly ('mount' | 'net')[], script: string): string {
  const missing = missingPrograms('unshare', 'nsenter')
  if (missing !== '') return missing

  const flags = ['--map-root-user', ...kinds.map((kind) => `--${kind}`)]
  const { status, stderr } = spawnSync('unshare', [...flags, 'sh', '-ec', script, tmpdir()], { encoding: 'utf8' })
  if (status === 0) return ''

  const reason = `no namespaces (${stderr.trim()})`
  if (process.env['REQUIRE_NAMESPACES'] === '1') throw new Error(`${reason}, but REQUIRE_NAMESPACES is set`)
  return `skipped: ${reason}`
}

/** Whether a test can give a program a small file system of its own. */
export const canMount = (): boolean => namespacesMissing(['mount'], 'mount -t tmpfs none "$0"') === ''
