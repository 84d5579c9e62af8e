// Matches replies from another thread to the calls that wait for them.
import { messageOf, PromhiveError, queryFailureDetail } from '../../../core/base/errors.ts'
import type { Reply } from './protocol.ts'

export class PendingCalls {
  readonly #calls = new Map<number, PromiseWithResolvers<unknown>>()
  #nextId = 0

  open(): Readonly<{ id: number; response: Promise<unknown> }> {
    const id = this.#nextId++
    const call = Promise.withResolvers<unknown>()
    this.#calls.set(id, call)
    return { id, response: call.promise }
  }

  settle(reply: Reply): void {
    const call = this.#calls.get(reply.id)
    this.#calls.delete(reply.id)
    if (reply.kind === 'answer') call?.resolve(reply.body)
    else call?.reject(new PromhiveError(reply.code, reply.message, { ...reply.detail }))
  }

  rejectAll(thrown: PromhiveError): void {
    for (const { reject } of this.#calls.values()) reject(thrown)
    this.#calls.clear()
  }
}

export function failureReply(id: number, thrown: unknown): Reply {
  return {
    kind: 'failure',
    id,
    code: thrown instanceof PromhiveError ? thrown.code : 'INTERNAL',
    message: messageOf(thrown),
    detail: queryFailureDetail(thrown),
  }
}
