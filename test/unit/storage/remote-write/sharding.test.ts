// `shard_by_labels`: which series share a request, and that no sample is lost or repeated when sending resumes.
import { expect, it } from 'vitest'
import { loadConfig } from '../../../../src/config/prometheus-config.ts'
import { labelBytes } from '../../../../src/core/model/label-bytes.ts'
import { decodeSent, encodeSent } from '../../../../src/replication/sending/sent-positions.ts'
import { memoryFiles } from '../../../support/config-files.ts'
import { sending, url } from '../../../support/storage/sending.ts'

const queue = { min_shards: 4, max_shards: 4, max_samples_per_send: 20, batch_send_deadline: '1s' }
const entryOf = (names: readonly string[], more = {}) => ({
  url,
  queue_config: { ...queue, shard_by_labels: names },
  ...more,
})

/** A sender with one series for each of these jobs. '' is a series without a job. */
function senderOf(jobs: readonly string[]) {
  const world = sending()
  for (const [i, job] of jobs.entries()) {
    const jobLabel = job === '' ? [] : ['job', job]
    world.builder.announce(i + 1, labelBytes(['__name__', 'x', 'i', String(i), ...jobLabel]))
  }
  return {
    world,
    /** Logs a sample of every series. Returns the accepted requests, as their samples. */
    async scrape(value: number): Promise<string[][]> {
      world.accepted.length = 0
      for (const i of jobs.keys()) world.builder.add(i + 1, world.clock.nowMs(), value)
      await world.append(value)
      return world.accepted
    },
  }
}

const repeated = (count: number, job: string): string[] => Array.from({ length: count }, () => job)
const smallJobs = ['a', 'b', 'c', 'd', 'e', 'f'].flatMap((job) => repeated(3, job))
const requestsWith = (requests: readonly string[][], text: string): number =>
  requests.filter((samples) => samples.some((sample) => sample.includes(text))).length

it('sends the series of a group in one request, by their labels after relabeling', async () => {
  const { world, scrape } = senderOf([...smallJobs, ...repeated(8, '')])
  const write_relabel_configs = [{ source_labels: ['job'], target_label: 'team' }]
  await world.apply(entryOf(['team', 'absent'], { write_relabel_configs }))
  const requests = await scrape(1)
  expect([...new Set(smallJobs)].map((job) => requestsWith(requests, `team="${job}"`))).toEqual([1, 1, 1, 1, 1, 1])
  expect(requestsWith(requests, 'team=')).toBeGreaterThan(1)
  const withoutJob = requests.filter((samples) => samples.some((sample) => /i="\d+"\}/.test(sample)))
  expect(withoutJob.length).toBeGreaterThan(1)
  await world.stop()
})

it('spreads a large group over all shards', async () => {
  const { world, scrape } = senderOf([...repeated(3, 'small'), ...repeated(40, 'large')])
  await world.apply(entryOf(['job']))
  await scrape(1)
  await scrape(2)
  const requests = await scrape(3)
  expect([requestsWith(requests, '"small"'), requestsWith(requests, '"large"')]).toEqual([1, 4])
  await world.stop()
})

it.each([
  { before: ['job'], after: ['job'], mayRepeat: false },
  { before: [], after: ['job'], mayRepeat: false },
  { before: ['job'], after: ['i'], mayRepeat: true },
  { before: ['job'], after: [], mayRepeat: true },
])('resumes while one shard is behind, from $before to $after', async ({ before, after, mayRepeat }) => {
  const jobs = [...smallJobs, ...repeated(40, 'large')]
  const { world, scrape } = senderOf(jobs)
  await world.apply(entryOf(before))
  for (const value of [1, 2, 3]) await scrape(value)
  world.unavailableFor = 'i\x12\x010'
  await scrape(4)
  expect(world.values('"x"').filter((value) => value === 4).length).toSatisfy((sent) => sent > 0 && sent < jobs.length)

  await world.stop()
  world.unavailableFor = null
  world.restart()
  await world.apply(entryOf(after))
  await scrape(5)
  await scrape(6)
  const samples = world.received.samples.filter((sample) => sample.includes('"x"'))
  expect(new Set(samples).size).toBe(6 * jobs.length)
  expect(samples.length > 6 * jobs.length).toBe(mayRepeat)
  await world.stop()
})

it('a hive stores the sharding with the positions', () => {
  const rows = [Float64Array.of(1, 0), Float64Array.of(2, 0)]
  const sharding = { settings: 7, spread: [2 ** 32 - 1] }
  const sent = { owner: 1, endpoints: new Map([[url, { done: rows, sending: rows, sharding }]]) }
  expect(decodeSent(encodeSent(sent)).endpoints.get(url)?.sharding).toEqual(sharding)
})

it.each([
  [['a', 'a'], 'utf8', 'duplicate label name "a" in remote write queue shard_by_labels'],
  [[''], 'utf8', 'remote write queue shard_by_labels must not contain empty label names'],
  [['a.b'], 'legacy', 'invalid label name "a.b" in remote write queue shard_by_labels'],
])('refuses %j with %s names', (names, scheme, message) => {
  const file = { global: { metric_name_validation_scheme: scheme }, remote_write: [entryOf(names)] }
  const { problems } = loadConfig('/p.yml', {
    ...memoryFiles({ '/p.yml': JSON.stringify(file) }),
    env: () => undefined,
  })
  expect(problems).toMatchObject([{ message }])
})
