// Staleness markers for series that vanished while their rule was moving, or its server was down.
import { expect, it } from 'vitest'
import { staleNaN } from '../../../../src/core/model/staleness.ts'
import { endLeftSeries, writtenMatchers } from '../../../../src/alerting/rules/left-series.ts'
import { hashOf } from '../../../../src/alerting/rules/records.ts'
import { RecordingAppender } from '../../../support/rules.ts'

const sampleMs = 1_000_000
const rule = { options: { kind: 'record', name: 'm' }, labels: [], alerting: null }
const series = ['__name__', 'm']

/** Ends a series whose last sample is at `lastMs`. */
async function end({
  lastMs = sampleMs - 60_000,
  value = 1,
  isListed = true,
  lacks,
  appender = new RecordingAppender(),
}) {
  const select = async ([{ value: metric }], startMs, endMs) => {
    const isFound = metric === 'm' && startMs <= lastMs && lastMs <= endMs
    return { labels: isFound ? [series] : [], times: Float64Array.of(lastMs), values: Float64Array.of(value), lacks }
  }
  const later = await endLeftSeries(rule, new Set([isListed ? hashOf(series) : 0]), {
    sampleMs,
    intervalMs: 10_000,
    select,
    appender,
  })
  return [appender.take().map((line) => Number.parseInt(line)), later.has(hashOf(series))]
}

it.each([
  ['gets its marker in the slot after its last sample', {}, [sampleMs - 50_000], false],
  ['gets no marker later than the present slot', { lastMs: sampleMs - 1 }, [sampleMs], false],
  ['is tried again if it has a sample in the present slot', { lastMs: sampleMs }, [], true],
  ['is tried again if it has a later sample', { lastMs: sampleMs + 60_000 }, [], true],
  ['is tried again if samples cannot be read', { lacks: ['a shard is down'] }, [], true],
  ['gets no second marker', { value: staleNaN }, [], false],
  ['of another rule gets no marker', { isListed: false }, [], false],
])('a series %s', async (_, scene, markers, isTriedAgain) => {
  expect(await end(scene)).toEqual([markers, isTriedAgain])
})

it('rejects if the markers cannot be written, and releases their handles', async () => {
  const appender = Object.assign(new RecordingAppender(), { failure: new Error('full') })
  await expect(end({ appender })).rejects.toThrow('full')
  expect([appender.opened, appender.open_.size]).toEqual([1, 0])
})

it.each([
  ['alert', ['__name__=m', 'alertname=Down', 'team=a']],
  ['record', ['__name__=m', 'alertname=other', 'team=a', 'who={{ $labels.job }}']],
])('selects the series of a rule of kind %s by the labels that all of them have', (kind, want) => {
  const labels = ['__unit__', 'seconds', 'alertname', 'other', 'team', 'a', 'who', '{{ $labels.job }}']
  expect(
    writtenMatchers({ options: { kind, name: 'Down' }, labels }, 'm').map(({ name, value }) => `${name}=${value}`),
  ).toEqual(want)
})
