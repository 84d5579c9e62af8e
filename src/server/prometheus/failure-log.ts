// Writes the files of `scrape_failure_log_file`: one line of JSON for each failed scrape, in Prometheus' format.
import { alertTimeText } from '../../alerting/notifier/payload.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { OpenLineFile } from '../../core/ports/line-file.ts'
import type { FailureLog } from '../../ingest/scrape/dependencies.ts'

/** Returns a function that opens such a file. If lines cannot be written, `logger` gets a warning with their number. */
export function failureLogs(open: OpenLineFile, logger: Logger): (path: string) => FailureLog & { close(): void } {
  return (path) => {
    const file = open(path, (lines, why) => logger.warn({ lines, err: why }, 'lines of a scrape failure log are lost'))
    return {
      // The time is in RFC 3339, without trailing zeros in the fraction, as Go writes it
      write: ({ timeMs, level, ...rest }) =>
        file.write(
          JSON.stringify({
            time: alertTimeText(Number(timeMs)).replace(/\.?0+Z$/, 'Z'),
            level,
            source: 'target-scrape.ts',
            ...rest,
          }),
        ),
      close: () => void file.close(),
    }
  }
}
