// Lends memory that the head and the queries leave unused to the caches of a storage worker. Under a small limit, the
// caches' own share cannot hold the index pages of one dashboard, while most of the head's share is free.
//
// The loan falls as soon as the memory is needed, but rises only about once a minute. Otherwise a cache would be filled
// and emptied again for each large query.
import type { MemoryPool } from './pool.ts'

export interface ResizableCache {
  /** The memory of its entries. */
  readonly bytes: number
  /** Sets its limit, and drops the entries that exceed it. */
  resize(bytesMax: number): void
}

/** `ownBytes` is the cache's part of the budget, and `wantedBytes` its size on a server without a memory limit. */
export type Borrower = Readonly<{ cache: ResizableCache; ownBytes: number; wantedBytes: number }>

/** A loan is a multiple of this, so that not every new series resizes the caches. */
const stepBytes = 1 << 20

export class CacheLoan {
  readonly #pool: MemoryPool
  readonly #worker: Readonly<{ index: number; count: number }>
  readonly #borrowers: readonly Borrower[]
  /** What all caches together would like to borrow. */
  readonly #wantedLoanBytes: number
  #loanBytes = 0

  constructor(pool: MemoryPool, worker: Readonly<{ index: number; count: number }>, borrowers: readonly Borrower[]) {
    this.#pool = pool
    this.#worker = worker
    this.#borrowers = borrowers.filter(({ ownBytes, wantedBytes }) => wantedBytes > ownBytes)
    this.#wantedLoanBytes = this.#borrowers.reduce((sum, { ownBytes, wantedBytes }) => sum + wantedBytes - ownBytes, 0)
    this.renew()
  }

  /** Borrows as much as is spare now. To be called about once a minute. */
  renew(): void {
    this.#resize(Math.max(this.#loanBytes, this.#allowedBytes()))
  }

  /**
   * Gives back what is no longer spare, and returns the size of the dropped entries. To be called whenever the head or
   * a query may have grown.
   */
  repay(): number {
    if (this.#loanBytes === 0) return 0
    const beforeBytes = this.#publishUsage()
    const allowedBytes = this.#allowedBytes()
    if (allowedBytes >= this.#loanBytes) return 0
    this.#resize(allowedBytes)
    return beforeBytes - this.#publishUsage()
  }

  #allowedBytes(): number {
    const spareBytes = this.#pool.spareBytes / this.#worker.count
    return Math.min(this.#wantedLoanBytes, Math.floor(spareBytes / stepBytes) * stepBytes)
  }

  /** Returns the part of the loan that the caches have filled, and records it in the pool. */
  #publishUsage(): number {
    const excessBytes = this.#borrowers.reduce(
      (sum, { cache, ownBytes }) => sum + Math.max(0, cache.bytes - ownBytes),
      0,
    )
    // The excess can be larger than the loan, because a cache's minimum size may exceed a tiny `ownBytes`
    const bytes = Math.min(excessBytes, this.#loanBytes)
    this.#pool.setBorrowedBytes(this.#worker.index, bytes)
    return bytes
  }

  #resize(loanBytes: number): void {
    this.#loanBytes = loanBytes
    // Each cache gets the same fraction of what it would like to borrow
    const grantedFraction = loanBytes / this.#wantedLoanBytes
    for (const { cache, ownBytes, wantedBytes } of this.#borrowers)
      cache.resize(ownBytes + (wantedBytes - ownBytes) * grantedFraction)
  }
}
