// Converts values of the chart kube-prometheus-stack to those of Promhive's chart, and lists what has no counterpart.
//
// Both tables are keyed by dotted paths. `counterparts` has the new path of a value, or a function that returns new
// paths and values. `leftOut` says why a key cannot be converted.
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { isMap, type Values } from './helm-values.ts'
import type { ActedOnFlags } from './stack-flags.ts'
import { counterparts, leftOut } from './stack-values.ts'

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
  const { 'kube-prometheus-stack': ofDependency, ...others } = file
  const stack = isMap(ofDependency) ? { ...others, ...ofDependency } : file
  const values: Values = {}
  const lost: Reason[] = []
  const report = (path: string, why: string): void => {
    if (!lost.some((one) => one.path === path && one.why === why)) lost.push({ path, why })
  }
  /**
   * Converts the key at `path`, and the keys below it.
   * @param reason the entry of `leftOut` for the nearest enclosing key that has one. It is reported for all keys that
   * have no entry of their own.
   */
  const visit = (path: string, value: unknown, siblings: Values, reason: Reason | null): void => {
    const counterpart = Object.hasOwn(counterparts, path) ? counterparts[path]! : null
    // Empty values usually mean "not set". But `emptyDir: {}` turns the persistent volume off, and an empty list in
    // Alertmanager's configuration replaces the default
    const mayBeEmpty = isMap(value) && (path.endsWith('.emptyDir') || path === 'alertmanager.config')
    if (counterpart !== null && isEmpty(value) && !mayBeEmpty) return
    // The stack's templates treat any non-empty text as true, so `enabled` and `create` are converted to booleans
    if (typeof counterpart === 'string')
      return put(values, counterpart, /\.(?:enabled|create)$/.test(path) ? Boolean(value) : value)
    if (counterpart !== null) {
      try {
        const context = { siblings, actedOnFlags, leaveOut: (why: string) => report(path, why) }
        for (const [to, now] of counterpart(value as never, context)) put(values, to, now)
      } catch (thrown) {
        if (!(thrown instanceof TypeError || thrown instanceof PromhiveError)) throw thrown
        report(
          path,
          thrown instanceof TypeError ? 'its value has another type than the stack expects' : messageOf(thrown),
        )
      }
      return
    }
    const own = Object.hasOwn(leftOut, path) ? { path, why: leftOut[path]! } : reason
    // Descends only if a table knows a key below this one. Otherwise the whole map is reported once.
    if (isMap(value) && knownPaths.some((one) => path === '' || one.startsWith(`${path}.`))) {
      for (const [key, inner] of Object.entries(value)) visit(path === '' ? key : `${path}.${key}`, inner, value, own)
    } else if (!isEmptyOrOff(value)) report(own?.path ?? path, own?.why ?? 'has no counterpart')
  }
  visit('', stack, {}, null)
  return { values, lost }
}

/**
 * Sets a value. The path is a list if a key has a dot in it. If several values have the same path, lists and maps are
 * joined.
 */
function put(values: Values, to: string | readonly string[], value: unknown): void {
  const path = typeof to === 'string' ? to.split('.') : to
  let place = values
  for (const key of path.slice(0, -1)) place = (place[key] ??= {}) as Values
  const last = path.at(-1)!
  const before = place[last]
  if (Array.isArray(before) && Array.isArray(value))
    place[last] = [...new Set<unknown>([...(before as unknown[]), ...(value as unknown[])])]
  else place[last] = isMap(before) && isMap(value) ? { ...before, ...value } : value
}

const knownPaths = [...Object.keys(counterparts), ...Object.keys(leftOut)]

/** Whether a value is one that the chart uses for "not set". */
const isEmpty = (value: unknown): boolean =>
  value === null || value === '' || (typeof value === 'object' && Object.values(value).every(isEmpty))

const isEmptyOrOff = (value: unknown): boolean =>
  value === null ||
  value === '' ||
  value === false ||
  (typeof value === 'object' && Object.values(value).every(isEmptyOrOff))
