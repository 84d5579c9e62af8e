// Runs events on sites, and collects a row for each.
import { missingPrograms } from '../processes.ts'
import { compareDuring, seconds, type Row, type Times } from './comparison.ts'
import type { MachineEvent } from './events.ts'
import { machinesMissing } from './lan.ts'
import { Site, type SiteOptions } from './site.ts'

export type Shape = SiteOptions & Readonly<{ name: string }>

export const sitesMissing = (): string =>
  missingPrograms('nats-server', 'prometheus', 'prometheus-alertmanager') || machinesMissing()

/** ROWS is a regular expression for names such as `2 machines, 1 shard: m1 dies`. */
export function selected(shape: Shape, events: readonly MachineEvent[]): MachineEvent[] {
  const pattern = new RegExp(process.env['ROWS'] ?? '')
  return events.filter((event) => pattern.test(`${shape.name}: ${event.name}`))
}

const titles = [
  'hive',
  'event',
  'last page (pair)',
  'last resolution (pair)',
  'heartbeat gap (pair)',
  'recovery',
  'result',
]
const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`
const beside = ({ hiveMs, pairMs }: Times): string => `${seconds(hiveMs)} (${seconds(pairMs)})`
const figures = (row: Row): string[] => [
  beside(row.page),
  beside(row.resolution),
  beside(row.heartbeatGap),
  seconds(row.recoveryMs),
]

export class Table {
  readonly #lines: string[] = []

  /** Events share a site until one fails, so that a failure does not spoil the next rows. @returns the problems. */
  async run(shape: Shape, events: readonly MachineEvent[]): Promise<string[]> {
    const failures: string[] = []
    let site: Site | null = null

    for (const event of events) {
      site ??= await Site.open(shape)
      const { cells, problems } = await compareDuring(site, event).then(
        (row) => ({ cells: figures(row), problems: row.problems }),
        (thrown) => ({ cells: ['', '', '', ''], problems: [String(thrown)] }),
      )

      const result = problems.length === 0 ? 'passed' : `FAILED, see ${site.lan.directory}`
      this.#lines.push(line([shape.name, event.name, ...cells, result]))
      console.log([this.#lines.at(-1), ...problems].join('\n    '))
      if (problems.length === 0) continue

      failures.push(...problems.map((problem) => `${event.name}: ${problem}`))
      await site.close({ keepsLogs: true })
      site = null
    }

    await site?.close({ keepsLogs: process.env['KEEP'] === '1' })
    return failures
  }

  print(): void {
    console.log([line(titles), line(titles.map(() => '---')), ...this.#lines.toSorted()].join('\n'))
  }
}
