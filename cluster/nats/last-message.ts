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
const noMessage = 10037
const wrongLastSequence = new Set([10071, 10164])

/**
 * The stream's size limit if the account requires one: enough for hundreds of table versions, or the positions of all
 * shards.
 */
const bytesWhereRequired = 16 << 20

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
  const header = isShared ? 'Nats-Expected-Last-Subject-Sequence' : 'Nats-Expected-Last-Sequence'
  return {
    async read(): Promise<TableValue | null> {
      try {
        const message = await link.request((manager) => manager.streams.getMessage(stream, { last_by_subj: subject }))
        return message === null ? null : { value: message.data, version: message.seq }
      } catch (thrown) {
        if ([noMessage, streamNotFound].includes(errorCodeOf(thrown))) return null
        throw unavailableError(`read ${what}`, thrown)
      }
    },
    // Returns the new version, or null if another writer was faster. `expected` is 0 if there is no value yet
    async write(value, expected) {
      const copy = value.slice()
      const unknownOutcome = (thrown: unknown): PromhiveError =>
        unavailableError(`tell whether ${what} was written`, thrown)
      if (!link.connected) throw unknownOutcome('there is no connection to NATS')
      await streams.ensure(stream, config, { bytesWhereRequired })

      const condition = headers()
      condition.set(header, String(expected))
      const response = await link.store(subject, copy, condition).catch((thrown: unknown) => {
        throw unknownOutcome(thrown)
      })
      if (response === null) {
        // The stream may be gone, so the next write checks that it exists
        streams.forget(stream)
        throw unknownOutcome('no NATS server leads its stream at the moment')
      }

      const { seq, error } = response
      if (error !== undefined && wrongLastSequence.has(error.err_code ?? 0)) return null
      if (seq === undefined || error !== undefined)
        throw unknownOutcome(error?.description ?? 'the response of NATS cannot be read')
      return seq
    },
  }
}
