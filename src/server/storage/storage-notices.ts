// Shows the problems of the storage as notices in the web application.
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import type { Notifications } from '../../web/api/prometheus/notifications.ts'

const texts = {
  directoryGone:
    'The data directory is gone: it was deleted or unmounted. New samples will not survive a restart. ' +
    'Provide the directory again, and restart the server.',
  retentionShortened:
    'The size limit of the retention has removed samples before their retention time ended. ' +
    'Raise the size, or shorten the time.',
  backlogDropped:
    'Samples that remote write could not send were given up in the last 24 hours, because their backlog reached a limit. ' +
    'Check the endpoint.',
} as const

const noDetails: readonly string[] = []

export type StorageProblems = Readonly<Record<keyof typeof texts, boolean>>

export function showStorageProblems(problems: StorageProblems, notices: Notifications): void {
  for (const problem of Object.keys(texts) as (keyof typeof texts)[]) {
    const text = texts[problem]
    if (!problems[problem]) {
      notices.remove(text)
      continue
    }

    const isShown = notices.list().some((notice) => notice.text === text)
    if (!isShown) notices.add(text, noDetails, manualTopics[problem])
  }
}
