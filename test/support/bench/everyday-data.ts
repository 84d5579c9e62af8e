// The data directories of servers that are four days old: machines with the series of a real node exporter, and API
// servers that have restarted once. Values are made up, and equal for all instances of a job. So chunks are encoded
// once and written as blocks, where remote write would take many minutes. Only the last two hours are sent to the head.
import { seededRng } from '../../../src/core/base/rng.ts'
import { hashOfLabels } from '../../../src/core/model/label-bytes.ts'
import { compareLabels, labelsFromObject, labelsToObject } from '../../../src/core/model/labels.ts'
import { SampleColumns } from '../../../src/core/model/samples.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { newCompaction } from '../../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { BlockWriter } from '../../../src/storage/tsdb/block/writer.ts'
import { encodeChunks } from '../../../src/storage/tsdb/chunks/encode.ts'
import { joinChunks } from '../../../src/storage/tsdb/chunks/join.ts'
import { compressed, encodeV1 } from '../remote-write.ts'
import { mergeVictoria } from './compared-servers.ts'
import { samplesIn } from './node-exporter.ts'

const hourMs = 3_600_000
const samplesPerHour = 120
/** What compaction has left after 96 hours. */
const blockHours = [54, 18, 18, 2, 2]
const hours = 96
const headHours = 2
const shards = 8

/** The newest end at which the blocks are aligned as compaction would align them. */
export const newestEndMs = () =>
  (Math.floor((Date.now() / hourMs - hours) / blockHours[0]) * blockHours[0] + hours) * hourMs

export const isCounter = (name) => /_(total|count|bucket)$|^node_(netstat|vmstat)/.test(name)

function* machineSeries(exporterText, rng) {
  for (const { labels, value } of samplesIn(exporterText)) {
    const changes = value > 1 && (isCounter(labels.__name__) || rng.chance(0.5))
    yield { labels, value, step: changes ? Math.min(1e6, 2 + value / 1_000) : 0 }
  }
}

function* apiServerSeries(rng) {
  const duration = 'apiserver_request_sli_duration_seconds'
  for (let resource = 0; resource < 30; resource++) {
    for (const verb of ['GET', 'LIST', 'PUT']) {
      const common = { resource: `r${resource}`, verb, scope: ['resource', 'namespace', 'cluster'][resource % 3] }
      const step = rng.chance(0.4) ? 0 : rng.below(40)
      const series = (labels, share) => ({
        labels: { ...common, ...labels },
        value: 5,
        step: step * share,
        restartAt: 9_000,
      })
      yield series({ __name__: 'apiserver_request_total', code: '200' }, 1)
      yield series({ __name__: 'apiserver_request_total', code: '500' }, 0.03)
      yield series({ __name__: `${duration}_count` }, 1)
      for (const le of ['1.0', '5.0', '30.0']) yield series({ __name__: `${duration}_bucket`, le }, 0.98)
    }
  }
}

/** Each job has its instances, and the series that each of them has. */
export function everydayJobs({ exporterText, endMs, scale }) {
  const rng = seededRng(1)
  const withSamples = ({ labels, value, step, restartAt }) => {
    const samples = new SampleColumns(hours * samplesPerHour)
    const lowest = isCounter(labels.__name__) ? 0 : -0.5
    for (let i = 0; i < hours * samplesPerHour; i++) {
      value = i === restartAt ? 0 : Math.abs(value + Math.trunc(step * (lowest + rng.below(1e6) / 1e6)))
      samples.push(endMs - hours * hourMs + (i * hourMs) / samplesPerHour + 7_123, value)
    }
    return { labels, samples }
  }
  const instances = (prefix, count) => Array.from({ length: count * scale }, (_, i) => `${prefix}${i}`)
  return [
    { job: 'node', instances: instances('m', 8), series: Array.from(machineSeries(exporterText, rng), withSamples) },
    { job: 'apiserver', instances: instances('api', 3), series: Array.from(apiServerSeries(rng), withSamples) },
  ]
}

const allSeries = (jobs) =>
  jobs.flatMap(({ job, instances, series }) =>
    instances.flatMap((instance) =>
      series.map(({ labels, samples }) => ({ labels: labelsFromObject({ ...labels, job, instance }), samples })),
    ),
  )

/** Promhive joins the chunks of two hours when it cuts a block, and again when it compacts. */
export function joined(chunks) {
  return joinChunks(chunks.flatMap((_, i) => (i % 2 === 0 ? joinChunks(chunks.slice(i, i + 2), 'pack all') : [])))
}

/** @param isPromhive writes a block for each shard, with joined chunks. */
export function writeBlocks(directory, jobs, endMs, isPromhive) {
  const disk = nodeDisk()
  disk.makeDirectory(directory)
  const sorted = allSeries(jobs).sort((a, b) => compareLabels(a.labels, b.labels))
  const byShard = Map.groupBy(sorted, ({ labels }) => (isPromhive ? hashOfLabels(labels) & (shards - 1) : 0))
  let from = 0
  for (const length of blockHours) {
    const to = from + length
    const [minTime, maxTime] = [from, to].map((hour) => endMs - (hours - hour) * hourMs)
    const chunksOf = new Map()
    for (const { samples } of jobs.flatMap(({ series }) => series)) {
      const chunks = encodeChunks(samples, from * samplesPerHour, to * samplesPerHour)
      chunksOf.set(samples, isPromhive ? joined(chunks) : chunks)
    }
    for (const [shard, series] of byShard) {
      const writer = new BlockWriter(disk, directory, ulidFrom(maxTime, `everyday ${shard}`))
      for (const { labels, samples } of series) writer.add(labels, chunksOf.get(samples))
      writer.finish({
        minTime,
        maxTime,
        compaction: newCompaction(writer.ulid),
        shard: isPromhive ? { shard, generation: 1 } : null,
      })
    }
    from = to
  }
}

export async function writeHead(server, jobs) {
  const all = allSeries(jobs)
  const samplesPerRequest = 60
  const seriesPerRequest = 500
  for (let from = (hours - headHours) * samplesPerHour; from < hours * samplesPerHour; from += samplesPerRequest) {
    const encoded = ({ labels, samples: { times, values } }) => ({
      labels: Object.entries(labelsToObject(labels)),
      samples: Array.from({ length: samplesPerRequest }, (_, i) => [values[from + i], times[from + i]]),
    })
    for (let at = 0; at < all.length; at += seriesPerRequest)
      await server.write(compressed(encodeV1(all.slice(at, at + seriesPerRequest).map(encoded))))
  }
}

/**
 * Lets another VictoriaMetrics encode each job's series, and imports them for each instance. 5,000 series take about a
 * minute.
 */
export async function writeToVictoria(server, encoder, jobs) {
  const send = async (to, route, body) => {
    const response = await to.send(route, body)
    if (response.status >= 300) throw new Error(`${route}: ${response.status} ${response.body}`)
    return response.body
  }
  for (const { job, series } of jobs) {
    for (const { labels, samples } of series) {
      const line = { metric: { ...labels, job }, values: [...samples.values], timestamps: [...samples.times] }
      await send(encoder, '/api/v1/import', JSON.stringify(line))
    }
  }
  await mergeVictoria(encoder)
  for (const { job, instances } of jobs) {
    const native = await send(encoder, `/api/v1/export/native?${new URLSearchParams({ 'match[]': `{job="${job}"}` })}`)
    for (const instance of instances)
      await send(server, `/api/v1/import/native?extra_label=instance=${instance}`, native)
  }
  await mergeVictoria(server)
}
