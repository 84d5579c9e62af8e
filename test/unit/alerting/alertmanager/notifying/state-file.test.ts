// A state file by itself, through crashes and failures of the disk. Each of its messages is one entry.
import { describe, expect, it } from 'vitest'
import { encodeDelimited } from '../../../../../protocols/alertmanager/delimited.ts'
import { StateFile } from '../../../../../src/alerting/alertmanager/state-file.ts'
import { silentLogger } from '../../../../../src/core/base/logger.ts'
import { seededRng } from '../../../../../src/core/base/rng.ts'
import { promisesOnly, simulatedClock } from '../../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../../src/core/ports/simulated/disk.ts'
import { holdWrites } from '../../../../support/failures/held-writes.ts'

const path = '/data/state'
const mebibyte = 1 << 20
const bytesOf = (entry) => encodeDelimited(Uint8Array.of(entry))
const newDisk = () => simulatedDisk(seededRng(1))
const failing = (verb, file) => (one, name) => (one === verb && name === file ? 'input/output error' : null)

function diskWith(...bytes) {
  const disk = newDisk()
  disk.makeDirectory('/data')
  disk.write(path, Uint8Array.from(bytes))
  return disk
}

function withoutRoomForSpare() {
  const disk = newDisk()
  disk.setFree(1_000)
  return disk
}

/** Entries are numbers, and 0 is invalid. */
function stateOn(disk) {
  const state = {
    clock: simulatedClock(0, promisesOnly()),
    entries: new Set(),
    problems: [],
    errors: 0,
    openFiles: new Set(),
  }
  const open = disk.open.bind(disk)
  disk.open = (...request) => {
    const file = open(...request)
    state.openFiles.add(file)
    return { ...file, close: () => (state.openFiles.delete(file), file.close()) }
  }
  function read({ message: [entry] }) {
    if (!(entry > 0)) throw new Error('invalid')
    state.entries.add(entry)
  }
  const logger = { ...silentLogger, error: () => state.errors++ }
  const deps = { clock: state.clock, logger, disk, path, onProblem: (problem) => state.problems.push(problem !== null) }
  state.file = new StateFile(deps, read, () => Array.from(state.entries, bytesOf))
  state.add = (entry) => state.file.append(bytesOf(entry), () => state.entries.add(entry))
  return state
}

/** The different states that a start may find after a crash at this moment. */
function afterCrashes(disk) {
  const states = Array.from({ length: 12 }, (_, seed) => {
    const copy = disk.copy(seededRng(seed))
    copy.crash()
    return [...stateOn(copy).entries].join('')
  })
  return [...new Set(states)].sort()
}

describe('a crash', () => {
  it('keeps what was acknowledged, in a new file and after a rewrite', async () => {
    const disk = newDisk()
    const { file, add } = stateOn(disk)
    expect([await add(1), afterCrashes(disk)]).toEqual([true, ['1']])
    expect([await file.compact(), await add(2), afterCrashes(disk)]).toEqual([2, true, ['12']])
  })

  it('at any step of a rewrite leaves the old or the new state', async () => {
    const disk = newDisk()
    const { file, add, entries } = stateOn(disk)
    await Promise.all([add(1), add(2)])
    entries.delete(1)
    const found = new Set()
    disk.onOperation = () => afterCrashes(disk).forEach((state) => found.add(state))
    await file.compact()
    expect([[...found], afterCrashes(disk)]).toEqual([['12', '2'], ['2']])
  })

  it('after the rewrite of an empty state does not bring back the draft of an earlier one', async () => {
    const disk = diskWith()
    const draft = disk.open(`${path}.new`, 'create')
    await draft.writeSynced([bytesOf(9)], 0)
    // On a real disk, a synced write without bytes makes no system call, and so does not sync the truncation
    const open = disk.open.bind(disk)
    disk.open = (...request) => ({ ...open(...request), writeSynced: async () => {} })
    await stateOn(disk).file.compact()
    expect(afterCrashes(disk)).toEqual([''])
  })
})

