// Decides which of a member's files outside /etc/promhive are written on this machine, such as those that `promhive
// migrate` leaves in /etc/prometheus. They keep their paths, so that no configuration has to be rewritten.
//
// Other programs have files there too, so an existing one is replaced only if this machine's service already uses it.
// And the member's service, which chooses the paths, must not gain root's rights here by naming /etc/cron.d. So any
// directory but the usual ones needs the operator's consent, which --yes does not give.
import { dirname, resolve } from 'node:path'
import type { ServiceFile } from '../../../protocols/bus/member-messages.ts'
import { isOutside } from '../../server/hive/managed/service-files.ts'
import { contentOf, type MemberFiles } from './member-files.ts'
import type { CommandDependencies } from './node-service.ts'

export type OutsideOptions = Readonly<{ copyInto?: readonly string[]; yes?: true }>

export type OutsidePlan = Readonly<{
  writes: readonly ServiceFile[]
  removals: readonly string[]
  /** Why this machine would not work like the member, each with its remedy. */
  problems: readonly string[]
  /** Differences that may be intended. */
  warnings: readonly string[]
}>

const usualDirectories = ['/etc/prometheus', '/etc/alertmanager']
/** A copy there would be gone after a reboot, or hidden from the service. */
const temporaryDirectories = ['/dev', '/proc', '/run', '/sys', '/tmp', '/var/run', '/var/tmp']

export const isWithin = (path: string, directories: readonly string[]): boolean =>
  directories.some((directory) => path.startsWith(directory.replace(/\/?$/, '/')))
const directoriesOf = (paths: readonly string[]): string[] => [...new Set(paths.map((path) => dirname(path)))]

/** @param used the paths that this machine's service reads now. */
export async function planOutside(
  { outside, named, elsewhere }: MemberFiles,
  used: ReadonlySet<string>,
  options: OutsideOptions,
  deps: CommandDependencies,
): Promise<OutsidePlan> {
  // `outside` has the member's files, and is null if its release does not send them. `named` has the paths that its
  // configuration names. `elsewhere` lists the files with jobs, rules or routes, which must be equal on all nodes
  if (outside === null) return { writes: [], removals: [], problems: [], warnings: [] }
  const { files } = deps.service
  // Whether a new file may be created at this path
  const isFree = (path: string): boolean => files.entry(path) === null && !isWithin(path, temporaryDirectories)
  // Whether an existing file may be replaced. Certificates may not, because a machine may have its own, and neither may
  // a symbolic link, which somebody else manages
  const isOurs = (path: string): boolean =>
    used.has(path) && !named.certificates.includes(path) && files.entry(path)?.isFile() === true

  const differing = outside.files.filter((file) => !files.hasContent(file.path, contentOf(file)))
  const known = new Set([...outside.files.map(({ path }) => path), ...outside.skipped])
  // Local files that the configuration's patterns would load, although the member does not have them
  const surplus = [...new Set(named.globs.flatMap((pattern) => files.glob(pattern)))]
    .filter((path) => isOutside(path) && !known.has(path) && !isWithin(path, outside.skipped))
    .filter((path) => files.entry(path)?.isDirectory() === false)

  const wanted = [...differing.map(({ path }) => path), ...surplus].filter((path) => isFree(path) || isOurs(path))
  const refused = await withoutConsent(wanted, options, deps)
  const changed = new Set(wanted).difference(new Set(refused))

  const problems: string[] = []
  if (refused.length > 0) {
    const flags = directoriesOf(refused).map((directory) => `--copy-into=${directory}`)
    problems.push(`the configuration includes ${refused.join(', ')}, so give ${flags.join(' ')}`)
  }
  // The surplus files that may not be removed
  const foreign = surplus.filter((path) => !isOurs(path))
  if (foreign.length > 0)
    problems.push(`this machine would also load ${foreign.join(', ')}, which the member lacks, so move that away`)

  // A difference in a file of `elsewhere` is a problem and not a warning, and `remainingProblems` reports it
  const warnings = differing
    .filter(({ path }) => files.exists(path) && !isOurs(path) && !elsewhere.some((other) => other.path === path))
    .map(({ path }) => `this machine keeps its own ${path}, which differs from the member's`)
  for (const path of outside.skipped)
    warnings.push(`${path} is not copied: the member cannot read it, or it is too large`)
  for (const path of named.certificates.filter((one) => changed.has(one)))
    warnings.push(`${path} is copied from the member, so replace it if it is only for that machine`)

  const writes = differing.filter(({ path }) => changed.has(path))
  return { writes, removals: surplus.filter((path) => changed.has(path)), problems, warnings }
}

/** The paths that the operator has not allowed, either by --copy-into or by answering the question. */
async function withoutConsent(
  paths: readonly string[],
  { copyInto = [], yes }: OutsideOptions,
  { dialog, io, isInteractive }: CommandDependencies,
): Promise<string[]> {
  const allowed = [...usualDirectories, ...copyInto.map((directory) => resolve(directory))]
  const unusual = paths.filter((path) => !isWithin(path, allowed))
  if (unusual.length === 0 || yes || !isInteractive) return unusual

  io.print(["The member's configuration includes these files:", ...unusual].join('\n  '))
  return /^y/i.test(await dialog.ask('Make them the same on this machine?', 'yes')) ? [] : unusual
}
