// Limits how many queries of each tenant run at a time. A query waits here before it takes memory or one of the node's
// slots, so the backlog of one tenant delays no other. A query for several tenants counts for each.
import type { Cancellation } from '../../core/base/cancel.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import type { Clock } from '../../core/ports/clock.ts'

export type TenantQuota = Readonly<{ tenant: string; queriesMax: number }>

type Waiter = Readonly<{ quotas: readonly TenantQuota[]; enter: () => void }>

export class TenantSlots {
  readonly #clock: Clock
  readonly #runningByTenant = new Map<string, number>()
  readonly #waiting = new Set<Waiter>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Resolves with the function that frees the slots. Rejects with QUERY_TIMEOUT or QUERY_CANCELED. */
  enter(quotas: readonly TenantQuota[], timeoutMs: number, signal: Cancellation): Promise<() => void> {
    const exhausted = this.#firstExhaustedQuota(quotas)
    if (exhausted === undefined) return Promise.resolve(this.#takeSlots(quotas))

    return new Promise((resolve, reject) => {
      const settle = (failure: PromhiveError | null): void => {
        timer.cancel()
        signal.removeEventListener('abort', onCancel)
        this.#waiting.delete(waiter)
        if (failure === null) resolve(this.#takeSlots(quotas))
        else reject(failure)
      }
      const onCancel = (): void => settle(new PromhiveError('QUERY_CANCELED', 'query was canceled in query queue'))
      const { tenant, queriesMax } = exhausted
      const reason = `the tenant ${JSON.stringify(tenant)} is at its limit of ${queriesMax} concurrent queries`
      const timer = this.#clock.after(timeoutMs, () =>
        settle(new PromhiveError('QUERY_TIMEOUT', `query timed out in query queue: ${reason}`)),
      )

      const waiter: Waiter = { quotas, enter: () => settle(null) }
      this.#waiting.add(waiter)
      if (signal.aborted) onCancel()
      else signal.addEventListener('abort', onCancel, { once: true })
    })
  }

  #firstExhaustedQuota(quotas: readonly TenantQuota[]): TenantQuota | undefined {
    return quotas.find(({ tenant, queriesMax }) => (this.#runningByTenant.get(tenant) ?? 0) >= queriesMax)
  }

  #takeSlots(quotas: readonly TenantQuota[]): () => void {
    this.#adjustRunning(quotas, 1)
    return () => {
      this.#adjustRunning(quotas, -1)
      for (const waiter of this.#waiting) if (this.#firstExhaustedQuota(waiter.quotas) === undefined) waiter.enter()
    }
  }

  #adjustRunning(quotas: readonly TenantQuota[], change: number): void {
    for (const { tenant } of quotas) {
      const running = (this.#runningByTenant.get(tenant) ?? 0) + change
      if (running === 0) this.#runningByTenant.delete(tenant)
      else this.#runningByTenant.set(tenant, running)
    }
  }
}
