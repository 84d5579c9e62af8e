// The plan of `promhive migrate`, which replaces Prometheus and Alertmanager (the old services) by Promhive, and the
// record of its phase, from which an interrupted command continues. The `…Shape` constants are schemas that validate
// this record when it is read.
//
//   (none) ─▶ copying ─▶ checking ─▶ moved ─▶ returning ─▶ returned ─▶ (none)
//                └──────────┴── failure ─────────────────────▲
//
// The work of each phase can be repeated. Promhive has not run before `checking`, and has nothing left to hand over in
// `returned`.
import { mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import { PromhiveError } from '../../core/base/errors.ts'
import { count, fail, flag, list, object, text, textOf, withDefault, type Shape } from '../../core/base/shape.ts'
import type { Host } from '../../core/ports/host.ts'
import { readState, writeState } from '../../core/ports/state-file.ts'
import { dataDirectory } from '../init/setup.ts'

export type MigrateFlags = Readonly<{
  back?: true
  finish?: true
  yes?: true
  dryRun?: true
  acceptDifferences?: true
  acceptLosses?: true
  keepAlertmanager?: true
  prometheusUnit?: string
  alertmanagerUnit?: string
  'storage.tsdb.path'?: string
  'config.file'?: string
  'http.config.file'?: string
  'alertmanager.http.config.file'?: string
}>

export const promhiveUnit = 'promhive.service'
export const backCommand = 'sudo promhive migrate --back'
export const finishCommand = 'sudo promhive migrate --finish'
/** Outside the directories of the package, because the way back must survive a purge. Only root may read it. */
export const recordFile = ({ root }: Host): string => `${root}/var/lib/promhive-migration/state.json`

const accountShape = object({ uid: count, gid: count, groups: list(count) })

const serviceShape = object({
  unit: text,
  /** Whether the unit started with the machine before the move. */
  isEnabled: flag,
  executable: text,
  account: accountShape,
  dataDirectory: text,
  url: text,
  /** The HTTP client settings for its API; '' if there are none. */
  httpConfigFile: text,
})
export type OldService = ReturnType<typeof serviceShape>

const planShape = object({
  prometheus: serviceShape,
  alertmanager: withDefault<OldService | undefined>(serviceShape, undefined),
  /** Promhive runs as Prometheus' user, so that it can read the same secrets and share the blocks. */
  account: accountShape,
  /** Promhive's data directory. Records of release 0.7 lack it, and always used the default. */
  dataDirectory: withDefault(text, dataDirectory),
  /** The Alertmanager's files that its group is allowed to read, with their original access (private-files.ts). */
  privateFiles: withDefault(list(object({ path: text, gid: count, mode: count })), []),
  /** The files to write for Promhive's service. */
  files: list(object({ path: text, text, mode: count })),
})
export type Plan = ReturnType<typeof planShape>

/** What the APIs show, for the comparison before and after the move (observation.ts). */
const observationShape = object({
  /** The time of the observation. */
  atMs: count,
  /** The time at which `oldResults` are evaluated. All scrapes that began before it had ended. */
  pastMs: count,
  /** The longest interval of any target or rule group. */
  intervalMsMax: count,
  targets: list(object({ name: text, job: withDefault(text, ''), health: text, error: text })),
  rules: list(object({ name: text, health: text, error: text, query: text })),
  /** The selectors of the rules, with the jobs in which they find series. */
  selectors: list(object({ selector: text, jobs: list(text) })),
  silences: list(object({ id: text, isExpired: flag })),
  /** The results of a few fixed queries, with a line for each series. */
  oldResults: list(text),
  alertmanagerUrls: list(text),
})
export type Observation = ReturnType<typeof observationShape>

/** A block, a folder of the head, or a file of the Alertmanager (old-data.ts). */
const entryShape = object({ path: text, fingerprint: text })
export type DataEntry = ReturnType<typeof entryShape>

const phases = ['copying', 'checking', 'moved', 'returning', 'returned'] as const
type Phase = (typeof phases)[number]

const format = {
  shape: object({
    version: (value, path): 1 => (value === 1 ? value : fail(path, 'is that of a newer release')),
    phase: textOf((value) => phases.includes(value as Phase), 'a phase') as Shape<Phase>,
    plan: planShape,
    /** The last observation of the old services. */
    before: observationShape,
    /** The old data that was copied to Promhive. Empty after `--finish`, and missing in records of release 0.7. */
    copied: withDefault<DataEntry[] | undefined>(list(entryShape), undefined),
  }),
}
export type Migration = ReturnType<typeof format.shape>

export const refusal = (why: string): PromhiveError => new PromhiveError('BAD_REQUEST', `cannot migrate: ${why}`)

/** In the order in which they are stopped. Prometheus comes first, so that it can still send its last alerts. */
export const oldServices = ({ prometheus, alertmanager }: Plan): OldService[] =>
  alertmanager ? [prometheus, alertmanager] : [prometheus]

export const oldUnitsText = (plan: Plan): string =>
  oldServices(plan)
    .map(({ unit }) => unit)
    .join(' and ')

export function readMigration(host: Host): Migration | null {
  const { value: migration, problem } = readState(host.disk, recordFile(host), format)
  if (problem !== null)
    throw refusal(`${recordFile(host)} is unusable (${problem}). docs/migration.md has the manual steps`)
  return migration
}

/** Sets the phase, and saves the whole record durably. So it is also called to save other changes. */
export function enterPhase(host: Host, migration: Migration, phase: Phase): void {
  migration.phase = phase
  const recordDirectory = dirname(recordFile(host))
  mkdirSync(recordDirectory, { recursive: true, mode: 0o700 })
  host.disk.syncDirectory(dirname(recordDirectory))
  writeState(host.disk, recordFile(host), format, migration)
}

export function forgetMigration(host: Host): void {
  host.disk.remove(dirname(recordFile(host)))
}
