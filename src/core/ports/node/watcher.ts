import { watch } from 'node:fs'
import { messageOf } from '../../base/errors.ts'
import { isShortage } from '../../base/file-errors.ts'
import type { Watcher } from '../watcher.ts'

/** Watches directories with the kernel's notifications. The second argument of `failed` says if the error may pass. */
export function nodeWatcher(): Watcher {
  return {
    watch(directory, changed, failed) {
      try {
        const watching = watch(directory, { persistent: false }, () => changed())
        watching.on('error', (error) => {
          watching.close()
          failed(error.message, isShortage(error))
        })
        return { close: () => watching.close() }
      } catch (thrown) {
        failed(messageOf(thrown), isShortage(thrown))
        return { close: () => {} }
      }
    },
  }
}
