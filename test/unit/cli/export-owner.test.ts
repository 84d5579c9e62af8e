// `tsdb export` as root. test/peers/tsdb-export.test.ts checks the samples.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { dirname } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { exportForPrometheus } from '../../../src/cli/tool/tsdb/export.ts'
import { toolPorts } from '../../../src/cli/tool/tool-io.ts'
import { temporaryDirectory } from '../../support/processes.ts'
import { writeBlock } from '../../support/tsdb/blocks.ts'

const nobody = 65_534

it.runIf(process.getuid?.() === 0)('changes the owner of a directory only after that of its contents', async () => {
  const home = temporaryDirectory()
  onTestFinished(home.remove)
  const path = fs.realpathSync(home.path)
  fs.mkdirSync(`${path}/promhive`)
  fs.chownSync(path, nobody, nobody)
  const { ulid } = writeBlock(toolPorts.disk, path, [{ labels: { __name__: 'up' }, samples: [[1, 1]] }])

  const chown = vi.spyOn(fs, 'lchownSync')
  syncBuiltinESMExports()
  onTestFinished(() => {
    chown.mockRestore()
    syncBuiltinESMExports()
  })
  await exportForPrometheus(path, path, { print() {}, printError() {} })

  const changed = chown.mock.calls.map(([entry]) => String(entry))
  expect(changed).toContain(`${path}/${ulid}/chunks/000001`)
  expect(changed.filter((entry, i) => changed.slice(0, i).includes(dirname(entry)))).toEqual([])
  expect(fs.statSync(`${path}/${ulid}/index`).uid).toBe(nobody)
})
