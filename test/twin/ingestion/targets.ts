// Serves the drawn jobs. The n-th request for a job gets its n-th step, but no step beyond `limit`: that one is
// repeated.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { until } from '../../support/processes.ts'
import { contentTypes } from './bodies.ts'
import { times } from './facts.ts'
import type { Job } from './jobs.ts'

/** Enough series that each shard has one. Whoever has them all also has everything that was written earlier. */
export const fenceSeries = 100

export class Targets {
  /** The requests of each job. */
  readonly served = new Map<string, { step: number; timeMs: number }[]>()
  /** The value of the series of the job `fence`. */
  fence = 0
  /** Until the first step is allowed, all scrapes fail. So a job's first successful scrape is that of step 0. */
  #limit = -1
  readonly #server

  constructor(jobs: readonly Job[]) {
    const byName = new Map(jobs.map((job) => [job.name, job]))
    for (const { name } of jobs) this.served.set(name, [])
    this.#server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
      const name = request.url.slice(1)
      if (name === 'fence')
        return response
          .setHeader('Content-Type', contentTypes.text)
          .end(times(fenceSeries, (i) => `fence{i="${i}"} ${this.fence}\n`).join(''))
      const served = this.served.get(name)
      served.push({ step: Math.min((served.at(-1)?.step ?? -1) + 1, this.#limit), timeMs: Date.now() })
      const step = byName.get(name).steps[served.at(-1).step]
      if (step === undefined || step.fault === 'status') return response.writeHead(503).end()
      return response.setHeader('Content-Type', step.contentType).end(step.body)
    })
  }

  async listen(): Promise<string> {
    await once(this.#server.listen({ port: 0, host: '127.0.0.1', backlog: 4096 }), 'listening')
    return `127.0.0.1:${this.#server.address().port}`
  }

  /**
   * Waits until each job has requested this step `count` more times. A request proves that the previous scrape has
   * ended.
   */
  async serve(step: number, count: number): Promise<void> {
    this.#limit = step
    const all = Array.from(this.served.values(), (served) => ({ served, least: served.length + count }))
    await until(
      `all jobs are at step ${step}`,
      () => all.every(({ served, least }) => served.length >= least && served.at(-count).step === step),
      180_000,
      100,
    )
  }

  close(): void {
    this.#server.close().closeAllConnections()
  }
}
