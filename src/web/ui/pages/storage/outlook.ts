// Says in words how long the disk will last.
import type { StorageData } from '../../../../../protocols/http/storage-responses.ts'
import { bytesText } from '../../parts/bytes-text.ts'
import { timeText } from '../../text.ts'

export type Outlook = Readonly<{ kind: 'good' | 'info' | 'warning' | 'bad'; title: string; detail: string }>

const hourMs = 3_600_000
export const dayMs = 24 * hourMs
const yearMs = 365 * dayMs
const urgentMs = 7 * dayMs

export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`

/** With the year, because blocks can be years old. */
export const minuteText = (ms: number): string => timeText(ms).slice(0, 16)

/** A duration in one unit, because most are estimates. */
export function spanText(ms: number): string {
  if (ms >= 10 * yearMs) return counted(Math.round(ms / yearMs), 'year')
  if (ms >= 2 * yearMs || ms === yearMs) return counted(Number((ms / yearMs).toFixed(1)), 'year')
  if (ms >= 2 * dayMs || ms === dayMs) return counted(Math.round(ms / dayMs), 'day')
  if (ms >= 2 * hourMs || ms === hourMs) return counted(Math.round(ms / hourMs), 'hour')
  return counted(Math.max(1, Math.round(ms / 60_000)), 'minute')
}

const roughSpanText = (ms: number): string => (ms > 100 * yearMs ? 'more than 100 years' : `about ${spanText(ms)}`)

export function outlookOf(data: Pick<StorageData, 'disk' | 'forecast' | 'retention' | 'hasBucket'>): Outlook {
  const { disk, forecast, retention, hasBucket } = data
  if (disk !== null && disk.freeBytes <= disk.reserveBytes)
    return {
      kind: 'bad',
      title: 'The disk is almost full.',
      detail: `Only ${bytesText(disk.freeBytes)} are free. Free some space, or new samples will be lost.`,
    }
  if (forecast === null)
    return { kind: 'info', title: 'No forecast yet.', detail: 'It needs a day of blocks from the last week.' }

  const { limit, neededBytes, roomBytes, fitsMs, fullInMs } = forecast
  if (roomBytes === null || fitsMs === null)
    return { kind: 'info', title: 'The free space is unknown.', detail: 'The file system does not report its size.' }

  const time = spanText(retention.timeMs)
  const need = neededBytes === null ? '' : `The retention of ${time} needs about ${bytesText(neededBytes)}. `
  if (fullInMs !== null)
    return {
      kind: fullInMs < urgentMs ? 'bad' : 'warning',
      title: `The disk will be full in ${roughSpanText(fullInMs)}.`,
      detail: `${need}There is room for ${bytesText(roomBytes)}, or ${roughSpanText(fitsMs)}. Lower the retention, or enlarge the disk.`,
    }

  const bucket = hasBucket ? ' Older samples are read from the bucket.' : ''
  if (limit === 'time')
    return {
      kind: 'good',
      title: `The retention of ${time} fits.`,
      detail: `At the present growth, there is room for ${roughSpanText(fitsMs)}.${bucket}`,
    }

  const losesSamples = retention.timeMs > 0 && !hasBucket
  return {
    kind: losesSamples ? 'warning' : 'good',
    title: `The size limit of ${bytesText(retention.sizeBytes)} keeps ${roughSpanText(fitsMs)}.`,
    detail: losesSamples ? `${need}Raise the limit to keep all of it.` : `The disk has room for it.${bucket}`,
  }
}
