import { watch } from 'node:fs'
import { messageOf } from '../../base/errors.ts'
import { isShortage } from '../../base/file-errors.ts'
import type { Watcher } from '../watcher.ts'

/** Watches directories with the kernel's notifications. The second argument of `failed` says if the error may pass. */
export function nodeWatcher(): Watcher {
  return {
    watch(directory, changed, failed) {
      try {
        const watcher = watch(directory, { persistent: false }, () => changed())
        watcher.on('error', (error) => {
          watcher.close()
          failed(error.message, isShortage(error))
        })
        return { close: () => watcher.close() }
      } catch (thrown) {
        failed(messageOf(thrown), isShortage(thrown))
        return { close: () => {} }
      }
    },
  }
}
