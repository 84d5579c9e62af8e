// Reserves the memory to decode a request of OTLP, whether it comes from a client or from another node of a hive.
import { otlpTypes, type OtlpOutcome } from '../../../../../protocols/otlp/response.ts'
import { parsingCosts } from '../../../../core/base/memory/text-cost.ts'
import type { Scope } from '../../../../core/model/scope.ts'
import type { DeltaReceiver } from '../../../../ingest/receiver/forwarder.ts'
import { MemoryRefusal, type RequestMemory } from '../../edge/request-memory.ts'
import { memoryPerByte } from './reserved-write.ts'

export interface OtlpBackend {
  /**
   * `body` is decompressed, and does not change until the promise resolves. `scope` restricts what a tenant's request
   * may write; null for no restriction.
   */
  receive(contentType: string, body: Uint8Array, scope: Scope | null): Promise<OtlpOutcome>
  forgetTotals(): void
}

/** Rejects with MemoryRefusal. */
export async function reserveForOtlp(memory: RequestMemory, contentType: string, body: Uint8Array): Promise<void> {
  if (contentType === otlpTypes.json) await memory.acquireParsed(body, parsingCosts.otlpJson)
  else await memory.acquire(body.length * memoryPerByte)
}

export function deltaReceiver(otlp: OtlpBackend, newRequestMemory: () => RequestMemory): DeltaReceiver {
  return {
    forgetTotals: () => otlp.forgetTotals(),
    async receive({ contentType, body, scope }) {
      const memory = newRequestMemory()
      try {
        await reserveForOtlp(memory, contentType, body)
        return await otlp.receive(contentType, body, scope)
      } catch (thrown) {
        if (!(thrown instanceof MemoryRefusal)) throw thrown
        return { status: 503, message: thrown.message, rejected: 0, retryAfterSeconds: 1 }
      } finally {
        memory.release()
      }
    },
  }
}
