// Implements a value with compare-and-set as the last message of a JetStream subject. The message's sequence number is
// its version: a writer sends the number that it expects to be the last, and JetStream rejects the write if there is a
// different one.
import { headers } from '@nats-io/transport-node'
import type { StreamConfig } from '@nats-io/jetstream'
import type { PromhiveError } from '../../src/core/base/errors.ts'
import type { TableValue, VersionedValue } from '../ports.ts'
import type { NatsLink } from './link.ts'
import { unavailableError } from './rejections.ts'
import { errorCodeOf, streamNotFound, type Streams } from './streams.ts'

// JetStream's error codes
const noMessageFound = 10037
const wrongLastSequence = new Set([10071, 10164])

/**
 * The stream's size limit if the account requires one: enough for hundreds of table versions, or the positions of all
 * shards.
 */
const bytesWhereRequired = 16 * 1024 * 1024

export type LastMessageOptions = Readonly<{
  /** A description of the value, for messages. */
  what: string
  stream: string
  subject: string
  config: Partial<StreamConfig> & { subjects: string[] }
  /** Whether the stream holds other subjects too, so that the version must be compared per subject. */
  isShared: boolean
}>

export function lastMessage(
  link: NatsLink,
  streams: Streams,
  { what, stream, subject, config, isShared }: LastMessageOptions,
): VersionedValue {
  const expectedVersionHeader = isShared ? 'Nats-Expected-Last-Subject-Sequence' : 'Nats-Expected-Last-Sequence'
  return {
    async read(): Promise<TableValue | null> {
      try {
        const message = await link.request((manager) => manager.streams.getMessage(stream, { last_by_subj: subject }))
        return message === null ? null : { value: message.data, version: message.seq }
      } catch (thrown) {
        if ([noMessageFound, streamNotFound].includes(errorCodeOf(thrown))) return null
        throw unavailableError(`read ${what}`, thrown)
      }
    },
    // Returns the new version, or null if another writer was faster. `expectedVersion` is 0 if there is no value yet
    async write(value, expectedVersion) {
      // The caller may reuse its array while this function waits
      const copy = value.slice()
      const unknownOutcomeError = (thrown: unknown): PromhiveError =>
        unavailableError(`tell whether ${what} was written`, thrown)
      if (!link.connected) throw unknownOutcomeError('there is no connection to NATS')
      await streams.ensure(stream, config, { bytesWhereRequired })

      const condition = headers()
      condition.set(expectedVersionHeader, String(expectedVersion))
      const response = await link.store(subject, copy, condition).catch((thrown: unknown) => {
        throw unknownOutcomeError(thrown)
      })
      if (response === null) {
        // The stream may be gone, so the next write checks that it exists
        streams.forget(stream)
        throw unknownOutcomeError('no NATS server leads its stream at the moment')
      }

      const { seq, error } = response
      const wasOtherWriterFaster = error?.err_code !== undefined && wrongLastSequence.has(error.err_code)
      if (wasOtherWriterFaster) return null
      if (seq === undefined || error !== undefined)
        throw unknownOutcomeError(error?.description ?? 'the response of NATS cannot be read')
      return seq
    },
  }
}
