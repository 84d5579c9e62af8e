// Converts links of Alertmanager's own web application, which are in old notifications.
// Their page is behind `#`, so only the browser sees it.

/** The kind of server that has sent this page. */
export type Serves = 'prometheus' | 'alertmanager'

/**
 * The address that corresponds to the old one; null if the link is not one of Alertmanager's.
 * @param hash begins with `#`.
 */
export function newAddress(hash: string, serves: Serves): string | null {
  // Splits `#/path?query`
  const [, path, query = ''] = /^#\/([^?]*)(?:\?(.*))?$/s.exec(hash) ?? []
  if (path === undefined) return null
  const [page = '', silenceId, action] = path.split('/').filter((part) => part !== '')
  const parameters = new URLSearchParams(query)

  // An Alertmanager knows only the URL of an alert's query. So it links to the alert's page by appending `#/alert?…` to
  // that URL: see `storyLink` in text.ts
  if (serves === 'prometheus' && page === 'alert') return withParameters(page, parameters)
  // Any other link is meant for an Alertmanager. A Prometheus lists its Alertmanagers, each with that link
  if (serves === 'prometheus') return `alertmanager-discovery?${new URLSearchParams({ link: hash }).toString()}`

  if (page === 'status') return 'status'
  if (page === 'settings') return 'notifications?preferences=1'
  if (page !== 'silences') return withParameters('notifications', parameters)

  // `#/silences/new`, `#/silences/<id>` or `#/silences/<id>/edit`. The parameter `new` opens the form
  if (silenceId === 'new') parameters.set('new', '1')
  else if (silenceId !== undefined) {
    parameters.set('id', silenceId)
    if (action === 'edit') parameters.set('new', '1')
  }
  return withParameters('silences', parameters)
}

/** Converts links to pages of earlier versions of Prometheus. Null if the link needs no change. */
export function newPrometheusAddress(page: string, search: string, hash: string): string | null {
  const parameters = new URLSearchParams(search)
  const hasPools = page === 'targets' || page === 'service-discovery'
  const [, poolInFragment] = /^#(?:job|pool)-(.+)$/.exec(decoded(hash)) ?? []
  const pool = parameters.get('scrapePool') ?? poolInFragment
  if (hasPools && pool !== undefined) {
    parameters.delete('scrapePool')
    parameters.set('pool', pool)
    return withParameters(page, parameters)
  }

  // `#content` is the target of the link "Skip to the content"
  const namesRuleGroup = page === 'rules' && hash.length > 1 && hash !== '#content'
  if (namesRuleGroup) {
    // Such links have backslashes before special characters
    const groupName = decoded(hash.slice(1)).replaceAll('\\', '')
    return withParameters(page, new URLSearchParams({ search: groupName }))
  }

  // Alerting rules that are not firing are on the page of rules
  if (page === 'alerts' && parameters.getAll('state').join() === 'inactive') {
    parameters.delete('state')
    return withParameters('rules', parameters)
  }
  return null
}

/** Browsers leave a `%` in a fragment as it was typed, so it may not begin an escape sequence. */
function decoded(fragment: string): string {
  try {
    return decodeURIComponent(fragment)
  } catch {
    return fragment
  }
}

const withParameters = (page: string, parameters: URLSearchParams): string =>
  parameters.size === 0 ? page : `${page}?${parameters.toString()}`
