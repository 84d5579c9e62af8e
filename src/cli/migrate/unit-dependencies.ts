// Gives Promhive's systemd unit the dependencies of the units that `promhive migrate` replaces: the units that start
// with it or before it, and the units that start when it fails (OnFailure=).
import { ownUnit } from './plan.ts'
import type { RunningService } from './running-services.ts'

type Unit = Pick<RunningService, 'unit' | 'properties' | 'directives'>

export const dependencyDirectives = ['After', 'OnFailure', 'Requires', 'RequiresMountsFor', 'Wants']

/**
 * By default, systemd restarts Promhive's unit for ever. But before version 254, it starts the OnFailure= units only
 * after it has given up restarting, so an inherited OnFailure= needs this limit.
 */
const startLimit = [
  '# After five starts within this time, systemd stops restarting Promhive',
  'StartLimitIntervalSec=60',
]

/** The units of the time spans that `systemctl show` prints. */
const msByUnit: Readonly<Record<string, number>> = { us: 0.001, ms: 1, s: 1e3, min: 60e3, h: 3_600e3, d: 86_400e3 }

/** Lines for the section [Unit]. */
export function inheritedDependencies(units: readonly Unit[]): string[] {
  // Dependencies on Promhive's unit, on the old units or on their aliases (`Names`) are dropped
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
  // A service that has always recovered by itself, as from a full disk, must still do so
  const needsStartLimit = units.some((unit) => dependenciesOf(unit, 'OnFailure').length > 0 && !restartsForEver(unit))
  return [
    ...lineOf('Requires', shared),
    ...lineOf('Wants', [...new Set([...targetsOf('Wants'), ...own])]),
    ...lineOf('After', targetsOf('After')),
    ...units.flatMap((unit) => valuesOf(unit, 'RequiresMountsFor')).map((paths) => `RequiresMountsFor=${paths}`),
    ...lineOf('OnFailure', targetsOf('OnFailure')),
    ...(needsStartLimit ? startLimit : []),
  ]
}

/** Whether a unit that keeps failing waits so long between its starts that it never reaches its start limit. */
function restartsForEver({ properties }: Unit): boolean {
  const { Restart = 'no', RestartUSec = '', StartLimitBurst = '', StartLimitIntervalUSec = '' } = properties
  if (Restart !== 'always' && Restart !== 'on-failure') return false

  // A burst of 0 turns the limit off
  const starts = Number(StartLimitBurst)
  return starts === 0 || starts * spanMs(RestartUSec) >= spanMs(StartLimitIntervalUSec)
}

/** Reads `0`, `100ms`, `1min 30s` or `infinity`. Weeks and longer units count as infinite. */
function spanMs(text: string): number {
  if (text === 'infinity') return Infinity
  return text
    .matchAll(/([\d.]+)([a-z]+)/g)
    .reduce((sum, [, count, unit]) => sum + Number(count) * (msByUnit[unit!] ?? Infinity), 0)
}

function dependenciesOf(unit: Unit, name: string): string[] {
  // Other services may add themselves by a link in the directory `‹unit›.wants` or `‹unit›.requires`
  const linked = ['Requires', 'Wants'].includes(name) ? wordsOf(unit.properties[name]) : []
  return [...valuesOf(unit, name).flatMap(wordsOf), ...linked.filter((target) => target.endsWith('.service'))]
}

/**
 * The values of a directive. Specifiers stay unexpanded, so that `notify@%n.service` will name Promhive's unit. The
 * exception is %i, the instance name, which would be empty in Promhive's unit.
 */
function valuesOf({ unit, directives }: Unit, name: string): string[] {
  const instance = /@(.*)\.service$/.exec(unit)?.[1] ?? ''
  return (directives.get(name) ?? []).map((value) => value.replaceAll('%i', () => instance))
}

const wordsOf = (text = ''): string[] => text.match(/\S+/g) ?? []
