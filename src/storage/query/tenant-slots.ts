// Limits how many queries of each tenant run at a time. A query waits here before it takes memory or one of the node's
// slots, so the backlog of one tenant delays no other. A query for several tenants counts for each.
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Clock } from '../../core/ports/clock.ts'

export type TenantQuota = Readonly<{ tenant: string; queriesMax: number }>

type Waiter = Readonly<{ quotas: readonly TenantQuota[]; enter: () => void }>

export class TenantSlots {
  readonly #clock: Clock
  readonly #running = new Map<string, number>()
  readonly #waiting = new Set<Waiter>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Resolves with the function that frees the slots. Rejects with QUERY_TIMEOUT or QUERY_CANCELED. */
  enter(quotas: readonly TenantQuota[], timeoutMs: number, signal: Cancellation): Promise<() => void> {
    const full = this.#firstFull(quotas)
    if (full === undefined) return Promise.resolve(this.#take(quotas))
    return new Promise((resolve, reject) => {
      const end = (failure: PromhiveError | null): void => {
        timer.cancel()
        signal.removeEventListener('abort', canceled)
        this.#waiting.delete(waiter)
        if (failure === null) resolve(this.#take(quotas))
        else reject(failure)
      }
      const canceled = (): void => end(new PromhiveError('QUERY_CANCELED', 'query was canceled in query queue'))
      const why = `the tenant ${JSON.stringify(full.tenant)} is at its limit of ${full.queriesMax} concurrent queries`
      const timer = this.#clock.after(timeoutMs, () =>
        end(new PromhiveError('QUERY_TIMEOUT', `query timed out in query queue: ${why}`)),
      )
      const waiter: Waiter = { quotas, enter: () => end(null) }
      this.#waiting.add(waiter)
      if (signal.aborted) canceled()
      else signal.addEventListener('abort', canceled, { once: true })
    })
  }

  #firstFull(quotas: readonly TenantQuota[]): TenantQuota | undefined {
    return quotas.find(({ tenant, queriesMax }) => (this.#running.get(tenant) ?? 0) >= queriesMax)
  }

  #take(quotas: readonly TenantQuota[]): () => void {
    this.#count(quotas, 1)
    return () => {
      this.#count(quotas, -1)
      for (const waiter of this.#waiting) if (this.#firstFull(waiter.quotas) === undefined) waiter.enter()
    }
  }

  #count(quotas: readonly TenantQuota[], change: number): void {
    for (const { tenant } of quotas) {
      const running = (this.#running.get(tenant) ?? 0) + change
      if (running === 0) this.#running.delete(tenant)
      else this.#running.set(tenant, running)
    }
  }
}
