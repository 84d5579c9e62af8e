// Finds nats-server: the one that came with this installation, or else one on the PATH. Nothing is downloaded.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { messageOf, PromhiveError } from '../../../src/core/base/errors.ts'
import { isAbsent } from '../../../src/core/base/file-errors.ts'
import { pathExists } from '../../../src/core/ports/node/exists.ts'
import { isOlderVersion } from '../../versions.ts'

/** The version that Promhive's packages include. */
export const natsVersion = '2.15.4'
export const natsModule = `github.com/nats-io/nats-server/v2@v${natsVersion}`

/** The first version with `handshake_first`, which starts TLS before the server sends anything. */
const versionMin = '2.10.4'
const versionTimeoutMs = 10_000

const includedProgram = fileURLToPath(new URL('../../../nats-server', import.meta.url))

const defaultProgram = (): string => (pathExists(includedProgram) ? includedProgram : 'nats-server')

/** Returns the command of a suitable server. @throws PromhiveError CONFIG_INVALID, which says how to get one. */
export async function findNatsServer(program = defaultProgram()): Promise<string> {
  if (process.platform === 'win32')
    throw new PromhiveError('CONFIG_INVALID', 'cannot run NATS on Windows: start it yourself, and use --cluster.nats')

  const refusal = (why: string): Error =>
    new PromhiveError(
      'CONFIG_INVALID',
      `cannot run NATS, because ${why}: put one from https://nats.io/download on the PATH, or run \`go install ${natsModule}\``,
    )

  const versionRun = promisify(execFile)(program, ['--version'], { timeout: versionTimeoutMs })
  const { stdout } = await versionRun.catch((thrown: unknown) => {
    throw refusal(isAbsent(thrown) ? `there is no ${program}` : `${program} fails (${messageOf(thrown).trim()})`)
  })

  // A program that prints no version counts as too old
  const [version = '0'] = /\d+\.\d+\.\d+/.exec(stdout) ?? []
  if (isOlderVersion(version, versionMin))
    throw refusal(`${program} has version ${version}, and ${versionMin} or newer is needed`)
  return program
}
