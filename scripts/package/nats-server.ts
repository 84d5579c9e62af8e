// Puts nats-server into a package, so that a hive needs no other installation.
import { execFileSync, spawnSync } from 'node:child_process'
import { appendFileSync, chmodSync, copyFileSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { findNatsServer, natsModule } from '../../cluster/nats/managed/program.ts'
import { licencesFile } from '../build/licences.ts'

/**
 * Includes the given program, or else builds the pinned version. Returns false if there is neither a program nor Go.
 */
export async function includeNatsServer(tree: string, given: string | undefined): Promise<boolean> {
  const target = join(tree, 'nats-server')
  if (given !== undefined) {
    copyFileSync(await findNatsServer(resolve(given)), target)
  } else if (spawnSync('go', ['version']).status === 0) {
    // Without cgo, the program runs on any distribution
    execFileSync('go', ['install', '-ldflags=-s', natsModule], {
      env: { ...process.env, GOBIN: tree, CGO_ENABLED: '0' },
      stdio: 'inherit',
    })
  } else {
    return false
  }

  chmodSync(target, 0o755)
  appendFileSync(
    join(tree, licencesFile),
    `\n${readFileSync(new URL('../build/notices/nats-server.txt', import.meta.url), 'utf8')}`,
  )
  return true
}
