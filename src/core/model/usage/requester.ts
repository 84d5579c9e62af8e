// Who has sent a query, for the totals of query costs. All texts are bounded, because clients choose them.
import { sha256Hex } from '../../base/digests.ts'
import type { Matcher } from '../matcher.ts'
import { Scope, tenantsOf } from '../scope.ts'

export type Requester = Readonly<{
  caller: Readonly<{ kind: 'user' | 'token' | 'address' | 'server'; name: string }>
  /** See `tenantText`. */
  tenant: string
  /** Null if the query is from no dashboard. `panel` is '' for one of its variables or annotations. */
  dashboard: Readonly<{
    kind: 'grafana' | 'promhive'
    uid: string
    title: string
    panel: string
    panelTitle: string
  }> | null
}>

const nameCharsMax = 150
const hashChars = 12
const cutEnding = new RegExp(`… \\([0-9a-f]{${hashChars}}\\)$`)

/** Cuts a long text. A hash of the whole keeps texts apart that differ only after the cut. */
export function cutText(text: string, charsMax: number): string {
  if (text.length <= charsMax) return text
  // `join` copies the characters, whereas a slice or a concatenation would keep the whole text in memory
  return [text.slice(0, charsMax).toWellFormed(), '… (', sha256Hex(text).slice(0, hashChars), ')'].join('')
}

export const isCutText = (text: string): boolean => cutEnding.test(text)

/** A name as one short line: control characters become spaces. */
export const boundedName = (text: string): string => cutText(text, nameCharsMax).replace(/\p{Cc}/gu, ' ')

/**
 * The tenants of a scope as in the header X-Scope-OrgID: `shop|shop-test`. A scope without tenants, as from a gateway
 * that adds `extra_label`, is named by its matchers. Without a scope, the text is ''.
 * @param scope the matchers that restrict a request.
 * @param label the label whose values are the names of tenants.
 */
export function tenantText(scope: readonly Matcher[] | undefined, label: string): string {
  if (scope === undefined) return ''
  const tenants = tenantNames(scope, label)
  return boundedName(tenants.length === 0 ? new Scope(scope).text : tenants.join('|'))
}

/**
 * Returns a test of whether a `tenantText` is within a scope. Null if the scope has both tenants and other conditions,
 * because the text does not say whether a query had those too.
 */
export function tenantsWithin(scope: readonly Matcher[], label: string): ((text: string) => boolean) | null {
  const tenants = new Set(tenantNames(scope, label))
  if (tenants.size > 0 && scope.length > 1) return null
  const scopeText = tenantText(scope, label)
  return (text) => text === scopeText || text.split('|').every((tenant) => tenants.has(tenant))
}

/** A scope's tenants, sorted. Escapes the separator `|`, and control characters, which `boundedName` would replace. */
const tenantNames = (scope: readonly Matcher[], label: string): string[] =>
  tenantsOf(scope, label)
    .map((tenant) => tenant.replace(/[%|\p{Cc}]/gu, encodeURIComponent))
    .sort()
