// Passes a request of remote write to the receiver once there is memory to decode it. Requests of clients and those
// that other nodes of a hive have forwarded share the same memory.
import { snappyLength } from '../../../../../protocols/remote/snappy.ts'
import { limits } from '../../../../core/base/limits.ts'
import type { ForwardingReceiver, WriteRequest } from '../../../../ingest/receiver/forwarder.ts'
import { wholeBytesMax, type WriteOutcome, type WriteReceiver } from '../../../../ingest/receiver/remote-write.ts'
import { MemoryRefusal, type RequestMemory } from '../../edge/request-memory.ts'
import type { ApiOptions } from '../options.ts'

/**
 * The memory to reserve for each byte of a decompressed message, including its decoded samples. New series are not
 * included: they count against the head's limit.
 */
export const memoryPerByte = 5

/** 0 if the length is invalid, which the receiver reports. */
export function decompressedLength(body: Uint8Array): number {
  try {
    return snappyLength(body, limits.remoteWriteDecompressedBytesMax).length
  } catch {
    return 0
  }
}

/**
 * Rejects with MemoryRefusal.
 * @param releaseBody is called as soon as the body is no longer needed.
 */
export async function receiveReserved(
  receiver: WriteReceiver,
  { message, body, scope }: WriteRequest,
  memory: RequestMemory,
  releaseBody: () => void = () => {},
): Promise<WriteOutcome> {
  const messageBytes = decompressedLength(body)
  await memory.acquire(messageBytes * memoryPerByte)

  const outcome = receiver.receive(message, body, scope)
  releaseBody()
  // A message of up to `wholeBytesMax` is decoded by now, and a separate limit covers its samples while they wait for
  // the log. A longer message may stay in memory until its samples are stored, so it keeps its reservation.
  if (messageBytes <= wholeBytesMax) memory.release()
  return outcome
}

export function forwardingReceiver(
  receiver: WriteReceiver,
  { remoteWriteMessages, replicaLabels, typeAndUnitLabels, startTimestampZeros, startTimestamps }: ApiOptions,
  newRequestMemory: () => RequestMemory,
): ForwardingReceiver {
  return {
    settings: JSON.stringify([
      remoteWriteMessages,
      replicaLabels,
      typeAndUnitLabels,
      startTimestampZeros,
      startTimestamps,
    ]),
    cachedSeries: () => receiver.cachedSeries,
    commonLabels: ({ message, body }) => receiver.commonLabels(message, body),
    async receive(write) {
      const memory = newRequestMemory()
      try {
        return await receiveReserved(receiver, write, memory)
      } catch (thrown) {
        if (!(thrown instanceof MemoryRefusal)) throw thrown
        // Even if the request can never fit here, it may fit on the node that the client has reached
        return { status: 503, message: thrown.message, retryAfterSeconds: 1, written: null }
      } finally {
        memory.release()
      }
    },
  }
}
