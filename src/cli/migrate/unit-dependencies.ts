// Gives Promhive's unit the dependencies of the old units: what starts with it and before it, and who hears of its
// failure.
import { ownUnit } from './plan.ts'
import type { RunningService } from './running-services.ts'

type Unit = Pick<RunningService, 'unit' | 'properties' | 'directives'>

export const dependencyDirectives = ['After', 'OnFailure', 'Requires', 'RequiresMountsFor', 'Wants']

/**
 * Promhive's unit restarts for ever. But systemd before 254 runs OnFailure= only when it has stopped trying, which
 * it does after five starts within this interval.
 */
const startLimit = 'StartLimitIntervalSec=60'

/** Lines for the section [Unit]. */
export function inheritedDependencies(units: readonly Unit[]): string[] {
  const replaced = [ownUnit, ...units.flatMap(({ unit, properties }) => [unit, ...wordsOf(properties['Names'])])]
  const targetsOf = (name: string): string[] =>
    [...new Set(units.flatMap((unit) => dependenciesOf(unit, name)))].filter((target) => !replaced.includes(target))

  // A unit stops with what it requires. So a requirement of one service must not stop the other one too
  const isRequiredByAll = (target: string): boolean =>
    units.every((unit) => dependenciesOf(unit, 'Requires').includes(target))
  const { shared = [], own = [] } = Object.groupBy(targetsOf('Requires'), (target) =>
    isRequiredByAll(target) ? 'shared' : 'own',
  )

  const lineOf = (name: string, targets: readonly string[]): string[] =>
    targets.length === 0 ? [] : [`${name}=${targets.join(' ')}`]
  const onFailure = lineOf('OnFailure', targetsOf('OnFailure'))
  return [
    ...lineOf('Requires', shared),
    ...lineOf('Wants', [...new Set([...targetsOf('Wants'), ...own])]),
    ...lineOf('After', targetsOf('After')),
    ...units.flatMap((unit) => valuesOf(unit, 'RequiresMountsFor')).map((paths) => `RequiresMountsFor=${paths}`),
    ...(onFailure.length === 0 ? [] : [...onFailure, startLimit]),
  ]
}

function dependenciesOf(unit: Unit, name: string): string[] {
  // Other services may add themselves by a link in the directory `‹unit›.wants` or `‹unit›.requires`
  const linked = ['Requires', 'Wants'].includes(name) ? wordsOf(unit.properties[name]) : []
  return [...valuesOf(unit, name).flatMap(wordsOf), ...linked.filter((target) => target.endsWith('.service'))]
}

/** Keeps specifiers, so that `notify@%n.service` names Promhive's unit. Only %i would be empty there. */
function valuesOf({ unit, directives }: Unit, name: string): string[] {
  const instance = /@(.*)\.service$/.exec(unit)?.[1] ?? ''
  return (directives.get(name) ?? []).map((value) => value.replaceAll('%i', () => instance))
}

const wordsOf = (text = ''): string[] => text.match(/\S+/g) ?? []
