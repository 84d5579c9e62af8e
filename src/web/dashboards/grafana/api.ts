// Reads dashboards, folders, library panels and the names of alert rules from Grafana's HTTP API, one GET at a time.
//
// For `promhive try` and `promhive tool dashboards import`. A library panel is stored apart from the dashboards, which
// refer to it by uid.
import type { Remark } from '../../../../protocols/http/trial.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import type { HttpClient } from '../../../core/ports/http.ts'
import { jsonOrNull, recordOf, recordsOf, textOf, type Json } from '../json.ts'

/** `json` includes the dashboard's folder and library panels, so that it needs no other file. */
export type FetchedDashboard = Readonly<{ uid: string; title: string; json: Json }>

const pageSize = 1_000
const attemptsMax = 3
const retryDelaySecondsMax = 30
const folderDepthMax = 8
/** The path of Grafana's newer API, which serves dashboards in its new format (schema v2). */
const resourceApiPath = /\/apis\/dashboard\.grafana\.app\/\w+\/namespaces\/[\w-]+\/dashboards\//

export class GrafanaApi {
  /** The dashboards that could not be read, with the reasons. */
  readonly problems: Remark[] = []
  readonly #url: string
  readonly #client: HttpClient
  readonly #sleep: (ms: number) => Promise<void>
  /** By uid; null for a library panel that Grafana does not have. */
  readonly #libraryPanels = new Map<string, Json | null>()

  constructor(url: string, client: HttpClient, sleep: (ms: number) => Promise<void>) {
    this.#url = url
    this.#client = client
    this.#sleep = sleep
  }

  /**
   * Yields all dashboards, and throws if they cannot be listed. One that cannot be read completely is left out, and
   * added to `problems`.
   */
  async *dashboards(onProgress: (text: string) => void): AsyncGenerator<FetchedDashboard> {
    const searchResults = await this.#search('dash-db')
    const folders = await this.#search('dash-folder')
    for (const [i, [uid, searchResult]] of [...searchResults].entries()) {
      onProgress(`Reading dashboard ${i + 1} of ${searchResults.size} from Grafana`)
      const title = textOf(searchResult['title'], uid)
      try {
        const dashboard = await this.#fetchDashboard(uid)
        if (Object.keys(dashboard).length === 0)
          throw new PromhiveError('DECODE', 'the response of Grafana has no dashboard')

        // An empty classic dashboard may lack `panels`, without which its file would not be recognized as a dashboard
        const panels = 'rows' in dashboard || 'elements' in dashboard ? {} : { panels: dashboard['panels'] ?? [] }
        yield {
          uid,
          title,
          json: {
            ...dashboard,
            ...panels,
            uid,
            folderTitle: folderPath(searchResult, folders),
            __elements: await this.#fetchLibraryPanels(dashboard),
          },
        }
      } catch (thrown) {
        this.problems.push({ name: title, detail: messageOf(thrown) })
      }
    }
  }

