// The limits of the subjects for other programs. test/e2e/hive-subjects.long.test.ts uses them in a real hive.
import { expect, it } from 'vitest'
import { silentLogger as logger } from '../../../src/core/base/logger.ts'
import { actorSubjects } from '../../../src/server/hive/actor-subjects.ts'

function open(enableAdminApi = true) {
  const request = async () => [{ node: 'a', route: '{}', receiver: 'r', groups: [] }]
  const handler = actorSubjects({ logger, request, options: { enableAdminApi } })
  return async (name, body = '', bytesMax = 1 << 20) =>
    JSON.parse(await handler(`routes.${name}`, Buffer.from(body), bytesMax))
}

it('takes orders only with the admin API', async () => {
  expect((await open(false)('flush', '{"group": "g"}')).error).toContain('--web.enable-admin-api')
  expect((await open(false)('status')).status).toBe('success')
})

it('bounds requests, their number and their replies', async () => {
  const ask = open()
  const statuses = async (replies) => (await Promise.all(replies)).map(({ status }) => status)
  const { length } = JSON.stringify(await ask('status'))
  expect(await statuses([0, 1].map((more) => ask('status', ' '.repeat((64 << 10) + more))))).toEqual([
    'success',
    'error',
  ])
  expect(await statuses([0, 1].map((less) => ask('status', '', length - less)))).toEqual(['success', 'error'])
  expect((await statuses(Array.from({ length: 33 }, () => ask('status')))).indexOf('error')).toBe(32)
  expect(await ask('flush', '{"group": "g"}', length - 1)).toMatchObject({
    status: 'success',
    data: null,
    warnings: [expect.any(String)],
  })
})
