// Removes secrets from the report of a trial, which compares Promhive with a Prometheus beside it. People pass it on,
// and errors and labels may quote URLs that have a password or a token.
import type { Comparison } from '../../../protocols/http/trial.ts'
import { withoutCredentials } from '../../core/model/net/url.ts'

/** Matches `user:password@` without a scheme, as in the address of a database, but not `image:tag@sha256:…`. */
const bareCredentials = /(?<=^|[\s"])[\w.-]+:(?!\/\/)[^\s"]+@(?!sha\d+:)(?=[\w[])/g

/** Removes the credentials and parameters of all URLs in a text. */
export function withoutSecrets(text: string): string {
  return text
    .replace(/(?<=:)\/\/[^\s"]+/g, (url) => withoutCredentials(url).replace(/\?.*/, '?…'))
    .replace(bareCredentials, '')
}

/**
 * A link whose query quotes such a URL leads to the empty query page instead. `ours` is the link to Promhive, and
 * `theirs` that to Prometheus.
 */
export function withoutSecretLinks(comparison: Comparison): Comparison {
  const link = decodeURIComponent(comparison.links?.ours ?? '')
  return withoutSecrets(link) === link ? comparison : { ...comparison, links: { ours: 'query', theirs: 'graph' } }
}
