// The Pushgateway's page: its script runs here with a few stand-ins for the browser.
import { runInNewContext } from 'node:vm'
import { expect, it } from 'vitest'
import { groupsPage } from '../../../src/api/pushgateway/groups-page.ts'
import { groupsScript } from '../../../src/api/pushgateway/groups-script.ts'

const status = { build_information: {}, flags: {}, start_time: '2026-01-01T00:00:00Z' }
const pageOf = (...jobs) =>
  groupsPage(
    jobs.map((job) => ({ labels: { job }, isLastPushGood: true, families: [] })),
    status,
    '',
  ).body

it('offers to delete all groups where there are several', () => {
  expect([pageOf(), pageOf('a'), pageOf('a', 'b')].map((page) => page.includes('Delete all groups'))).toEqual([
    false,
    false,
    true,
  ])
})

it.each([
  [true, [200, 200], ['/a', '/b']],
  [true, [500, 200], ['/a']],
  [false, [], []],
])('asks, and when told %s deletes one group after the other until one fails', async (isSure, statuses, deleted) => {
  const buttons = ['/a', '/b'].map((path) => ({ dataset: { path }, onclick: null }))
  const all = { onclick: null }
  const said = []
  const asked = []
  const answers = [...statuses]
  const fetch = async (path, { method }) => {
    asked.push(path)
    expect(method).toBe('DELETE')
    return { ok: answers.shift() === 200, text: async () => 'it failed' }
  }
  let isLoaded = false
  const parts = {
    document: { querySelectorAll: () => buttons, querySelector: () => all },
    confirm: (question) => (said.push(question), isSure),
    alert: (text) => said.push(text),
    window: { fetch },
    location: { reload: () => (isLoaded = true) },
  }
  runInNewContext(groupsScript, parts)
  await all.onclick()
  expect([asked, isLoaded]).toEqual([deleted, isSure])
  expect(said).toEqual(['Delete all 2 groups and their metrics?', ...(statuses[0] === 500 ? ['it failed'] : [])])
})
