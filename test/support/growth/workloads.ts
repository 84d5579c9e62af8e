// The series of a made-up fleet, as remote-write requests. A workload has 20 pods with 100 counters each, and is one
// request. A sender, which stands for the Prometheus of one cluster, has 50 workloads. In each round, every series gets
// one sample. A rollout replaces the pods of a workload, and so all its series.
import { ProtoWriter } from '../../../protocols/remote/protobuf.ts'
import { staleNaN } from '../../../src/core/model/staleness.ts'
import { compressed, withStaleMarkers } from '../remote-write.ts'

const podsPerWorkload = 20
const seriesPerPod = 100
export const seriesPerWorkload = podsPerWorkload * seriesPerPod
export const workloadsPerSender = 50
/** So 0.5 % of the series are replaced in each round. */
const roundsPerRollout = 200

const padded = (number: number, width: number): string => String(number).padStart(width, '0')

export const senderOf = (workload: number): number => Math.floor(workload / workloadsPerSender)
export const clusterOf = (workload: number): string => `c${padded(senderOf(workload), 3)}`
export const jobOf = (workload: number): string => `app-${padded(workload, 5)}`

/** Counts the rollouts. The factor gives neighbouring workloads distant rounds, so that a small fleet has churn too. */
export const generationOf = (workload: number, round: number): number =>
  Math.floor((round + ((workload * 37) % roundsPerRollout)) / roundsPerRollout)

function hash(number: number): number {
  const first = Math.imul(number ^ (number >>> 15), 0x2c1b3c6d)
  const second = Math.imul(first ^ (first >>> 12), 0x297a2d39)
  return (second ^ (second >>> 15)) >>> 0
}

/** A counter with a rate of its own and some noise. Whole numbers keep sums exact in any order. */
const valueOf = (series: number, round: number): number =>
  (1 + (hash(series) % 600)) * (round + 1) + (hash(series * 31 + round) % 2)

function encodeLabels(labels: Readonly<Record<string, string>>): Uint8Array {
  const writer = new ProtoWriter(256)
  for (const [name, value] of Object.entries(labels))
    writer.message(1, () => {
      writer.string(1, name)
      writer.string(2, value)
    })
  return writer.written()
}

const metricNames = [
  'http_requests_total',
  'http_requests_total',
  'http_request_bytes_total',
  'http_response_bytes_total',
  'grpc_server_handled_total',
  'db_queries_total',
  'cache_hits_total',
  'cache_misses_total',
  'queue_messages_total',
  'worker_busy_seconds_total',
]

/** For each series of a pod, its labels that sort before and after those of the pod. */
const seriesLabels = Array.from({ length: seriesPerPod }, (_, i) => ({
  before: encodeLabels({ __name__: metricNames[Math.floor((i * metricNames.length) / seriesPerPod)] }),
  after: encodeLabels({ route: `/api/v1/items/${i >> 1}`, status: i % 2 === 0 ? '200' : '500' }),
}))

function podLabels(workload: number, generation: number, pod: number): Uint8Array {
  const id = hash(hash(workload * podsPerWorkload + pod) + generation)
  const replicaSet = hash(hash(workload) + generation).toString(16)
  return encodeLabels({
    cluster: clusterOf(workload),
    container: `server-${workload % 7}`,
    instance: `10.${100 + (id % 100)}.${100 + ((id >> 8) & 127)}.${100 + ((id >> 16) & 127)}:8080`,
    job: jobOf(workload),
    namespace: `team-${padded(workload % workloadsPerSender, 2)}`,
    node: `ip-10-0-${padded(senderOf(workload), 3)}-${padded(id % 40, 2)}.internal`,
    pod: `${jobOf(workload)}-${replicaSet}-${padded(pod, 2)}${(id % 36 ** 3).toString(36)}`,
  })
}

const message = new ProtoWriter(1 << 20)

/**
 * Copies labels that are already encoded, because encoding them for each series, as `encodeV1` does, would take a good
 * part of the CPU time that the measured servers need. The result is valid until the next call.
 */
function encode(workload: number, generation: number, timeMs: number, value: (series: number) => number): Uint8Array {
  message.length = 0
  for (let pod = 0; pod < podsPerWorkload; pod++) {
    const labelsOfPod = podLabels(workload, generation, pod)
    for (const [i, { before, after }] of seriesLabels.entries())
      message.message(1, () => {
        message.raw(before)
        message.raw(labelsOfPod)
        message.raw(after)
        message.message(2, () => {
          message.double(1, value(workload * seriesPerWorkload + pod * seriesPerPod + i))
          message.int64(2, timeMs)
        })
      })
  }
  return message.written()
}

/** The request with the samples of a round, and the sum of their values. */
export function samplesRequest(workload: number, round: number, timeMs: number): { body: Uint8Array; sum: number } {
  let sum = 0
  const request = encode(workload, generationOf(workload, round), timeMs, (series) => {
    const value = valueOf(series, round)
    sum += value
    return value
  })
  return { body: compressed(request), sum }
}

/** The request with staleness markers for the pods of a generation. */
export const markersRequest = (workload: number, generation: number, timeMs: number): Uint8Array =>
  compressed(withStaleMarkers(encode(workload, generation, timeMs, () => staleNaN)))
