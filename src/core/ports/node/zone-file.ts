// Reads a time zone in the format of /etc/localtime (RFC 8536): a list of transitions, and a rule for the time after
// the last one.
import type { ClockOffset, TimeZone } from '../../base/time-zone.ts'

const headerBytes = 44
const dayMs = 86_400_000

/** Throws if the file is not of version 2 or later, which has been written since 2006, or if it is cut off. */
export function decodeZoneFile(file: Uint8Array): TimeZone {
  const bytes = Buffer.from(file)
  if (!/^TZif[2-9]/.test(bytes.toString('latin1', 0, 5))) throw new RangeError('not a time zone file')
  // The data is there twice: with times of 4 bytes, and of 8
  const { count, times, indexes, types, names, end } = layoutAt(bytes, layoutAt(bytes, 0, 4).end, 8)
  // The rule is the last line. Without it, the file would seem valid, but have no summer time. A zone without
  // transitions needs none, and Go accepts its file
  const isComplete = bytes.includes('\n', end + 1) || (count === 0 && bytes.length === end)
  if (!isComplete) throw new RangeError('the file is cut off')
  // A type has 6 bytes: the offset from UTC, a flag for summer time, and the position of its name
  const offsetOf = (type: number): ClockOffset => {
    const name = names + bytes.readUInt8(types + 6 * type + 5)
    return {
      seconds: bytes.readInt32BE(types + 6 * type),
      name: bytes.toString('latin1', name, bytes.indexOf(0, name)),
    }
  }
  const transitions = [{ atMs: -Infinity, offset: offsetOf(0) }]
  for (let i = 0; i < count; i++)
    transitions.push({
      atMs: Number(bytes.readBigInt64BE(times + 8 * i)) * 1000,
      offset: offsetOf(bytes.readUInt8(indexes + i)),
    })
  const rule = parseRule(bytes.toString('latin1', end).trim())
  return (ms) =>
    rule !== null && ms >= transitions.at(-1)!.atMs
      ? rule(ms)
      : (transitions.findLast(({ atMs }) => atMs <= ms) ?? transitions[0]!).offset
}

/**
 * The positions of the parts of the data block at `start`: the `times` of `count` transitions, the `indexes` of their
 * types, the `types`, and their short `names`.
 */
function layoutAt(bytes: Buffer, start: number, timeBytes: number) {
  const [utcFlags = 0, standardFlags = 0, leaps = 0, count = 0, typeCount = 0, nameBytes = 0] = Array.from(
    { length: 6 },
    (_, i) => bytes.readUInt32BE(start + 20 + 4 * i),
  )
  const times = start + headerBytes
  const indexes = times + count * timeBytes
  const types = indexes + count
  const names = types + typeCount * 6
  return {
    count,
    times,
    indexes,
    types,
    names,
    end: names + nameBytes + leaps * (timeBytes + 4) + standardFlags + utcFlags,
  }
}

/**
 * Parses a rule such as `CET-1CEST,M3.5.0,M10.5.0/3`, whose offsets count westwards. Null if it has no daylight saving
 * time.
 */
function parseRule(text: string): TimeZone | null {
  const match = /^(<.*?>|[a-z]+)([-+\d:]+)(<.*?>|[a-z]+)([-+\d:]*),([^,]+),([^,]+)$/i.exec(text)
  if (match === null) return null
  // Unlike `-x`, `0 - x` never gives −0
  const standard = { name: match[1]!.replace(/[<>]/g, ''), seconds: 0 - secondsOf(match[2]!) }
  const summer = {
    name: match[3]!.replace(/[<>]/g, ''),
    seconds: match[4] ? 0 - secondsOf(match[4]) : standard.seconds + 3600,
  }
  return (ms) => {
    const year = new Date(ms).getUTCFullYear()
    const startMs = changeMs(match[5]!, year, standard)
    const endMs = changeMs(match[6]!, year, summer)
    return (startMs < endMs ? ms >= startMs && ms < endMs : ms >= startMs || ms < endMs) ? summer : standard
  }
}

/** @param text `date/time`, or only the date for 02:00. */
function changeMs(text: string, year: number, before: ClockOffset): number {
  const [date = '', time = '2'] = text.split('/')
  return midnightMs(date, year) + (secondsOf(time) - before.seconds) * 1000
}

/**
 * @param date `Mmonth.week.weekday`, where week 5 is the last one; `Jday`, which counts from 1 and omits 29 February;
 *   or a day that counts from 0.
 */
function midnightMs(date: string, year: number): number {
  if (date.startsWith('M')) {
    const [month = 1, week = 1, weekday = 0] = date.slice(1).split('.').map(Number)
    // The first day of that week. Day -6 of the next month begins the last seven days of this one
    const weekMs = week === 5 ? Date.UTC(year, month, -6) : Date.UTC(year, month - 1, 7 * week - 6)
    return weekMs + ((weekday - new Date(weekMs).getUTCDay() + 7) % 7) * dayMs
  }
  if (!date.startsWith('J')) return Date.UTC(year, 0, 1 + Number(date))
  const day = Number(date.slice(1))
  const daysBeforeMarch = 59
  return day <= daysBeforeMarch ? Date.UTC(year, 0, day) : Date.UTC(year, 2, day - daysBeforeMarch)
}

function secondsOf(text: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = text.split(':').map(Number)
  return (text.startsWith('-') ? -1 : 1) * (Math.abs(hours) * 3600 + minutes * 60 + seconds)
}