  /**
   * The names of the alert rules that Grafana evaluates itself. Unlike the provisioning API, this path is open to
   * viewers.
   */
  async alertRules(): Promise<string[]> {
    const names: string[] = []
    // The loop also visits the tokens that are added to the set: each page adds that of the next one. The first page
    // has the empty token, so the loop ends at a token that is empty or was seen before.
    const tokens = new Set([''])
    for (const token of tokens) {
      const page = token === '' ? '' : `?group_next_token=${encodeURIComponent(token)}`
      const data = recordOf(recordOf(await this.#get(`/api/prometheus/grafana/api/v1/rules${page}`))['data'])
      for (const group of recordsOf(data['groups']))
        for (const rule of recordsOf(group['rules'])) names.push(`${textOf(group['name'])} › ${textOf(rule['name'])}`)
      tokens.add(textOf(data['groupNextToken']))
    }
    return names
  }

  /**
   * Fetches one dashboard. Grafana 12 refuses one of schema v2 with status 406, and names the path of its newer API in
   * the message. That path is then used.
   */
  async #fetchDashboard(uid: string): Promise<Json> {
    const name = encodeURIComponent(uid)
    try {
      return recordOf(recordOf(await this.#get(`/api/dashboards/uid/${name}`))['dashboard'])
    } catch (thrown) {
      const needsNewerApi = thrown instanceof PromhiveError && thrown.detail['status'] === 406
      const path = needsNewerApi ? resourceApiPath.exec(textOf(thrown.detail['why']))?.[0] : undefined
      if (path === undefined) throw thrown
      return recordOf(recordOf(await this.#get(path + name))['spec'])
    }
  }

  /**
   * All dashboards or folders, by uid. Requests pages until one has nothing new: a short page need not be the last,
   * because permissions filter it, and old versions ignore `page`.
   */
  async #search(type: string): Promise<Map<string, Json>> {
    const searchResults = new Map<string, Json>()
    let previousSize: number
    let page = 1
    do {
      previousSize = searchResults.size
      const results = await this.#get(`/api/search?type=${type}&limit=${pageSize}&page=${page}`)
      if (!Array.isArray(results))
        throw new PromhiveError('DECODE', 'the search of Grafana has returned no list: check its URL')
      for (const searchResult of recordsOf(results)) searchResults.set(textOf(searchResult['uid']), searchResult)
      page++
    } while (searchResults.size > previousSize)
    return searchResults
  }

  /** The library panels that a dashboard uses, by uid, as in `__elements` of Grafana's exports. */
  async #fetchLibraryPanels(dashboard: Json): Promise<Json> {
    const newFormatPanels = Object.values(recordOf(dashboard['elements'])).map((element) =>
      recordOf(recordOf(element)['spec']),
    )
    const topLevel = [...recordsOf(dashboard['panels']), ...recordsOf(dashboard['rows']), ...newFormatPanels]
    const panels = topLevel.flatMap((panel) => [panel, ...recordsOf(panel['panels'])])
    const uids = panels.map((panel) => textOf(recordOf(panel['libraryPanel'])['uid'])).filter((uid) => uid !== '')

    for (const uid of uids) {
      if (this.#libraryPanels.has(uid)) continue
      const response = await this.#get(`/api/library-elements/${encodeURIComponent(uid)}`).catch((thrown: unknown) => {
        // The panel was deleted, and the dashboard will say that it is missing
        if (thrown instanceof PromhiveError && thrown.code === 'NOT_FOUND') return null
        throw thrown
      })
      const { name, kind, model } = recordOf(recordOf(response)['result'])
      this.#libraryPanels.set(uid, model === undefined ? null : { uid, name, kind, model })
    }

    return Object.fromEntries(
      uids.map((uid) => [uid, this.#libraryPanels.get(uid)] as const).filter(([, element]) => element !== null),
    )
  }

  /** Returns the parsed JSON. Retries after status 429 and 5xx. */
  async #get(path: string): Promise<unknown> {
    const request = {
      method: 'GET',
      url: `${this.#url}${path}`,
      headers: { accept: 'application/json' },
      timeoutMs: 30_000,
    } as const
    for (let attempt = 1; ; attempt++) {
      const { status, headers, body } = await this.#client.request({
        ...request,
        bodyBytesMax: limits.dashboardBytesMax,
      })
      const json = jsonOrNull(body)
      if (status === 200 && json !== null) return json

      const isRetriable = status === 429 || status >= 500
      if (!isRetriable || attempt === attemptsMax) {
        const why =
          status === 401
            ? 'it needs a valid token of a service account, from GRAFANA_TOKEN or a file'
            : textOf(recordOf(json)['message'], 'the response is not from its API')
        throw new PromhiveError(
          status === 404 ? 'NOT_FOUND' : 'UNAVAILABLE',
          `Grafana responds to ${path.split('?')[0]} with status ${status}: ${why}`,
          { status, why },
        )
      }

      const delaySeconds = Math.min(retryDelaySecondsMax, Number(headers['retry-after']) || attempt)
      await this.#sleep(1000 * delaySeconds)
    }
  }
}

/** The titles of the nested folders around a search result, joined by slashes. */
function folderPath(searchResult: Json, folders: ReadonlyMap<string, Json>, depth = 0): string {
  const folder = folders.get(textOf(searchResult['folderUid']))
  if (folder === undefined || depth === folderDepthMax) return textOf(searchResult['folderTitle'])
  return [folderPath(folder, folders, depth + 1), textOf(folder['title'])].filter((title) => title !== '').join('/')
}
