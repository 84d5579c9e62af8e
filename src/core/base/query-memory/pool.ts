// Counts the memory of all running queries in shared memory, so that any thread can reserve more without sending a
// message.
//
//   cells (Int32, sizes in KiB)   ┌ granted to all │ any query waits │ room in the process │ worker … │ slot … ┐
//   cells of one worker           ┌ its head │ borrowed by its caches ┐
//   slot of one query             ┌ granted │ used │ wanted │ priority ┐
//
// A query comes from a rule, or from a client of the HTTP API. Its grant is the memory that the pool has set aside for
// it. The room is the memory that is available to queries according to a measurement of the process, which may be less
// than the budget allows.
//
// A query uses memory within its grant, and enlarges the grant while the pool has room. Otherwise it records what it
// wanted and fails. The main thread then releases all its memory, and runs it again once that much is free
// (src/storage/shards/main/memory-queue.ts). A query never waits while it holds memory, so queries cannot deadlock.
import type { MemoryBudget } from '../memory/memory-budget.ts'

/** The order in which waiting queries get memory. */
export const priorities = { rule: 0, client: 1 } as const
export type Priority = (typeof priorities)[keyof typeof priorities]

/** What a thread needs to open the pool. */
export type PoolSetup = Readonly<{ buffer: SharedArrayBuffer; queryBytes: number; headBytes: number; workers: number }>

/** Slots are numbered from 1. Work with slot 0 is not limited. */
export const slotsMax = 2048

// Indexes of the cells in the diagram above
const totalCell = 0
const waitingCell = 1
const roomCell = 2
const firstWorkerCell = 3
// Offsets within the cells of a worker, and their number
const headOffset = 0
const borrowedOffset = 1
const workerCells = 2
// Offsets within the cells of a slot, and their number
const grantedOffset = 0
const usedOffset = 1
const wantedOffset = 2
const priorityOffset = 3
const slotCells = 4
/** Stands for "no limit". It is small enough that the sum of two such sizes fits into a cell. */
const kibMax = 2 ** 30 - 1
/** The value of the room's cell before the first measurement. */
const notMeasured = 0

/**
 * The share of the pool that one query of a client may have. `largeQueriesShare` is higher, so that a query of this
 * size need not wait until no other one runs.
 */
const singleQueryShare = 0.8
/** The shares of the pool up to which clients' large and small queries get memory. The rest is kept for rules. */
const largeQueriesShare = 0.85
const smallQueriesShare = 0.9
/** A query of up to this share of the pool is small, and does not queue behind large ones. */
const smallQuerySize = 1 / 32

export function newPoolSetup(
  { queryBytes, headBytes }: Pick<MemoryBudget, 'queryBytes' | 'headBytes'>,
  workers: number,
): PoolSetup {
  const cellCount = firstWorkerCell + workers * workerCells + (slotsMax + 1) * slotCells
  return {
    buffer: new SharedArrayBuffer(cellCount * Int32Array.BYTES_PER_ELEMENT),
    queryBytes,
    headBytes,
    workers,
  }
}

export class MemoryPool {
  readonly setup: PoolSetup
  readonly #cells: Int32Array

  constructor(setup: PoolSetup) {
    this.setup = setup
    this.#cells = new Int32Array(setup.buffer)
  }

