// Reminds the operator to run `promhive migrate --finish`, on all web pages and in the log.
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import type { Notifications } from '../../web/api/prometheus/notifications.ts'
import type { Logger } from '../../core/base/logger.ts'
import { isFinishDue, migrationSourceFile } from '../../storage/data-directory/migration-source.ts'
import type { Disk } from '../../core/ports/disk.ts'

const reminder =
  "The disk is filling up, and Prometheus' data from before the migration is still on it. " +
  'To remove that data, run: sudo promhive migrate --finish'

type Dependencies = Readonly<{ disk: Disk; notices: Pick<Notifications, 'add' | 'remove'>; logger: Logger }>

/** Returns a check to run periodically. */
export function migrationReminder(dataDirectory: string, { disk, notices, logger }: Dependencies): () => void {
  let isShown = false
  return () => {
    // True while Prometheus' old data remains and the disk is filling up
    const shouldShow = isFinishDue(disk, dataDirectory)
    if (shouldShow === isShown) return

    isShown = shouldShow
    if (!shouldShow) return notices.remove(reminder)

    const details: string[] = []
    notices.add(reminder, details, manualTopics.finishMigration)
    logger.warn({ file: migrationSourceFile(dataDirectory) }, reminder)
  }
}
