// Lets a job scrape this process without a connection. The server could not scrape its own web port if that has users
// or client certificates, because it knows only the hashes of the passwords.
import { FamilyWriter, writtenContentTypes } from '../../../protocols/exposition/write.ts'
import type { MetricsRegistry } from '../../core/base/metrics.ts'
import type { Http, HttpClient } from '../../core/ports/http.ts'

/** The job of --cluster.self-monitoring. */
export const ownMetricsJob = 'promhive-self-monitoring'

/** Wraps the HTTP port of scrapes. The job `ownMetricsJob` gets a client that responds with `metrics` directly. */
export function withOwnMetrics(http: Http, metrics: Pick<MetricsRegistry, 'gather'>): Http {
  const writer = new FamilyWriter()
  const inProcessClient: HttpClient = {
    async request() {
      const body = writer.write(await metrics.gather(), 'text')
      return { status: 200, headers: { 'content-type': writtenContentTypes.text }, body, wireBytes: body.length }
    },
    close: async () => {},
  }
  return { client: (options, job) => (job === ownMetricsJob ? inProcessClient : http.client(options, job)) }
}
