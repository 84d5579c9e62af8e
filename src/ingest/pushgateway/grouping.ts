// Reads the group of a push from its path: /metrics/job/‹job›{/‹label›/‹value›}. If a name ends in @base64, its value
// is in URL-safe base64. This is the only way to write a value that is empty or has a slash. Source: pushgateway
// handler/push.go.
import { PromhiveError } from '../../core/base/errors.ts'
import { isLegacyLabelName, labelPairs, labelsFrom, labelsKey, quote } from '../../core/model/labels.ts'
import type { Scope } from '../../core/model/scope.ts'

/** Sorted by name. */
export type GroupLabels = ReadonlyMap<string, string>
export type GroupPath = Readonly<{ labels: GroupLabels }> | Readonly<{ problem: string }>

const base64Suffix = '@base64'

/**
 * Returns null if the path is not that of a group.
 * @param parts the decoded parts of the path after /metrics/: `job`, its value, and so on.
 */
export function readGroupPath(parts: readonly string[], utf8Names: boolean): GroupPath | null {
  const [jobName, job, ...rest] = parts
  if ((jobName !== 'job' && jobName !== `job${base64Suffix}`) || job === undefined || job === '') return null
  if (rest.length % 2 !== 0)
    return { problem: `odd number of components in label string ${quote(`/${rest.join('/')}`)}` }
  const labels = new Map<string, string>()
  for (let i = 0; i < parts.length; i += 2) {
    const isPacked = parts[i]!.endsWith(base64Suffix)
    const written = isPacked ? parts[i]!.slice(0, -base64Suffix.length) : parts[i]!
    const name = utf8Names ? unescapeName(written) : written
    if (!isProperName(name, utf8Names)) return { problem: `improper label name ${quote(name)}` }
    const value = isPacked ? decodeBase64(parts[i + 1]!) : parts[i + 1]!
    if (value === null) {
      const where = name === 'job' ? 'in job name' : 'for label'
      return { problem: `invalid base64 encoding ${where} ${name === 'job' ? '' : `${name}=`}${quote(parts[i + 1]!)}` }
    }
    if (i > 0 && name === 'job') continue // only the first one counts
    if (name === 'job' && value === '') return { problem: 'job name is required' }
    labels.set(name, value)
  }
  return { labels: sorted(labels) }
}

/**
 * Adds the labels of a scope to those of a group, so that tenants with equal paths have separate groups.
 * The labels of a group replace those in the pushed metrics, so all of these stay in the scope.
 * Throws FORBIDDEN if the path names another tenant.
 */
export function groupInScope(labels: GroupLabels, scope: Scope, utf8Names: boolean): GroupLabels {
  const improper = scope.matchers.find(({ name }) => !isProperName(name, utf8Names))
  if (improper !== undefined) throw new PromhiveError('BAD_REQUEST', `improper label name ${quote(improper.name)}`)
  // `assign` adds the labels that the tenant's scope requires, and returns null if the result is outside the scope.
  const assigned = scope.assign(labelsFrom(labels))
  if (assigned === null) throw new PromhiveError('FORBIDDEN', scope.refusal)
  // Unlike a label set, a group keeps empty values.
  return sorted(new Map([...labels, ...labelPairs(assigned)]))
}

const isProperName = (name: string, utf8Names: boolean): boolean =>
  name !== '' && !name.startsWith('__') && (utf8Names || isLegacyLabelName(name))

const sorted = (labels: GroupLabels): GroupLabels => new Map([...labels].sort(([a], [b]) => (a < b ? -1 : 1)))

/** Decodes base64 with or without padding; `=` alone is the empty text. */
function decodeBase64(text: string): string | null {
  const bare = text.replace(/=+$/, '')
  if (!/^[A-Za-z0-9_-]*$/.test(bare) || bare.length % 4 === 1) return null
  return Buffer.from(bare, 'base64url').toString('utf8')
}

/**
 * Decodes names with other than the classic characters in URLs: they begin with `U__` and have code points such as
 * `_263a_`.
 */
function unescapeName(name: string): string {
  if (!name.startsWith('U__')) return name
  return name.slice(3).replace(/__|_([0-9a-fA-F]{1,6})_/g, (all, code: string | undefined) => {
    if (code === undefined) return '_'
    const point = parseInt(code, 16)
    return point <= 0x10ffff ? String.fromCodePoint(point) : all
  })
}

/** Identifies a group. */
export function groupKey(labels: GroupLabels): string {
  return labelsKey([...labels].flat())
}
