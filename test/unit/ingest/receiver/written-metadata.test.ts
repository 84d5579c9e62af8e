// The bounds of the metadata that senders write.
import { expect, it } from 'vitest'
import { RecentMetrics, WrittenMetadata } from '../../../../protocols/remote/written-metadata.ts'
import { limits } from '../../../../src/core/base/limits.ts'
import { equals } from '../../../../src/core/model/matcher.ts'
import { Scope } from '../../../../src/core/model/scope.ts'

const entry = (metric: string, help = 'Help.') => ({ metric, type: 'gauge', help, unit: '' })

it('a flood displaces only the oldest entries of its own tenant', () => {
  const metadata = new WrittenMetadata(10_000)
  const [quiet, loud] = ['quiet', 'loud'].map((name) => new Scope([equals('tenant', name)]))
  for (let i = 0; i < 100; i++) metadata.add(quiet, entry('kept', `Version ${i}.`))
  for (let i = 0; i < 1_000; i++) metadata.add(loud, entry(`m${i}`))
  expect(metadata.list('kept')).toEqual([{ target: ['tenant', 'quiet'], entries: [entry('kept', 'Version 99.')] }])
  expect(['m950', 'm970', 'm999'].map((name) => metadata.list(name).length)).toEqual([0, 1, 1])
})

it('an entry that is too long is ignored', () => {
  const metadata = new WrittenMetadata()
  for (const name of ['a', 'ab']) metadata.add(null, entry(name, 'x'.repeat(limits.writtenMetadataCharsMax - 1)))
  expect(metadata.list('')[0].entries.map(({ metric }) => metric)).toEqual(['a'])
})

it('a name is read once a minute for each tenant', () => {
  const recent = new RecentMetrics()
  const isNew = (nowMs: number, partition: number) => (
    recent.begin(nowMs),
    recent.add(partition, new DataView(new ArrayBuffer(8)), 0, 5)
  )
  expect([isNew(0, 0), isNew(59_999, 0), isNew(59_999, 1), isNew(60_000, 0)]).toEqual([true, false, true, true])
})
