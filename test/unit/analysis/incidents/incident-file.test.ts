import { expect, it, vi } from 'vitest'
import { encodeFrame } from '../../../../protocols/bus/incident-records.ts'
import { seededRng } from '../../../../src/core/base/rng.ts'
import { finishSteps } from '../../../../src/core/base/steps.ts'
import { IncidentFile } from '../../../../src/analysis/incidents/incident-file.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { afterPowerCut, watchOpenFiles } from '../../../support/storage/disk-checks.ts'

const frame = encodeFrame({ kind: 'bounds', beganMs: 1, floors: [] })
const size = frame.length

function open(disk = simulatedDisk(seededRng(1))) {
  const file = new IncidentFile(disk, '/d/f')
  const offsets = []
  const openFiles = watchOpenFiles(disk)
  const damaged = finishSteps(file.load((_, offset) => offsets.push(offset)))
  return { disk, file, offsets, damaged, openFiles }
}

it.each([0, 2 ** 22 - size - 5, 2 ** 22 + 5])(
  'finds the frames around %i damaged bytes, and overwrites a torn end',
  async (gap) => {
    const first = open()
    await first.file.append([frame, new Uint8Array(gap), frame, frame, frame.subarray(0, 20)])
    const { file, offsets, damaged } = open(first.disk)
    expect([offsets, damaged, await file.append([frame])]).toEqual([
      [0, gap + size, gap + 2 * size],
      gap,
      gap + 3 * size,
    ])
    expect([...file.read(gap + 3 * size, size + 9)]).toEqual([...frame])
  },
)

it('makes appended frames durable, and syncs the name once for each new file', async () => {
  const { disk, file, openFiles } = open()
  const syncNames = vi.spyOn(disk, 'syncNames')
  const onReplaced = vi.fn()
  for (let i = 0; i < 3; i++) await file.append([frame])
  expect(open(afterPowerCut(disk)).offsets).toEqual([0, size, 2 * size])
  await file.replace([new Uint8Array(300_000), frame], onReplaced)
  await file.append([frame])
  file.close()
  expect(open(afterPowerCut(disk)).offsets).toEqual([300_000, 300_000 + size])
  expect([syncNames.mock.calls.length, onReplaced.mock.calls.length, openFiles()]).toEqual([2, 1, []])
})

it.each([
  ['append', 'write', '/d/f'],
  ['append', 'sync', '/d'],
  ['replace', 'write', '/d/f.new'],
])('%s fails with the %s of %s', async (method, verb, path) => {
  const { disk, file } = open()
  disk.makeDirectory('/d')
  disk.failing = (...call) => (call[0] === verb && call[1] === path ? 'broken' : null)
  await expect(file[method]([frame], () => {})).rejects.toThrow('broken')
  expect(file.bytes).toBe(0)
})
