// Moves silences and the notification log between two stopped Alertmanagers.
// The files are merged, as peers merge them, because both sides may have run since they were last equal.
import { splitDelimited } from '../../../protocols/alertmanager/delimited.ts'
import { decodeNotification, notificationKey } from '../../../protocols/alertmanager/notification.ts'
import { decodeSilence } from '../../../protocols/alertmanager/silence.ts'
import { makeDurableDirectory, replaceFile } from '../../core/ports/disk.ts'
import type { Context } from './context.ts'
import type { OldService } from './plan.ts'

export const stateFiles = ['silences', 'nflog'] as const

/** Entries with the same `key` are versions of one silence or notification. `timeNs` is the time of this version. */
type Version = Readonly<{ key: string; timeNs: bigint }>
/** Where an Alertmanager has its files, and the user that owns them. */
type Side = Pick<OldService, 'account' | 'dataDirectory'>

/** By file name. `nflog` is the notification log. */
const versionReaders = {
  silences(message: Uint8Array): Version {
    const { silence, updatedAtNs } = decodeSilence(message)
    return { key: silence.id, timeNs: updatedAtNs }
  },
  nflog(message: Uint8Array): Version {
    const { groupKey, receiver, sentAtNs } = decodeNotification(message)
    return { key: notificationKey(groupKey, receiver), timeNs: sentAtNs }
  },
}

/**
 * Keeps the newest version of each entry. Leaves out the damaged end of a file, with which Alertmanager would not
 * start.
 */
export function mergeEntries(
  name: keyof typeof versionReaders,
  files: readonly Uint8Array[],
): { bytes: Uint8Array; isDamaged: boolean } {
  const newestByKey = new Map<string, Readonly<{ timeNs: bigint; entry: Uint8Array }>>()
  let isDamaged = false
  for (const file of files) {
    // An entry is a message with its length prefix
    const readableBytes = splitDelimited(file, ({ message, whole: entry }) => {
      const { key, timeNs } = versionReaders[name](message)
      const newest = newestByKey.get(key)
      if (newest === undefined || timeNs >= newest.timeNs) newestByKey.set(key, { timeNs, entry })
    })
    isDamaged ||= readableBytes < file.length
  }
  return { bytes: Buffer.concat(Array.from(newestByKey.values(), ({ entry }) => entry)), isDamaged }
}

/** Merges the files of `from` into those of `to`. Each side is accessed as its own user. */
export function transferAlertmanagerState(context: Context, from: Side, to: Side): void {
  const { disk, print } = context
  for (const name of stateFiles) {
    const read = ({ account, dataDirectory }: Side): Uint8Array => {
      const path = `${dataDirectory}/${name}`
      return context.asUser(account, () => (disk.exists(path) ? disk.read(path) : new Uint8Array()))
    }
    const { bytes, isDamaged } = mergeEntries(name, [read(to), read(from)])
    if (isDamaged) print(`WARNING: the end of the file ${name} is damaged, and is left out`)

    context.asUser(to.account, () => {
      makeDurableDirectory(disk, to.dataDirectory)
      replaceFile(disk, `${to.dataDirectory}/${name}`, bytes)
    })
  }
}
