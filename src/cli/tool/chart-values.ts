// `promhive tool chart-values`: converts values of the chart kube-prometheus-stack to those of Promhive's chart,
// and explains what has no counterpart.
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { decodeText } from '../../core/base/text-file.ts'
import { exitCodes } from './check/io.ts'
import { isMap, printValues, readValues, type Values } from '../../config/chart/helm-values.ts'
import { counterparts, leftOut } from '../../config/chart/stack-values.ts'
import type { ToolIo } from './tool-io.ts'

type Reason = Readonly<{ path: string; why: string }>

export function chartValues(file: string, io: ToolIo): number {
  const { values, lost } = convertValues(readValues(decodeText(io.readFile(file)), file))
  // A line break in a key would end the comment
  const comments = lost.map(({ path, why }) => `#   ${path}: ${why}`.replace(/[\p{Cc}\u2028\u2029]+/gu, ' '))
  if (lost.length > 0) io.print(['# Not taken over:', ...comments].join('\n'))
  io.write(printValues(values))
  return exitCodes.success
}

export function convertValues(file: Values): Readonly<{ values: Values; lost: readonly Reason[] }> {
  // A chart that has the stack as a dependency has its values under its name
  const { 'kube-prometheus-stack': ofDependency, ...others } = file
  const stack = isMap(ofDependency) ? { ...others, ...ofDependency } : file
  const values: Values = {}
  const lost: Reason[] = []
  const report = (path: string, why: string): void => {
    if (!lost.some((one) => one.path === path && one.why === why)) lost.push({ path, why })
  }
  /** @param reason why all keys below an outer key have no counterpart, except for those that are listed. */
  const visit = (path: string, value: unknown, siblings: Values, reason: Reason | null): void => {
    const counterpart = Object.hasOwn(counterparts, path) ? counterparts[path]! : null
    // `emptyDir: {}` means that there is no volume, and an empty list in a configuration replaces the default
    const mayBeEmpty = isMap(value) && (path.endsWith('.emptyDir') || path === 'alertmanager.config')
    if (counterpart !== null && isEmpty(value) && !mayBeEmpty) return
    // For the stack's templates, any text switches a part on
    if (typeof counterpart === 'string')
      return put(values, counterpart, /\.(?:enabled|create)$/.test(path) ? Boolean(value) : value)
    if (counterpart !== null) {
      try {
        for (const [to, now] of counterpart(value as never, { siblings, leaveOut: (why) => report(path, why) }))
          put(values, to, now)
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
    if (isMap(value) && named.some((one) => path === '' || one.startsWith(`${path}.`))) {
      for (const [key, inner] of Object.entries(value)) visit(path === '' ? key : `${path}.${key}`, inner, value, own)
    } else if (!isEmpty(value, false)) report(own?.path ?? path, own?.why ?? 'has no counterpart')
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

const named = [...Object.keys(counterparts), ...Object.keys(leftOut)]
/** Whether a value is one that the chart uses for "not set". @param nothing a further value that counts as empty. */
const isEmpty = (value: unknown, nothing: unknown = null): boolean =>
  value === null ||
  value === '' ||
  value === nothing ||
  (typeof value === 'object' && Object.values(value).every((one) => isEmpty(one, nothing)))
