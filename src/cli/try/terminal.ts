// What a running trial prints: `promhive try`, which compares Promhive with a production Prometheus. Progress goes to
// standard error, so that standard output has only the reports.
import { isDifference, verdicts, type TrialReport } from '../../../protocols/http/trial.ts'
import { samplesPerSecond } from '../../analysis/trial/source/pace.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { toolIo } from '../tool/tool-io.ts'
import { itemLines, reportText } from './report-text.ts'

export const printNotice = (line: string): void => console.error(oneLine(line))

export class Terminal {
  readonly #io = toolIo()
  readonly #url: string
  /** The keys of the messages that `#sayOnce` has printed. */
  readonly #announced = new Set<string>()

  /** @param url the address of the trial's server. */
  constructor(url: string) {
    this.#url = url
  }

  introduce({ prometheus, samplesMax, scrapes, switchedOff }: TrialReport, directory: string): void {
    const reading =
      samplesMax === null
        ? `Over time, it compares at most ${samplesPerSecond.toLocaleString('en')} samples a second`
        : `It reads at most ${samplesMax.toLocaleString('en')} samples`

    printNotice(
      `This is a trial beside Prometheus ${prometheus.version}. It notifies nobody, and writes only to ${directory}.`,
    )
    printNotice(`${reading}, and scrapes ${scrapes ? 'your targets' : 'nothing'}.`)
    if (switchedOff.length > 0) printNotice(`Switched off: ${switchedOff.map(({ name }) => name).join(', ')}`)
    if (process.env['PROMHIVE_CONTAINER'] === '1' && this.#url.includes('//127.0.0.1:'))
      printNotice('To reach it in a container, publish the port of --web.listen-address=:9099.')
    this.#invite()
  }

  /** Prints the progress, and each problem and difference once. */
  announce({ progress, problems, comparisons, prometheus }: TrialReport): void {
    if (progress !== '') this.#sayOnce(progress, [`${progress} …`])
    for (const problem of problems) this.#sayOnce(problem, [problem])

    for (const one of comparisons.filter(isDifference)) {
      // A known change between Prometheus versions may affect the stored series of all targets, so print it once for
      // each remedy
      const key = one.subject === 'stored' && one.verdict === 'version' ? one.remedy : one.name
      this.#sayOnce(`${one.subject} ${one.verdict} ${key}`, [
        `${verdicts[one.verdict]}:`,
        ...itemLines(one, this.#url, prometheus.url),
      ])
    }
  }

  /** Shows at most five items of each list, with links to the trial's server. */
  printFirstReport(report: TrialReport): void {
    this.#print(`${reportText(report, this.#url, 5)}\n`)
    this.#invite()
  }

  /** Has no links to the trial's server (null), because that ends now. A file or pipe gets the complete lists. */
  printLastReport(report: TrialReport): void {
    this.#print(reportText(report, null, process.stdout.isTTY ? 20 : Infinity))
  }

  #invite(): void {
    printNotice(`Open ${this.#url}/trial for the report. Ctrl+C ends the trial.`)
  }

  #sayOnce(key: string, lines: readonly string[]): void {
    if (!this.#announced.has(key)) lines.forEach(printNotice)
    this.#announced.add(key)
  }

  #print(text: string): void {
    this.#io.print(text)
    this.#io.flush()
  }
}
