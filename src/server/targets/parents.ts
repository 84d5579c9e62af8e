// What a target is behind: a machine, or the `instance` of another target. The targets with that name are its parents.
import { PromhiveError } from '../../core/base/errors.ts'
import { labelValue } from '../../core/model/labels.ts'
import { withoutQuery } from '../../core/model/net/url.ts'
import { machineLabel, settingLabels } from '../../core/model/targets/setting-labels.ts'
import { isExporter, machineOf, withoutPort } from './machines.ts'
import type { FileTarget, NewTarget } from './target-files.ts'

/** `machine` and `behind` are '' if the target has none. */
export type Position = Readonly<{ instance: string; machine: string; behind: string }>

export const positionOf = (target: FileTarget): Position => ({
  instance: target.instance,
  machine: machineOf(target),
  behind: labelValue(target.labels, settingLabels.behind),
})

export const newPositionOf = ({ labels }: NewTarget): Position => ({
  instance: labels.instance,
  machine: labels[machineLabel] ?? '',
  behind: labels[settingLabels.behind] ?? '',
})

export const namesOf = ({ instance, machine }: Position): string[] =>
  machine === '' ? [instance] : [instance, machine]

/** The value of the label for what a user has typed, which may also be an address. Throws if nothing has that name. */
export function resolveParent(name: string, listed: readonly FileTarget[]): string {
  if (listed.some((target) => namesOf(positionOf(target)).includes(name))) return name

  const isOfMachine = (target: FileTarget): boolean =>
    isExporter(target) && [target.instance, target.address].map(withoutPort).includes(name)
  const exporters = listed.filter(isOfMachine)
  const exporter = exporters.find(({ job, scrapeJob }) => (job || scrapeJob) === 'node') ?? exporters[0]
  if (exporter !== undefined) return machineOf(exporter) || exporter.instance

  const [target, ...others] = listed.filter(({ address }) => address === name)
  if (target !== undefined && others.length === 0) return target.instance
  throw new PromhiveError(
    'BAD_REQUEST',
    `cannot put a target behind ${withoutQuery(name)}: no machine or target has that name. Add it first`,
  )
}

/** Throws if one of the changed targets would be behind itself. */
export function refuseCycles(changed: readonly Position[], unchanged: readonly Position[]): void {
  const nextNames = new Map<string, Set<string>>()
  for (const position of [...changed, ...unchanged].filter(({ behind }) => behind !== ''))
    for (const name of namesOf(position)) nextNames.getOrInsertComputed(name, () => new Set()).add(position.behind)

  for (const start of changed.filter(({ behind }) => behind !== '')) {
    // Iterating a map also visits the entries that are added meanwhile
    const paths = new Map([[start.behind, [start.instance, start.behind]]])
    for (const [name, path] of paths) {
      if (namesOf(start).includes(name))
        throw new PromhiveError('BAD_REQUEST', `cannot put ${start.instance} behind itself: ${path.join(' → ')}`)
      for (const next of nextNames.get(name) ?? []) if (!paths.has(next)) paths.set(next, [...path, next])
    }
  }
}
