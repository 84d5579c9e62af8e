// Removes secrets from the report of a trial, which compares Promhive with a Prometheus beside it. Users share such
// reports, and errors and labels may quote URLs that have a password or a token.
import type { Comparison } from '../../../protocols/http/trial.ts'
import { withoutCredentials } from '../../core/model/net/url.ts'

/** Matches `user:password@` without a scheme, as in the address of a database, but not `image:tag@sha256:…`. */
const bareCredentials = /(?<=^|[\s"])[\w.-]+:(?!\/\/)[^\s"]+@(?!sha\d+:)(?=[\w[])/g
/** Matches a URL from the `//` after its scheme. */
const urlAfterScheme = /(?<=:)\/\/[^\s"]+/g

/** Removes the credentials and parameters of all URLs in a text. */
export function withoutSecrets(text: string): string {
  const withoutParameters = (url: string): string => url.replace(/\?.*/, '?…')
  return text.replace(urlAfterScheme, (url) => withoutParameters(withoutCredentials(url))).replace(bareCredentials, '')
}

/**
 * If the PromQL query in a comparison's links quotes a secret, replaces them by links to the empty query pages of
 * Promhive (`ours`) and Prometheus (`theirs`).
 */
export function withoutSecretLinks(comparison: Comparison): Comparison {
  const link = decodeURIComponent(comparison.links?.ours ?? '')
  return withoutSecrets(link) === link ? comparison : { ...comparison, links: { ours: 'query', theirs: 'graph' } }
}