describe('writes', () => {
  it('of one turn share a sync, and take effect only after it', async () => {
    const disk = newDisk()
    const writes = holdWrites(disk)
    const { add, entries, clock } = stateOn(disk)
    for (const entry of [1, 2]) void add(entry)
    await clock.settle()
    expect(entries.size).toBe(0)
    await writes.finishOne(clock)
    expect([...entries]).toEqual([1, 2])
  })

  it('end before a rewrite begins, and before the file is closed', async () => {
    const disk = newDisk()
    const { file, add, openFiles, problems } = stateOn(disk)
    const results = Promise.all([add(1), file.compact()])
    await file.close()
    expect([openFiles.size, afterCrashes(disk), problems, await results]).toEqual([0, ['1'], [], [true, 2]])
  })

  it.each([
    { name: 'kept up to 16 MiB', before: 0, after: 16 * mebibyte, isRewritten: false },
    { name: 'rewritten above 16 MiB', before: 0, after: 16 * mebibyte + 1, isRewritten: true },
    { name: 'kept up to four times its size', before: 4 * mebibyte + 1, after: 16 * mebibyte + 4, isRewritten: false },
  ])('a file is $name', async ({ before, after, isRewritten }) => {
    const disk = newDisk()
    // Only the sizes matter
    disk.open = () => ({ size: () => Infinity, writeSynced: async () => {}, sync: async () => {}, close: () => {} })
    Object.assign(disk, { read: () => new Uint8Array(), rename: () => {} })
    let rewrites = 0
    const file = new StateFile({ disk, path }, null, () => (rewrites++, [{ length: before }]))
    await file.compact()
    await file.append({ length: after - before })
    await file.close()
    expect(rewrites).toBe(isRewritten ? 2 : 1)
  })
})

describe('a disk that fails', () => {
  it('gets no part of a message, and no later one, until a rewrite has succeeded', async () => {
    const disk = withoutRoomForSpare()
    const { add, clock, problems } = stateOn(disk)
    await add(1)
    disk.setFree(1)
    expect([await add(2), [...disk.read(path)]]).toEqual([false, [1, 1]])
    disk.setFree(1_000)
    expect([await add(3), [...disk.read(path)]]).toEqual([false, [1, 1]])
    await clock.advance(5_000)
    expect([await add(4), afterCrashes(disk), problems, clock.pending]).toEqual([true, ['1234'], [true, false], 0])
  })

  it('acknowledges nothing while the name of a rewritten file is not durable', async () => {
    const disk = newDisk()
    const { file, add, clock, problems, openFiles } = stateOn(disk)
    disk.failing = failing('sync', '/data')
    await expect(file.compact()).rejects.toThrow('input/output error')
    await clock.advance(12_000)
    expect([await add(1), problems, clock.pending]).toEqual([false, [true], 1])
    disk.failing = null
    await file.compact()
    expect([problems, clock.pending, openFiles.size]).toEqual([[true, false], 0, 1])
  })

  it('keeps the old file in use if only the draft cannot be written', async () => {
    const disk = newDisk()
    const { file, add, openFiles } = stateOn(disk)
    disk.failing = failing('sync', `${path}.new`)
    await expect(file.compact()).rejects.toThrow('input/output error')
    expect([await add(1), openFiles.size, disk.list('/data')]).toEqual([true, 1, ['state', 'state.spare']])
  })

  it('gets its directory back if that was removed', async () => {
    const disk = newDisk()
    const { file, add } = stateOn(disk)
    await add(1)
    disk.remove('/data')
    await file.compact()
    expect(afterCrashes(disk)).toEqual(['1'])
  })

  it.each(['before', 'after'])('is not retried after a close that comes %s the failure', async (when) => {
    const disk = withoutRoomForSpare()
    const { file, add, clock } = stateOn(disk)
    disk.setFree(0)
    const added = add(1)
    if (when === 'after') await added
    await file.close()
    expect([await added, clock.pending]).toEqual([false, 0])
  })
})

