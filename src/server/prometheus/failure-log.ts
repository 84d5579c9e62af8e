// scrape_failure_log_file: lines of JSON, as Prometheus' logger writes them.
import { alertTimeText } from '../../alerting/notifier/payload.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { OpenLineFile } from '../../core/ports/line-file.ts'
import type { FailureLog } from '../../ingest/scrape/dependencies.ts'

/** Opens such files. Lines that cannot be written are counted in the program's own log. */
export function failureLogs(open: OpenLineFile, logger: Logger): (path: string) => FailureLog & { close(): void } {
  return (path) => {
    const file = open(path, (lines, why) => logger.warn({ lines, err: why }, 'lines of a scrape failure log are lost'))
    return {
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
