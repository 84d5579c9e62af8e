// What a running trial prints: `promhive try`, which compares Promhive with a production Prometheus. Progress goes to
// standard error, so that standard output has only the reports.
import { isDifference, verdicts, type TrialReport } from '../../../protocols/http/trial.ts'
import { samplesPerSecond } from '../../analysis/trial/source/pace.ts'
import { oneLine } from '../tool/terminal-text.ts'
import { toolIo } from '../tool/tool-io.ts'
import { itemLines, reportText } from './report-text.ts'

/** The most items of each list in the first report, and in the last report on a terminal. */
const firstReportItemsMax = 5
const lastReportItemsMax = 20

export const printNotice = (line: string): void => console.error(oneLine(line))

export class Terminal {
  readonly #io = toolIo()
  readonly #url: string
  /** The keys of the messages that `#printOnce` has printed. */
  readonly #printedKeys = new Set<string>()

  /** @param url the address of the trial's server. */
  constructor(url: string) {
    this.#url = url
  }

  introduce({ prometheus, samplesMax, scrapes, switchedOff }: TrialReport, directory: string): void {
    const readLimitText =
      samplesMax === null
        ? `Over time, it compares at most ${samplesPerSecond.toLocaleString('en')} samples a second`
        : `It reads at most ${samplesMax.toLocaleString('en')} samples`

    printNotice(
      `This is a trial beside Prometheus ${prometheus.version}. It notifies nobody, and writes only to ${directory}.`,
    )
    printNotice(`${readLimitText}, and scrapes ${scrapes ? 'your targets' : 'nothing'}.`)
    if (switchedOff.length > 0) printNotice(`Switched off: ${switchedOff.map(({ name }) => name).join(', ')}`)
    const isInContainer = process.env['PROMHIVE_CONTAINER'] === '1'
    if (isInContainer && this.#url.includes('//127.0.0.1:'))
      printNotice('To reach it in a container, publish the port of --web.listen-address=:9099.')
    this.#printReportLink()
  }

  /** Prints the progress, and each problem and difference once. */
  announce({ progress, problems, comparisons, prometheus }: TrialReport): void {
    if (progress !== '') this.#printOnce(progress, [`${progress} …`])
    for (const problem of problems) this.#printOnce(problem, [problem])

    for (const difference of comparisons.filter(isDifference)) {
      // A known change between Prometheus versions may affect the stored series of all targets, so print it once for
      // each remedy
      const isVersionChangeInSeries = difference.subject === 'stored' && difference.verdict === 'version'
      const key = isVersionChangeInSeries ? difference.remedy : difference.name
      this.#printOnce(`${difference.subject} ${difference.verdict} ${key}`, [
        `${verdicts[difference.verdict]}:`,
        ...itemLines(difference, this.#url, prometheus.url),
      ])
    }
  }

  printFirstReport(report: TrialReport): void {
    this.#print(`${reportText(report, this.#url, firstReportItemsMax)}\n`)
    this.#printReportLink()
  }

  /** The report has no links to the trial's server, which stops now. A file or pipe gets the complete lists. */
  printLastReport(report: TrialReport): void {
    const noTrialUrl = null
    const itemsMax = process.stdout.isTTY ? lastReportItemsMax : Infinity
    this.#print(reportText(report, noTrialUrl, itemsMax))
  }

  #printReportLink(): void {
    printNotice(`Open ${this.#url}/trial for the report. Ctrl+C ends the trial.`)
  }

  #printOnce(key: string, lines: readonly string[]): void {
    if (!this.#printedKeys.has(key)) lines.forEach(printNotice)
    this.#printedKeys.add(key)
  }

  #print(text: string): void {
    this.#io.print(text)
    this.#io.flush()
  }
}
