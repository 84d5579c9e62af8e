// The targets that the twin test scrapes, and the rules over them.
// Servers scrape at different times, so values change only between generations.
import { Exporter } from '../support/exporter.ts'

export const targetCount = 6

export const rules = `groups:
- name: sums
  rules:
  - {record: 'job:open_files:sum', expr: 'sum by (job, mount) (open_files)'}
  - {record: 'open_files:doubled', expr: 'open_files{mount="/m1"} * 2'}
  - {record: 'job:wait_seconds:p90', expr: 'histogram_quantile(0.9, sum by (le) (wait_seconds_bucket))'}
- name: alerts
  rules:
  - {alert: ManyFiles, expr: 'open_files > 900', labels: {severity: page}}
`

export class Targets {
  /** With each generation, all values change and a fifth of the series is replaced. */
  generation = 0
  exporter: Exporter
  readonly #seriesEach: number

  private constructor(series: number) {
    this.#seriesEach = Math.ceil(series / targetCount)
  }

  static async start(series: number): Promise<Targets> {
    const targets = new Targets(series)
    targets.exporter = await Exporter.start((request, response) =>
      response.setHeader('Content-Type', 'text/plain; version=0.0.4').end(targets.#text(Number(request.url.slice(1)))),
    )
    return targets
  }

  /** The part of prometheus.yml that scrapes them. */
  get config(): string {
    const groups = Array.from(
      { length: targetCount },
      (_, n) => `{targets: ['${this.exporter.address}'], labels: {__metrics_path__: /${n}, instance: node-${n}}}`,
    )
    return `rule_files: [rules.yml]\nscrape_configs: [{job_name: node, static_configs: [${groups.join(', ')}]}]\n`
  }

  #text(target: number): string {
    const { generation } = this
    const first = Math.floor((generation * this.#seriesEach) / 5)
    const lines = Array.from({ length: this.#seriesEach }, (_, i) => {
      const id = first + i
      return `open_files{mount="/m${id % 7}",process="p${id}"} ${(id * 37 + target * 11 + generation * 101) % 1000}`
    })
    const buckets = ['0.5', '2.5', '+Inf'].map(
      (le, i) => `wait_seconds_bucket{le="${le}"} ${[5, 97, 100][i] * (generation + 1) + target}`,
    )
    return `${[...lines, '# TYPE wait_seconds histogram', ...buckets, `generation ${generation}`].join('\n')}\n`
  }
}
