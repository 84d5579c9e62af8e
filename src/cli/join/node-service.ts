// Configures and controls this machine's systemd service as a node of a hive, for `join`, `cluster invite` and `cluster
// pull`. `words` are the service's command-line arguments, and `flags` their parsed values.
import { spawnSync } from 'node:child_process'
import { chmodSync, chownSync, constants, existsSync, readFileSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { locally } from '../../../cluster/nats/managed/supervisor.ts'
import type { ClusterStatus } from '../../../protocols/http/cluster-responses.ts'
import { PromhiveError } from '../../base/errors.ts'
import { serviceDirectory, serviceSecretFile, targetDirectories } from '../../config/init-layout.ts'
import type { ServeFlags } from '../../config/serve-flags.ts'
import { hasOtherSecret, type MemberClient } from '../../server/hive/managed/member-client.ts'
import { nodeOptionsOf } from '../../server/hive/managed/node-options.ts'
import { serviceArguments } from '../init/local-service.ts'
import { replaceWhole, type NewFile } from '../init/new-files.ts'
import { program, run } from '../init/service.ts'
import { dataDirectory, flagsFile } from '../init/setup.ts'
import { sleep, type ToolIo } from '../tool/tool-io.ts'
import { flagsOf, withArguments } from './service-flags.ts'

const pollEveryMs = 1_000
export const targetPaths = Object.values(targetDirectories).map((path) => join(serviceDirectory, path))

export const checkCommand = [...program, 'tool', 'check', 'service']

const dropIn = `[Service]
# The node stops its NATS server itself, after its last writes
KillMode=mixed
# It stores the targets that "promhive add" has written on other nodes
ReadWritePaths=${targetPaths.map((path) => `-${path}`).join(' ')}
`

export const nodeFiles = (secret: string): NewFile[] => [
  { path: serviceSecretFile, purpose: 'the secret of the hive', text: `${secret}\n`, isSecret: true },
  {
    path: '/etc/systemd/system/promhive.service.d/hive.conf',
    purpose: 'settings of the unit for a hive',
    text: dropIn,
  },
]

/** The flags of the service; null if there is none yet. @param verb completes "cannot …". */
export function serviceWords(verb: string, io: ToolIo): string[] | null {
  if (process.getuid?.() !== 0) throw new PromhiveError('BAD_REQUEST', `cannot ${verb}: run this command with sudo`)
  if (!existsSync('/run/systemd/system'))
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot ${verb}: systemd is not running, so see "Without a service" in docs/hive.md`,
    )
  return serviceArguments(io)
}

const dataOf = (flags: ServeFlags): string => resolve(dataDirectory, flags['storage.tsdb.path'])
/** The group id of the service, which owns its data directory. */
export const groupOf = (flags: ServeFlags): number => statSync(dataOf(flags)).gid
/** Whether the data directory has already founded or joined a hive. */
export const isMember = (flags: ServeFlags): boolean => existsSync(join(dataOf(flags), 'promhive/member.json'))

export function letServiceWriteTargets(flags: ServeFlags): void {
  for (const path of targetPaths.filter((one) => existsSync(one))) {
    chownSync(path, -1, groupOf(flags))
    chmodSync(path, 0o775)
  }
}

export function writeArguments(words: readonly string[]): void {
  // The service's group must be able to read this file, because the node sends it to machines that join
  const access = { mode: statSync(flagsFile).mode | constants.S_IRGRP, gid: groupOf(flagsOf(words)) }
  replaceWhole(flagsFile, withArguments(readFileSync(flagsFile, 'utf8'), words), access)
}

export function controlService(verb: 'start' | 'restart'): void {
  run(['systemctl', 'daemon-reload'])
  run(['systemctl', verb, 'promhive'])
}

/** Waits until the node is ready, for as long as the service runs: opening a large storage has no time limit. */
export async function nodeStatus(client: MemberClient, flags: ServeFlags): Promise<ClusterStatus> {
  for (;;) {
    const status = await client
      .send(locally(nodeOptionsOf(flags).listen), 'status', null, 2 * pollEveryMs)
      .catch((thrown: unknown) => {
        if (!hasOtherSecret(thrown)) return null
        throw new PromhiveError(
          'CONFIG_INVALID',
          `The service runs with another secret than ${serviceSecretFile} has now: sudo systemctl restart promhive`,
        )
      })
    if (status !== null) return status

    if (spawnSync('systemctl', ['is-active', '--quiet', 'promhive']).status !== 0) {
      const { stdout } = spawnSync('journalctl', ['--unit=promhive', '--lines=5', '--output=cat'], { encoding: 'utf8' })
      throw new PromhiveError('UNAVAILABLE', `The service does not run. Its log ends with:\n${stdout.trimEnd()}`)
    }
    await sleep(pollEveryMs)
  }
}
