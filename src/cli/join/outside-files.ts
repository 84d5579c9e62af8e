// Decides which of a member's files outside /etc/promhive are written on this machine, such as those that `promhive
// migrate` leaves in /etc/prometheus. They keep their paths, so that no configuration has to be rewritten.
//
// Other programs have files there too, so an existing one is replaced only if this machine's service already uses it.
// And the member's service, which chooses the paths, must not gain root's rights here by naming /etc/cron.d. So any
// directory but the usual ones needs the operator's consent, which --yes does not give.
import { dirname, resolve } from 'node:path'
import type { ServiceFile } from '../../../protocols/bus/member-messages.ts'
import { isOutside } from '../../server/hive/managed/service-files.ts'
import { isYes } from '../init/dialog.ts'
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

const withTrailingSlash = (directory: string): string => (directory.endsWith('/') ? directory : `${directory}/`)
export const isWithin = (path: string, directories: readonly string[]): boolean =>
  directories.some((directory) => path.startsWith(withTrailingSlash(directory)))
const parentDirectories = (paths: readonly string[]): string[] => [...new Set(paths.map((path) => dirname(path)))]

/** @param usedPaths the paths that this machine's service reads now. */
export async function planOutside(
  { outside, named, elsewhere }: MemberFiles,
  usedPaths: ReadonlySet<string>,
  options: OutsideOptions,
  deps: CommandDependencies,
): Promise<OutsidePlan> {
  // `outside` has the member's files, and `named` the paths that its configuration names. `elsewhere` lists the files
  // with jobs, rules or routes, which must be equal on all nodes
  const { files } = deps.service

  const mayCreate = (path: string): boolean => files.entry(path) === null && !isWithin(path, temporaryDirectories)
  // A certificate is not replaced, because a machine may have its own. Nor is a symbolic link, which somebody else
  // manages
  const mayReplace = (path: string): boolean =>
    usedPaths.has(path) && !named.certificates.includes(path) && files.entry(path)?.isFile() === true

  const differingFiles = outside.files.filter((file) => !files.hasContent(file.path, contentOf(file)))
  const memberPaths = new Set([...outside.files.map(({ path }) => path), ...outside.skipped])
  // Local files that the configuration's patterns would load, although the member does not have them
  const surplusPaths = [...new Set(named.globs.flatMap((pattern) => files.glob(pattern)))]
    .filter((path) => isOutside(path) && !memberPaths.has(path) && !isWithin(path, outside.skipped))
    .filter((path) => files.entry(path)?.isDirectory() === false)

  const pathsToChange = [...differingFiles.map(({ path }) => path), ...surplusPaths].filter(
    (path) => mayCreate(path) || mayReplace(path),
  )
  const refusedPaths = await findPathsWithoutConsent(pathsToChange, options, deps)
  const changedPaths = new Set(pathsToChange).difference(new Set(refusedPaths))

  const problems: string[] = []
  if (refusedPaths.length > 0) {
    const flags = parentDirectories(refusedPaths).map((directory) => `--copy-into=${directory}`)
    problems.push(`the configuration includes ${refusedPaths.join(', ')}, so give ${flags.join(' ')}`)
  }
  const unremovablePaths = surplusPaths.filter((path) => !mayReplace(path))
  if (unremovablePaths.length > 0)
    problems.push(
      `this machine would also load ${unremovablePaths.join(', ')}, which the member lacks, so move that away`,
    )

  // A difference in a file of `elsewhere` is a problem and not a warning, and `remainingProblems` reports it
  const mustBeEqual = (path: string): boolean => elsewhere.some((file) => file.path === path)
  const warnings = differingFiles
    .filter(({ path }) => files.exists(path) && !mayReplace(path) && !mustBeEqual(path))
    .map(({ path }) => `this machine keeps its own ${path}, which differs from the member's`)
  for (const path of outside.skipped)
    warnings.push(`${path} is not copied: the member cannot read it, or it is too large`)
  for (const path of named.certificates.filter((certificate) => changedPaths.has(certificate)))
    warnings.push(`${path} is copied from the member, so replace it if it is only for that machine`)

  const writes = differingFiles.filter(({ path }) => changedPaths.has(path))
  return { writes, removals: surplusPaths.filter((path) => changedPaths.has(path)), problems, warnings }
}

/** The paths that the operator has not allowed, either by --copy-into or by answering the question. */
async function findPathsWithoutConsent(
  paths: readonly string[],
  { copyInto = [], yes }: OutsideOptions,
  { dialog, io, isInteractive }: CommandDependencies,
): Promise<string[]> {
  const allowed = [...usualDirectories, ...copyInto.map((directory) => resolve(directory))]
  const unusual = paths.filter((path) => !isWithin(path, allowed))
  if (unusual.length === 0 || yes || !isInteractive) return unusual

  io.print(["The member's configuration includes these files:", ...unusual].join('\n  '))
  const answer = await dialog.ask('Make them the same on this machine?', 'yes')
  return isYes(answer) ? [] : unusual
}
