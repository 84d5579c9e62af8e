// Converts values of the chart kube-prometheus-stack to those of Promhive's chart, and lists what has no counterpart.
//
// It uses the two tables of stack-values.ts, whose keys are dotted paths. `counterparts` has the new path of a value,
// or a function that returns new paths and values. `leftOut` says why a key cannot be converted.
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { isMap, type Values } from './helm-values.ts'
import type { ActedOnFlags } from './stack-flags.ts'
import { counterparts, leftOut } from './stack-values.ts'

const topLevelPath = ''

/** Why the key at `path` cannot be converted. */
type Reason = Readonly<{ path: string; why: string }>

/**
 * `values` are for Promhive's chart. `lost` lists the keys of `file` that could not be converted, with the reasons.
 * @param actedOnFlags the flags of `serve` that have an effect. Others in the values are reported.
 */
export function convertValues(
  file: Values,
  actedOnFlags: ActedOnFlags,
): Readonly<{ values: Values; lost: readonly Reason[] }> {
  // In a chart that has kube-prometheus-stack ("the stack") as a dependency, the stack's values are under this key
  const { 'kube-prometheus-stack': dependencyValues, ...topLevelValues } = file
  const stack = isMap(dependencyValues) ? { ...topLevelValues, ...dependencyValues } : file

  const values: Values = {}
  const lost: Reason[] = []
  const report = (path: string, why: string): void => {
    if (!lost.some((reported) => reported.path === path && reported.why === why)) lost.push({ path, why })
  }

  /** Converts a key that has an entry in `counterparts`. `siblings` is the map that contains the key. */
  const convert = (path: string, value: unknown, siblings: Values): void => {
    // Empty values usually mean "not set". But `emptyDir: {}` turns the persistent volume off, and an empty list in
    // Alertmanager's configuration replaces the default
    const mayBeEmpty = isMap(value) && (path.endsWith('.emptyDir') || path === 'alertmanager.config')
    if (isEmpty(value) && !mayBeEmpty) return

    const counterpart = counterparts[path]!
    if (typeof counterpart === 'string') {
      // The stack's templates treat any non-empty text as true, so `enabled` and `create` are converted to booleans
      const isSwitch = /\.(?:enabled|create)$/.test(path)
      return setValue(values, counterpart, isSwitch ? Boolean(value) : value)
    }

    try {
      const context = { siblings, actedOnFlags, leaveOut: (why: string) => report(path, why) }
      for (const [to, converted] of counterpart(value as never, context)) setValue(values, to, converted)
    } catch (thrown) {
      if (thrown instanceof TypeError) report(path, 'its value has another type than the stack expects')
      else if (thrown instanceof PromhiveError) report(path, messageOf(thrown))
      else throw thrown
    }
  }

  /**
   * Converts or reports the key at `path`, and the keys below it.
   * @param reason the entry of `leftOut` for the nearest enclosing key that has one. It is reported for all keys that
   * have no entry of their own.
   */
  const visit = (path: string, value: unknown, siblings: Values, reason: Reason | null): void => {
    if (Object.hasOwn(counterparts, path)) return convert(path, value, siblings)

    const nearestReason = Object.hasOwn(leftOut, path) ? { path, why: leftOut[path]! } : reason
    // Descends only if a table knows a key below this one. Otherwise the whole map is reported once.
    if (isMap(value) && hasKnownKeyBelow(path)) {
      for (const [key, child] of Object.entries(value)) {
        const childPath = path === topLevelPath ? key : `${path}.${key}`
        visit(childPath, child, value, nearestReason)
      }
    } else if (!isEmptyOrOff(value)) {
      report(nearestReason?.path ?? path, nearestReason?.why ?? 'has no counterpart')
    }
  }

  const noReason = null
  const noSiblings = {}
  visit(topLevelPath, stack, noSiblings, noReason)
  return { values, lost }
}

/**
 * Sets a value. The path is a list if a key has a dot in it. If several values have the same path, lists and maps are
 * joined.
 */
function setValue(values: Values, to: string | readonly string[], value: unknown): void {
  const path = typeof to === 'string' ? to.split('.') : to
  let parent = values
  for (const key of path.slice(0, -1)) {
    parent[key] ??= {}
    parent = parent[key] as Values
  }

  const lastKey = path.at(-1)!
  const existing = parent[lastKey]
  parent[lastKey] = joinValues(existing, value)
}

function joinValues(existing: unknown, added: unknown): unknown {
  if (Array.isArray(existing) && Array.isArray(added))
    return [...new Set<unknown>([...(existing as unknown[]), ...(added as unknown[])])]
  if (isMap(existing) && isMap(added)) return { ...existing, ...added }
  return added
}

const knownPaths = [...Object.keys(counterparts), ...Object.keys(leftOut)]

const hasKnownKeyBelow = (path: string): boolean =>
  path === topLevelPath || knownPaths.some((knownPath) => knownPath.startsWith(`${path}.`))

/** Whether a value is one that the chart uses for "not set". */
const isEmpty = (value: unknown): boolean =>
  value === null || value === '' || (typeof value === 'object' && Object.values(value).every(isEmpty))

const isEmptyOrOff = (value: unknown): boolean =>
  value === null ||
  value === '' ||
  value === false ||
  (typeof value === 'object' && Object.values(value).every(isEmptyOrOff))
