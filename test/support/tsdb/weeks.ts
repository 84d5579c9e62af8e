// Weeks of blocks with the series of a small cluster, sampled every 30 s: counters, histogram buckets, gauges, and 40 %
// constant series. A tenth of the pods are replaced from one block to the next.
import { seededRng } from '../../../src/core/base/rng.ts'
import { compareLabels, labelsFromObject } from '../../../src/core/model/labels.ts'
import { SampleColumns } from '../../../src/core/model/samples.ts'
import { nodeDisk } from '../../../src/core/ports/node/disk.ts'
import { newCompaction } from '../../../src/storage/tsdb/block/meta.ts'
import { ulidFrom } from '../../../src/storage/tsdb/block/ulid.ts'
import { BlockWriter } from '../../../src/storage/tsdb/block/writer.ts'
import { encodeChunks } from '../../../src/storage/tsdb/chunks/encode.ts'

const stepMs = 30_000
/** The largest range of blocks that Prometheus makes with a retention of 60 days, so that no server compacts them. */
export const blockMs = 54 * 3_600_000
const bounds = ['0.005', '0.01', '0.025', '0.05', '0.1', '0.25', '0.5', '1', '2.5', '+Inf']

/** Each gives the next value from the last one. */
const constant = () => 1
const seconds = (value, rng) => Math.round(value * 100 + rng.below(1500)) / 100
const requests = (most) => (value, rng) => value + rng.below(most)
const load = (value, rng) => Math.round(Math.abs(value * 90 + rng.below(80) - 20)) / 100
const bytes = (value, rng) => Math.abs((value || 2 ** 28) + 4096 * (rng.below(201) - 100))

export const seriesOfNode = 500

export function* seriesOf(node, block) {
  const series = (name, next, labels = {}) => ({
    labels: labelsFromObject({ __name__: name, job: 'bench', instance: `node-${node}:9100`, ...labels }),
    next,
  })
  yield series('node_load1', load)
  for (let cpu = 0; cpu < 8; cpu++)
    for (const mode of ['idle', 'iowait', 'softirq', 'system', 'user'])
      yield series('node_cpu_seconds_total', seconds, { cpu: `${cpu}`, mode })
  for (let i = 0; i < 59; i++) yield series(`node_memory_${i}_bytes`, bytes)
  for (let i = 0; i < 20; i++) {
    const pod = { namespace: `team-${i % 4}`, pod: `service-${i}-${node}-${Math.floor((block + i) / 10)}` }
    yield series('container_cpu_usage_seconds_total', seconds, pod)
    yield series('container_memory_working_set_bytes', bytes, pod)
    yield series('kube_pod_info', constant, { ...pod, node: `node-${node}` })
    for (let k = 0; k < 9; k++) yield series(`kube_pod_status_${k}`, constant, pod)
    if (i < 16)
      for (const [k, le] of bounds.entries())
        yield series('http_request_duration_seconds_bucket', requests(2 + k * k), { ...pod, le })
  }
}

/** `endMs` is a multiple of `blockMs`. `pack` may rewrite the chunks of a series, which are cut as by Prometheus. */
export function writeWeeks(directory, { nodes, blocks, endMs, pack = (chunks) => chunks }) {
  const disk = nodeDisk()
  disk.makeDirectory(directory)
  const rng = seededRng(1)
  const lastValues = new Map()
  const samples = new SampleColumns()
  for (let block = 0; block < blocks; block++) {
    const minTime = endMs - (blocks - block) * blockMs
    const writer = new BlockWriter(disk, directory, ulidFrom(minTime, 'weeks'))
    const all = Array.from({ length: nodes }, (_, node) => [...seriesOf(node, block)]).flat()
    for (const { labels, next } of all.sort((a, b) => compareLabels(a.labels, b.labels))) {
      let value = lastValues.get(labels.join()) ?? 0
      samples.clear()
      for (let time = minTime + 1000; time < minTime + blockMs; time += stepMs)
        samples.push(time, (value = next(value, rng)))
      lastValues.set(labels.join(), value)
      writer.add(labels, pack(encodeChunks(samples)))
    }
    writer.finish({ minTime, maxTime: minTime + blockMs, compaction: newCompaction(writer.ulid), shard: null })
  }
}
