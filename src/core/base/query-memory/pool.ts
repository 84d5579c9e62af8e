// Counts the memory of all running queries in shared memory, so that any thread can reserve more without sending a
// message.
//
//   cells (Int32, sizes in KiB)   ┌ granted to all │ any query waits │ room in the process │ worker … │ slot … ┐
//   cells of one worker           ┌ its head │ borrowed by its caches ┐
//   slot of one query             ┌ granted │ used │ wanted │ priority ┐
//
// A query comes from a rule, or from a client of the HTTP API. Its grant is the memory that the pool has set aside for
// it. The room is the memory that the process has for queries as measured, or 0 before the first measurement.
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
const head = 0
const borrowed = 1
const workerCells = 2
// Offsets within the cells of a slot, and their number
const granted = 0
const used = 1
const wanted = 2
const priority = 3
const slotCells = 4
/** Stands for "no limit". It is small enough that the sum of two such sizes fits into a cell. */
const kibMax = 2 ** 30 - 1

/**
 * The share of the pool that one query of a client may have. `largeShare` is higher, so that a query of this size need
 * not wait until no other one runs.
 */
const singleShare = 0.8
/** The shares of the pool up to which clients' large and small queries get memory. The rest is kept for rules. */
const largeShare = 0.85
const smallShare = 0.9
/** A query of up to this share of the pool is small, and does not queue behind large ones. */
const smallSize = 1 / 32

