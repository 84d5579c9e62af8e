import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../src/core/base/logger.ts'
import { AccessFile } from '../../../src/web/login/access-file.ts'
import { startRig } from '../../support/fake-api-backend.ts'

it('fails a reload while the access file is invalid, and applies a valid file at once', async () => {
  const directory = mkdtempSync(`${tmpdir()}/promhive-`)
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const path = `${directory}/access.yml`
  const grant = (right) => writeFileSync(path, `grants:\n  - { everyone: true, may: [${right}] }\n`)
  grant('admin')
  const access = new AccessFile(path, {
    clock: { monotonicMs: () => 0 },
    logger: silentLogger,
    ownSecret: {},
    signOuts: new Set(),
  })
  const { api, backend, url } = await startRig({ enableLifecycle: true }, undefined, { access })
  onTestFinished(() => api.close(0))
  const configurationReloads = vi.spyOn(backend.life, 'reload')
  const reload = () => fetch(`${url}/-/reload`, { method: 'POST' })

  grant('reed')
  for (const response of [await reload(), await reload()])
    expect([response.status, await response.text()]).toEqual([
      500,
      expect.stringMatching(/access.yml:2:\d+: .*unknown right/),
    ])
  expect(configurationReloads).toHaveBeenCalledTimes(2)
  grant('read')
  expect([(await reload()).status, (await reload()).status]).toEqual([200, 401])
})

it('lets an unknown sender retry while the server starts, because its user may yet arrive', async () => {
  const directory = mkdtempSync(`${tmpdir()}/promhive-`)
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const path = `${directory}/access.yml`
  writeFileSync(path, 'grants: []\n')
  const access = new AccessFile(path, {
    clock: { monotonicMs: () => 0 },
    logger: silentLogger,
    ownSecret: {},
    signOuts: new Set(),
  })
  const { api, backend, url } = await startRig({}, undefined, { access })
  onTestFinished(() => api.close(0))
  const headers = { Authorization: 'Bearer unknown' }
  const write = async () => (await fetch(`${url}/api/v1/write`, { method: 'POST', headers })).status

  expect(await write()).toBe(401)
  vi.spyOn(backend.life, 'state').mockReturnValue('starting')
  expect(await write()).toBe(503)
  expect((await fetch(`${url}/api/v1/labels`, { headers })).status).toBe(401)
})

it.each([
  ['grants: [{ everyone: true, may: [ingest] }]', true],
  ['grants: [{ everyone: true, may: [ingest] }]\nscope_label: team', false],
  ['grants: [{ everyone: true, may: [read] }]', false],
])('with %j, a sender with the login of a proxy is admitted: %s', async (text, isAdmitted) => {
  const directory = mkdtempSync(`${tmpdir()}/promhive-`)
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const path = `${directory}/access.yml`
  writeFileSync(path, text)
  const access = new AccessFile(path, {
    clock: { monotonicMs: () => 0 },
    logger: silentLogger,
    ownSecret: {},
    signOuts: new Set(),
  })
  const { api, url } = await startRig({}, undefined, { access })
  onTestFinished(() => api.close(0))
  const headers = { Authorization: `Basic ${btoa('proxy:password')}` }
  const write = async (more) => (await fetch(`${url}/api/v1/write`, { method: 'POST', ...more })).status

  expect(await write({ headers })).toBe(isAdmitted ? await write({}) : 401)
  expect((await fetch(`${url}/api/v1/labels`, { headers })).status).toBe(401)
})
