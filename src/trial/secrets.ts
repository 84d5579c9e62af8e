// People pass a report on, and errors and labels may quote URLs that have a password or a token.
import type { Comparison } from '../../protocols/http/trial.ts'

/** Removes the credentials and parameters of all URLs in a text. */
export function withoutSecrets(text: string): string {
  return text.replace(/(?<=:\/\/)[^\s"]+/g, (rest) => rest.replace(/^[^/]*@/, '').replace(/\?.*/, '?…'))
}

/** A link whose query quotes such a URL leads to the empty query page instead. */
export function withoutSecretLinks(comparison: Comparison): Comparison {
  const link = decodeURIComponent(comparison.links?.ours ?? '')
  return withoutSecrets(link) === link ? comparison : { ...comparison, links: { ours: 'query', theirs: 'graph' } }
}