describe('a full disk', () => {
  /** Its entry is in the first byte, like that of `bytesOf`. Two of them fill most of a half of the spare file. */
  const large = (entry) => encodeDelimited(new Uint8Array(100 << 10).fill(entry))

  async function filled() {
    const disk = newDisk()
    const state = stateOn(disk)
    await state.add(1)
    disk.setFree(0)
    const addLarge = (entry) => state.file.append(large(entry), () => state.entries.add(entry))
    return { disk, ...state, addLarge }
  }

  it('keeps changes through crashes, and moves them to the file once there is room', async () => {
    const { disk, add, problems } = await filled()
    expect([await add(2), afterCrashes(disk), problems]).toEqual([true, ['12'], []])

    disk.crash()
    const second = stateOn(disk)
    expect([await second.add(3), afterCrashes(disk), [...disk.read(path)]]).toEqual([true, ['123'], [1, 1]])
    disk.setFree(1_000)
    await second.clock.advance(5_000)
    expect([[...disk.read(path)], second.clock.pending]).toEqual([[1, 1, 1, 2, 1, 3], 0])
  })

  it('takes more changes than fit into the spare file, and loses no confirmed one in a crash at any step', async () => {
    const { disk, addLarge, entries } = await filled()
    const found = new Set()
    disk.onOperation = () => afterCrashes(disk).forEach((state) => found.add(state))
    for (let entry = 2; entry <= 8; entry++) {
      const before = [...entries].join('')
      found.clear()
      expect(await addLarge(entry)).toBe(true)
      expect([before, `${before}${entry}`]).toEqual(expect.arrayContaining([...found]))
      expect(afterCrashes(disk)).toEqual([`${before}${entry}`])
    }
  })

  it('does not bring back an entry that was removed before the whole state was saved', async () => {
    const { disk, addLarge, entries } = await filled()
    entries.delete(1)
    for (const entry of [2, 3, 4]) await addLarge(entry)
    expect(afterCrashes(disk)).toEqual(['234'])
  })

  it('does not repeat the changes of an earlier time when it was full', async () => {
    const { disk, add, entries, file } = await filled()
    for (const entry of [2, 3]) await add(entry)
    for (const entry of [2, 3]) entries.delete(entry)
    disk.setFree(1_000)
    await file.compact()
    disk.setFree(0)
    expect([await add(4), afterCrashes(disk)]).toEqual([true, ['14']])
  })

  it('ignores the spare file once another program has changed the state', async () => {
    const { disk, add } = await filled()
    await add(2)
    disk.setFree(1_000)
    disk.write(path, bytesOf(3))
    expect([...stateOn(disk).entries]).toEqual([3])
  })

  it('does not come sooner because of the spare file', async () => {
    const disk = newDisk()
    disk.setFree(mebibyte)
    await stateOn(disk).add(1)
    expect(disk.read(`${path}.spare`)).toHaveLength(0)
  })

  it('says so if a change does not fit, and keeps the earlier ones', async () => {
    const { disk, add, file, problems } = await filled()
    await add(2)
    const isDurable = await file.append(encodeDelimited(new Uint8Array(mebibyte).fill(3)))
    expect([isDurable, problems, afterCrashes(disk)]).toEqual([false, [true], ['12']])
  })
})

describe('a start', () => {
  it('sets damaged bytes aside once, however often it is retried, and never over other ones', async () => {
    const disk = diskWith(1, 1, 1, 0, 1, 2)
    disk.write(`${path}.damaged`, Uint8Array.of(1, 0))
    disk.write(`${path}.damaged.2`, Uint8Array.of(1, 0, 1, 3))
    disk.failing = failing('write', path)
    const { clock, entries, openFiles } = stateOn(disk)
    await clock.advance(10_000)
    expect([[...entries], openFiles.size, disk.list('/data').slice(3)]).toEqual([[1], 0, ['state.damaged.3']])
    expect([...disk.read(`${path}.damaged.3`)]).toEqual([1, 0, 1, 2])
  })

  it('sets nothing aside from a whole file, and appends to it', async () => {
    const disk = diskWith(1, 1)
    await stateOn(disk).add(2)
    expect([disk.list('/data'), [...disk.read(path)]]).toEqual([['state', 'state.spare'], [1, 1, 1, 2]]) // prettier-ignore
  })

  it.each([
    ['is missing', newDisk(), 'create', 1],
    ['is damaged', diskWith(1, 0), 'create', 2],
    ['cannot be read', diskWith(1, 1), 'read', 2],
  ])('that cannot write reports a second error only if entries are lost: the file %s', (_, original, verb, errors) => {
    const disk = Object.assign(original.copy(seededRng(1)), {
      failing: (one) => (one === verb ? 'input/output error' : null),
    })
    expect(stateOn(disk).errors).toBe(errors)
  })
})

it('a rewrite takes large entries as it writes them, and keeps what is appended meanwhile', async () => {
  const disk = newDisk()
  const writtenMib = []
  let appended = Promise.resolve(false)
  function* all() {
    for (let entry = 1; entry <= 5; entry++) {
      writtenMib.push(Math.floor(disk.stat(`${path}.new`).sizeBytes / mebibyte))
      if (entry === 3) appended = file.append(bytesOf(6))
      yield encodeDelimited(new Uint8Array(2 * mebibyte).fill(entry))
    }
  }
  const file = new StateFile(
    { clock: simulatedClock(0, promisesOnly()), logger: silentLogger, disk, path },
    () => {},
    all,
  )
  await file.compact()
  expect([writtenMib, await appended]).toEqual([[0, 0, 4, 4, 8], true])
  disk.crash()
  expect([...stateOn(disk).entries]).toEqual([1, 2, 3, 4, 5, 6])
})
