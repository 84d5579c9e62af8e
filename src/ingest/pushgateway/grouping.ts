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
const escapedNamePrefix = 'U__'
/** In an escaped name: a doubled underscore, or a hexadecimal code point between underscores. */
const escapeSequence = /__|_([0-9a-fA-F]{1,6})_/g
const codePointMax = 0x10ffff

/**
 * Returns null if the path is not that of a group.
 * @param parts the decoded parts of the path after /metrics/: `job`, its value, and so on.
 */
export function readGroupPath(parts: readonly string[], utf8Names: boolean): GroupPath | null {
  const [jobName, job, ...labelParts] = parts
  if (jobName !== 'job' && jobName !== `job${base64Suffix}`) return null
  if (job === undefined || job === '') return null
  if (labelParts.length % 2 !== 0)
    return { problem: `odd number of components in label string ${quote(`/${labelParts.join('/')}`)}` }

  const labels = new Map<string, string>()
  for (let i = 0; i < parts.length; i += 2) {
    const namePart = parts[i]!
    const valuePart = parts[i + 1]!
    const isBase64 = namePart.endsWith(base64Suffix)
    const rawName = isBase64 ? namePart.slice(0, -base64Suffix.length) : namePart
    const name = utf8Names ? unescapeName(rawName) : rawName
    if (!isValidGroupLabelName(name, utf8Names)) return { problem: `improper label name ${quote(name)}` }

    const value = isBase64 ? decodeBase64(valuePart) : valuePart
    if (value === null) {
      const where = name === 'job' ? 'in job name ' : `for label ${name}=`
      return { problem: `invalid base64 encoding ${where}${quote(valuePart)}` }
    }

    if (i > 0 && name === 'job') continue // only the first `job` counts
    if (name === 'job' && value === '') return { problem: 'job name is required' }
    labels.set(name, value)
  }
  return { labels: sortedByName(labels) }
}

/**
 * Adds the labels of a scope to those of a group, so that tenants with equal paths have separate groups.
 * The labels of a group replace those in the pushed metrics, so all those metrics stay in the scope.
 * Throws FORBIDDEN if the path names another tenant.
 */
export function groupInScope(labels: GroupLabels, scope: Scope, utf8Names: boolean): GroupLabels {
  const invalid = scope.matchers.find(({ name }) => !isValidGroupLabelName(name, utf8Names))
  if (invalid !== undefined) throw new PromhiveError('BAD_REQUEST', `improper label name ${quote(invalid.name)}`)
  // `assign` adds the labels that the tenant's scope requires, and returns null if the result is outside the scope.
  const assigned = scope.assign(labelsFrom(labels))
  if (assigned === null) throw new PromhiveError('FORBIDDEN', scope.refusal)
  // Unlike a label set, a group keeps empty values.
  return sortedByName(new Map([...labels, ...labelPairs(assigned)]))
}

const isValidGroupLabelName = (name: string, utf8Names: boolean): boolean =>
  name !== '' && !name.startsWith('__') && (utf8Names || isLegacyLabelName(name))

const sortedByName = (labels: GroupLabels): GroupLabels => new Map([...labels].sort(([a], [b]) => (a < b ? -1 : 1)))

/** Decodes base64 with or without padding; `=` alone is the empty text. */
function decodeBase64(text: string): string | null {
  const unpadded = text.replace(/=+$/, '')
  // A last block of one character cannot encode a whole byte.
  const hasValidLength = unpadded.length % 4 !== 1
  if (!/^[A-Za-z0-9_-]*$/.test(unpadded) || !hasValidLength) return null
  return Buffer.from(unpadded, 'base64url').toString('utf8')
}

/**
 * Decodes names with other than the classic characters in URLs: they begin with `U__` and have code points such as
 * `_263a_`.
 */
function unescapeName(name: string): string {
  if (!name.startsWith(escapedNamePrefix)) return name
  return name.slice(escapedNamePrefix.length).replace(escapeSequence, (match, hexDigits: string | undefined) => {
    if (hexDigits === undefined) return '_'
    const codePoint = parseInt(hexDigits, 16)
    return codePoint <= codePointMax ? String.fromCodePoint(codePoint) : match
  })
}

/** Identifies a group. */
export function groupKey(labels: GroupLabels): string {
  return labelsKey([...labels].flat())
}
