// Gives Promhive's systemd unit the dependencies of the units that `promhive migrate` replaces: the units that start
// with it or before it, and the units that start when it fails (OnFailure=).
import { promhiveUnit } from './plan.ts'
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
const msByTimeUnit: Readonly<Record<string, number>> = { us: 0.001, ms: 1, s: 1e3, min: 60e3, h: 3_600e3, d: 86_400e3 }

/** Lines for the section [Unit]. */
export function inheritedDependencies(units: readonly Unit[]): string[] {
  // Dependencies on Promhive's unit, on the old units or on their aliases (`Names`) are dropped
  const replacedUnits = [
    promhiveUnit,
    ...units.flatMap(({ unit, properties }) => [unit, ...splitAtSpaces(properties['Names'])]),
  ]
  const targetsOf = (directive: string): string[] =>
    [...new Set(units.flatMap((unit) => dependenciesOf(unit, directive)))].filter(
      (target) => !replacedUnits.includes(target),
    )

  // A unit stops with what it requires. A requirement of only one service must not stop the work of the other one too,
  // so it is weakened to Wants=
  const isRequiredByAll = (target: string): boolean =>
    units.every((unit) => dependenciesOf(unit, 'Requires').includes(target))
  const required = targetsOf('Requires')
  const requiredByAll = required.filter(isRequiredByAll)
  const requiredBySome = required.filter((target) => !isRequiredByAll(target))

  const directiveLines = (directive: string, targets: readonly string[]): string[] =>
    targets.length === 0 ? [] : [`${directive}=${targets.join(' ')}`]
  // If the old unit never gave up restarting, it recovered by itself, as from a full disk. A limit would prevent that
  const needsStartLimit = units.some((unit) => dependenciesOf(unit, 'OnFailure').length > 0 && !restartsForEver(unit))
  return [
    ...directiveLines('Requires', requiredByAll),
    ...directiveLines('Wants', [...new Set([...targetsOf('Wants'), ...requiredBySome])]),
    ...directiveLines('After', targetsOf('After')),
    ...units.flatMap((unit) => directiveValues(unit, 'RequiresMountsFor')).map((paths) => `RequiresMountsFor=${paths}`),
    ...directiveLines('OnFailure', targetsOf('OnFailure')),
    ...(needsStartLimit ? startLimit : []),
  ]
}

/** Whether a unit that keeps failing waits so long between its starts that it never reaches its start limit. */
function restartsForEver({ properties }: Unit): boolean {
  const { Restart = 'no', RestartUSec = '', StartLimitBurst = '', StartLimitIntervalUSec = '' } = properties
  if (Restart !== 'always' && Restart !== 'on-failure') return false

  // A burst of 0 turns the limit off
  const starts = Number(StartLimitBurst)
  return starts === 0 || starts * parseSpanMs(RestartUSec) >= parseSpanMs(StartLimitIntervalUSec)
}

/** Reads `0`, `100ms`, `1min 30s` or `infinity`. Weeks and longer units count as infinite. */
function parseSpanMs(text: string): number {
  if (text === 'infinity') return Infinity

  let totalMs = 0
  for (const [, count, timeUnit] of text.matchAll(/([\d.]+)([a-z]+)/g))
    totalMs += Number(count) * (msByTimeUnit[timeUnit!] ?? Infinity)
  return totalMs
}

function dependenciesOf(unit: Unit, directive: string): string[] {
  // Other services may add themselves by a link in the directory `‹unit›.wants` or `‹unit›.requires`
  const linked = ['Requires', 'Wants'].includes(directive) ? splitAtSpaces(unit.properties[directive]) : []
  return [
    ...directiveValues(unit, directive).flatMap(splitAtSpaces),
    ...linked.filter((target) => target.endsWith('.service')),
  ]
}

/**
 * The values of a directive. Specifiers stay unexpanded, so that `notify@%n.service` will name Promhive's unit. The
 * exception is %i, the instance name, which would be empty in Promhive's unit.
 */
function directiveValues({ unit, directives }: Unit, directive: string): string[] {
  const [, instance = ''] = /@(.*)\.service$/.exec(unit) ?? []
  return (directives.get(directive) ?? []).map((value) => value.replaceAll('%i', () => instance))
}

const splitAtSpaces = (text = ''): string[] => text.match(/\S+/g) ?? []