export function newPoolSetup(
  { queryBytes, headBytes }: Pick<MemoryBudget, 'queryBytes' | 'headBytes'>,
  workers: number,
): PoolSetup {
  return {
    buffer: new SharedArrayBuffer((firstWorkerCell + workers * workerCells + (slotsMax + 1) * slotCells) * 4),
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
    return queryBytes + Math.max(0, headBytes - this.#sumOfWorkers(head)) / 2
  }

  /**
   * What caches may borrow (cache-loan.ts): the memory beyond their own share that queries could get, and have not
   * reserved. Infinity without a limit.
   */
  get spareBytes(): number {
    const { queryBytes } = this.setup
    if (queryBytes === Infinity) return Infinity
    const room = this.#bytesAt(roomCell)
    const availableBytes = room === 0 ? this.#budgetedBytes() : Math.min(this.#budgetedBytes(), room)
    return Math.max(0, availableBytes - Math.max(queryBytes, this.reservedBytes))
  }

  /** The borrowed memory that caches have filled. */
  get borrowedBytes(): number {
    return this.#sumOfWorkers(borrowed)
  }

  /**
   * The size of the pool for clients: less than `limitBytes` if the process lacks room, but at least half of the
   * queries' share.
   */
  get clientBytes(): number {
    const room = this.#bytesAt(roomCell)
    return room === 0 ? this.limitBytes : Math.min(this.limitBytes, Math.max(room, this.setup.queryBytes / 2))
  }

  /** Whether the process, as measured, has no room for the queries' whole share. */
  get isShort(): boolean {
    const room = this.#bytesAt(roomCell)
    return room > 0 && room < Math.min(this.setup.queryBytes, kibMax * 1024)
  }

  /**
   * Records the measured memory that the process has for queries, including what they have reserved. Memory that caches
   * have borrowed is added, because they give it back. The cell is 0 until the first measurement.
   */
  setRoom(bytes: number): void {
    Atomics.store(this.#cells, roomCell, Math.max(1, kibOf(bytes + this.borrowedBytes)))
  }

  /** The most that one query can get. */
  limitOf(of: Priority): number {
    return Math.floor((of === priorities.rule ? this.limitBytes : this.clientBytes * singleShare) / 1024) * 1024
  }

  get reservedBytes(): number {
    return this.#bytesAt(totalCell)
  }

  isSmall(bytes: number): boolean {
    return bytes <= this.limitBytes * smallSize
  }

  isOfRule(slot: number): boolean {
    return slot > 0 && Atomics.load(this.#cells, this.#at(slot) + priority) === priorities.rule
  }

  setHeadBytes(worker: number, bytes: number): void {
    Atomics.store(this.#cells, firstWorkerCell + worker * workerCells + head, kibOf(bytes))
  }

  setBorrowedBytes(worker: number, bytes: number): void {
    Atomics.store(this.#cells, firstWorkerCell + worker * workerCells + borrowed, kibOf(bytes))
  }

  /** While queries wait, a client's small query may not grow large, or it would take the memory that they wait for. */
  setWaiting(isAnyWaiting: boolean): void {
    Atomics.store(this.#cells, waitingCell, Number(isAnyWaiting))
  }

  /** Starts to use a free slot. Returns false if the pool cannot grant that much now. */
  open(slot: number, of: Priority, bytes: number): boolean {
    const at = this.#at(slot)
    this.#cells.fill(0, at, at + slotCells)
    Atomics.store(this.#cells, at + priority, of)
    return bytes === 0 || this.#grant(slot, kibOf(bytes), kibOf(bytes))
  }

  /** Returns the slot's grant to the pool. No thread may use the slot any more. */
  close(slot: number): void {
    Atomics.sub(this.#cells, totalCell, Atomics.exchange(this.#cells, this.#at(slot) + granted, 0))
  }

  /** Counts more memory as used. If the pool lacks it, records the total that the query wanted and returns false. */
  charge(slot: number, bytes: number): boolean {
    const cells = this.#cells
    const at = this.#at(slot)
    const kib = kibOf(bytes)
    const before = Atomics.load(cells, at + granted)
    const after = Atomics.add(cells, at + used, kib) + kib
    if (after <= before) return true
    // A client's small query must not become large while others wait: it would take the memory that they wait for
    const overtakes =
      !this.isOfRule(slot) &&
      Atomics.load(cells, waitingCell) === 1 &&
      this.isSmall(before * 1024) &&
      !this.isSmall(after * 1024)
    if (!overtakes && this.#grant(slot, after - before, after)) return true
    Atomics.sub(cells, at + used, kib)
    if (after > Atomics.load(cells, at + wanted)) Atomics.store(cells, at + wanted, after)
    return false
  }

  /** Counts memory as unused. It stays granted to the query. */
  discharge(slot: number, bytes: number): void {
    Atomics.sub(this.#cells, this.#at(slot) + used, kibOf(bytes))
  }

  /** Returns what is granted but not used to the pool. No other thread may use the slot meanwhile. */
  trim(slot: number): void {
    const at = this.#at(slot)
    const spare = Atomics.load(this.#cells, at + granted) - Math.max(0, Atomics.load(this.#cells, at + used))
    Atomics.sub(this.#cells, at + granted, spare)
    Atomics.sub(this.#cells, totalCell, spare)
  }

  grantedBytes(slot: number): number {
    return this.#bytesAt(this.#at(slot) + granted)
  }

  usedBytes(slot: number): number {
    return this.#bytesAt(this.#at(slot) + used)
  }

  /** 0 unless a charge has failed. */
  wantedBytes(slot: number): number {
    return this.#bytesAt(this.#at(slot) + wanted)
  }

  /** Enlarges a slot's grant by `kib`, to `slotKib` in total, if the limits of the query and of the pool allow it. */
  #grant(slot: number, kib: number, slotKib: number): boolean {
    const cells = this.#cells
    const limitKib =
      (this.isOfRule(slot)
        ? this.limitBytes
        : this.isSmall(slotKib * 1024)
          ? this.limitBytes * smallShare
          : this.clientBytes * largeShare) / 1024
    if (slotKib * 1024 > this.limitOf(this.isOfRule(slot) ? priorities.rule : priorities.client)) return false
    if (Atomics.add(cells, totalCell, kib) + kib > limitKib) {
      Atomics.sub(cells, totalCell, kib)
      return false
    }
    Atomics.add(cells, this.#at(slot) + granted, kib)
    return true
  }

  /** The index of a slot's first cell. */
  #at(slot: number): number {
    return firstWorkerCell + this.setup.workers * workerCells + slot * slotCells
  }

  #sumOfWorkers(cell: number): number {
    let bytes = 0
    for (let worker = 0; worker < this.setup.workers; worker++)
      bytes += this.#bytesAt(firstWorkerCell + worker * workerCells + cell)
    return bytes
  }

  #bytesAt(cell: number): number {
    return Atomics.load(this.#cells, cell) * 1024
  }
}

function kibOf(bytes: number): number {
  return Math.min(Math.ceil(bytes / 1024), kibMax)
}
