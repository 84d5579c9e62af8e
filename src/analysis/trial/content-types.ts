// Notes which targets respond without a known Content-Type. Prometheus 2 accepted that, and Promhive does not. So a
// trial, which runs Promhive beside a Prometheus, can explain why such a target is down only in Promhive.
import type { ActiveTarget } from '../../../protocols/bus/status.ts'
import { formatOf } from '../../../protocols/exposition/formats.ts'
import type { ScrapeJob } from '../../config/scrape-config.ts'
import type { Http, HttpClient, HttpResponse } from '../../core/ports/http.ts'
import type { ServerOutside } from '../../core/ports/outside.ts'
import type { ScrapedTarget } from './comparing/targets.ts'

export class ContentTypes {
  /** The URLs whose last response had status 200, but no known Content-Type. */
  readonly #urlsWithout = new Set<string>()

  /** Wraps the ports, so that the response of each scrape is checked. */
  watching(ports: Required<ServerOutside>): ServerOutside {
    const scrapeHttp: Http = {
      client: (options, name) => this.#watched(ports.targets.scrapeHttp.client(options, name)),
    }
    return { ...ports, targets: { ...ports.targets, scrapeHttp } }
  }

  /** Marks the targets that are down because of their Content-Type: those in jobs without a fallback protocol. */
  marked(targets: readonly ActiveTarget[], jobs: readonly ScrapeJob[]): ScrapedTarget[] {
    const strictJobs = new Set(
      jobs.flatMap(({ options }) => (options.fallbackScrapeProtocol === '' ? [options.jobName] : [])),
    )
    return targets.map((target) => ({
      ...target,
      lacksContentType:
        target.health === 'down' && strictJobs.has(target.scrapePool) && this.#urlsWithout.has(target.scrapeUrl),
    }))
  }

  #watched(client: HttpClient): HttpClient {
    return {
      request: async (request) => {
        let response: HttpResponse | undefined
        try {
          response = await client.request(request)
          return response
        } finally {
          if (response?.status === 200 && !hasKnownType(response)) this.#urlsWithout.add(request.url)
          else this.#urlsWithout.delete(request.url)
        }
      },
      close: () => client.close(),
    }
  }
}

function hasKnownType({ headers }: HttpResponse): boolean {
  try {
    // Without a fallback protocol, `formatOf` throws for an unknown type
    const noFallback = ''
    formatOf(headers['content-type'] ?? '', noFallback, { hasOpenMetrics2: true })
    return true
  } catch {
    return false
  }
}
