import { existsSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { timeZone } from '../../../../src/core/base/time-zone.ts'
import { decodeZoneFile } from '../../../../src/core/ports/node/zone-file.ts'

const zones = [
  'Asia/Tokyo',
  'Asia/Kolkata',
  'Europe/Berlin',
  'America/New_York',
  'Australia/Lord_Howe',
  'America/Santiago',
]

it.skipIf(!existsSync('/usr/share/zoneinfo/Asia/Tokyo')).each(zones)(
  "%s has the offsets of the runtime's database",
  (name) => {
    const ours = decodeZoneFile(readFileSync(`/usr/share/zoneinfo/${name}`))
    const theirs = timeZone(name)!
    const stepMs = 1_800_000
    // Files list transitions until 2037 at most, so their rule applies to the second year
    for (const year of [2021, 2041])
      for (let ms = Date.UTC(year, 0), step = 0; ms < Date.UTC(year + 1, 0); ms += stepMs, step++) {
        if (step % 1000 !== 0 && ours(ms).seconds === ours(ms - stepMs).seconds) continue
        expect([ours(ms - 1).seconds, ours(ms).seconds]).toEqual([theirs(ms - 1).seconds, theirs(ms).seconds])
      }
  },
)

it.each(['', 'Asia/Tokyo\n', 'TZif2'])('refuses %j', (text) => {
  expect(() => decodeZoneFile(Buffer.from(text))).toThrow(RangeError)
})