  /**
   * The queries' share of the budget, and half of what the heads leave unused. Only half, because heads can grow within
   * seconds.
   */
  get limitBytes(): number {
    return Math.min(this.#budgetedBytes(), kibMax * 1024)
  }

  #budgetedBytes(): number {
    const { queryBytes, headBytes } = this.setup
    return queryBytes + Math.max(0, headBytes - this.#sumOfWorkers(headOffset)) / 2
  }

  /**
   * What caches may borrow (cache-loan.ts): the memory beyond their own share that queries could get, and have not
   * reserved. Infinity without a limit.
   */
  get spareBytes(): number {
    const { queryBytes } = this.setup
    if (queryBytes === Infinity) return Infinity
    const roomBytes = this.#bytesAt(roomCell)
    const availableBytes =
      roomBytes === notMeasured ? this.#budgetedBytes() : Math.min(this.#budgetedBytes(), roomBytes)
    return Math.max(0, availableBytes - Math.max(queryBytes, this.reservedBytes))
  }

  /** The borrowed memory that caches have filled. */
  get borrowedBytes(): number {
    return this.#sumOfWorkers(borrowedOffset)
  }

  /**
   * The size of the pool for clients: less than `limitBytes` if the process lacks room, but at least half of the
   * queries' share.
   */
  get clientBytes(): number {
    const roomBytes = this.#bytesAt(roomCell)
    if (roomBytes === notMeasured) return this.limitBytes
    return Math.min(this.limitBytes, Math.max(roomBytes, this.setup.queryBytes / 2))
  }

  /** Whether the process, as measured, has no room for the queries' whole share. */
  get isShort(): boolean {
    const roomBytes = this.#bytesAt(roomCell)
    return roomBytes > 0 && roomBytes < Math.min(this.setup.queryBytes, kibMax * 1024)
  }

  /**
   * Records the measured memory that the process has for queries, including what they have reserved. Memory that caches
   * have borrowed is added, because they give it back. At least 1 KiB is stored, since 0 is `notMeasured`.
   */
  setRoom(bytes: number): void {
    Atomics.store(this.#cells, roomCell, Math.max(1, kibOf(bytes + this.borrowedBytes)))
  }

  /** The most that one query can get. */
  limitOf(priority: Priority): number {
    const bytes = priority === priorities.rule ? this.limitBytes : this.clientBytes * singleQueryShare
    // Rounded down to whole KiB, the unit of the cells
    return Math.floor(bytes / 1024) * 1024
  }

  get reservedBytes(): number {
    return this.#bytesAt(totalCell)
  }

  isSmall(bytes: number): boolean {
    return bytes <= this.limitBytes * smallQuerySize
  }

  isOfRule(slot: number): boolean {
    return slot > 0 && Atomics.load(this.#cells, this.#firstCell(slot) + priorityOffset) === priorities.rule
  }

  setHeadBytes(worker: number, bytes: number): void {
    Atomics.store(this.#cells, firstWorkerCell + worker * workerCells + headOffset, kibOf(bytes))
  }

  setBorrowedBytes(worker: number, bytes: number): void {
    Atomics.store(this.#cells, firstWorkerCell + worker * workerCells + borrowedOffset, kibOf(bytes))
  }

  /** While queries wait, a client's small query may not grow large, or it would take the memory that they wait for. */
  setWaiting(isAnyWaiting: boolean): void {
    Atomics.store(this.#cells, waitingCell, Number(isAnyWaiting))
  }

  /** Starts to use a free slot. Returns false if the pool cannot grant that much now. */
  open(slot: number, priority: Priority, bytes: number): boolean {
    const firstCell = this.#firstCell(slot)
    this.#cells.fill(0, firstCell, firstCell + slotCells)
    Atomics.store(this.#cells, firstCell + priorityOffset, priority)
    return bytes === 0 || this.#grant(slot, kibOf(bytes), kibOf(bytes))
  }

  /** Returns the slot's grant to the pool. No thread may use the slot any more. */
  close(slot: number): void {
    const grantedKib = Atomics.exchange(this.#cells, this.#firstCell(slot) + grantedOffset, 0)
    Atomics.sub(this.#cells, totalCell, grantedKib)
  }

  /** Counts more memory as used. If the pool lacks it, records the total that the query wanted and returns false. */
  charge(slot: number, bytes: number): boolean {
    const cells = this.#cells
    const firstCell = this.#firstCell(slot)
    const kib = kibOf(bytes)
    const grantedKib = Atomics.load(cells, firstCell + grantedOffset)
    const usedKib = Atomics.add(cells, firstCell + usedOffset, kib) + kib
    if (usedKib <= grantedKib) return true

    // A client's small query must not become large while others wait: it would take the memory that they wait for
    const wouldOvertake =
      !this.isOfRule(slot) &&
      Atomics.load(cells, waitingCell) === 1 &&
      this.isSmall(grantedKib * 1024) &&
      !this.isSmall(usedKib * 1024)
    if (!wouldOvertake && this.#grant(slot, usedKib - grantedKib, usedKib)) return true

    Atomics.sub(cells, firstCell + usedOffset, kib)
    if (usedKib > Atomics.load(cells, firstCell + wantedOffset)) Atomics.store(cells, firstCell + wantedOffset, usedKib)
    return false
  }

  /** Counts memory as unused. It stays granted to the query. */
  discharge(slot: number, bytes: number): void {
    Atomics.sub(this.#cells, this.#firstCell(slot) + usedOffset, kibOf(bytes))
  }

  /** Returns what is granted but not used to the pool. No other thread may use the slot meanwhile. */
  trim(slot: number): void {
    const firstCell = this.#firstCell(slot)
    const grantedKib = Atomics.load(this.#cells, firstCell + grantedOffset)
    const usedKib = Math.max(0, Atomics.load(this.#cells, firstCell + usedOffset))
    const spareKib = grantedKib - usedKib
    Atomics.sub(this.#cells, firstCell + grantedOffset, spareKib)
    Atomics.sub(this.#cells, totalCell, spareKib)
  }

  grantedBytes(slot: number): number {
    return this.#bytesAt(this.#firstCell(slot) + grantedOffset)
  }

  usedBytes(slot: number): number {
    return this.#bytesAt(this.#firstCell(slot) + usedOffset)
  }

  /** 0 unless a charge has failed. */
  wantedBytes(slot: number): number {
    return this.#bytesAt(this.#firstCell(slot) + wantedOffset)
  }

  /** Enlarges a slot's grant by `kib`, to `slotKib` in total, if the limits of the query and of the pool allow it. */
  #grant(slot: number, kib: number, slotKib: number): boolean {
    const cells = this.#cells
    const limitKib = this.#totalLimitBytes(slot, slotKib * 1024) / 1024
    if (slotKib * 1024 > this.limitOf(this.isOfRule(slot) ? priorities.rule : priorities.client)) return false
    if (Atomics.add(cells, totalCell, kib) + kib > limitKib) {
      Atomics.sub(cells, totalCell, kib)
      return false
    }
    Atomics.add(cells, this.#firstCell(slot) + grantedOffset, kib)
    return true
  }

  /** The limit for the sum of all grants, when the query in this slot asks for a grant of `slotBytes`. */
  #totalLimitBytes(slot: number, slotBytes: number): number {
    if (this.isOfRule(slot)) return this.limitBytes
    if (this.isSmall(slotBytes)) return this.limitBytes * smallQueriesShare
    return this.clientBytes * largeQueriesShare
  }

  #firstCell(slot: number): number {
    return firstWorkerCell + this.setup.workers * workerCells + slot * slotCells
  }

  #sumOfWorkers(offset: number): number {
    let bytes = 0
    for (let worker = 0; worker < this.setup.workers; worker++)
      bytes += this.#bytesAt(firstWorkerCell + worker * workerCells + offset)
    return bytes
  }

  #bytesAt(cell: number): number {
    return Atomics.load(this.#cells, cell) * 1024
  }
}

function kibOf(bytes: number): number {
  return Math.min(Math.ceil(bytes / 1024), kibMax)
}
