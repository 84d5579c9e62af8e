// A receiver that redirects: the page is not lost, and a service that has accepted it all the same is not flooded.
import { expect, it } from 'vitest'
import { configOf, firing, hiveOf, resolved } from '../../../../support/alertmanager/embedded-hive.ts'

async function redirectingHive(timing = 'group_interval: 45s', flags = []) {
  const hive = await hiveOf(1, { config: configOf('', timing), flags })
  hive.pager.redirects = true
  return hive
}

it.each([
  [60, 45],
  [7_200, 945],
])('after redirects for %d seconds, a login page delays the page by at most %d', async (seconds, delay) => {
  const { pager, nodes, post, pagesWithin } = await redirectingHive()
  pager.accepts = () => !pager.redirects
  post(nodes[0], 86_400)
  await pagesWithin(seconds)
  expect(nodes[0].alertmanager.decisions.ofGroup('{}:{}').map(({ why }) => why)).toContain(
    "redirected with status 302 to http://pager/login, which drops the request's content",
  )
  pager.redirects = false
  expect(await pagesWithin(delay)).toEqual(firing)
})

it('a service that redirects after accepting gets few repeats, and each change at the next flush', async () => {
  const { nodes, post, pagesWithin } = await redirectingHive()
  post(nodes[0], 86_400)
  expect((await pagesWithin(3_600)).length).toBeLessThan(13)
  post(nodes[0], 0)
  expect(await pagesWithin(45)).toEqual(resolved)
  await pagesWithin(43_200)
  expect((await pagesWithin(43_200)).length).toBeLessThan(5)
})

it('with --notify.retry-for, such a service is not paged after the alert has ended', async () => {
  const { nodes, post, pagesWithin } = await redirectingHive(undefined, ['--notify.retry-for=72h'])
  post(nodes[0], 86_400)
  await pagesWithin(600)
  post(nodes[0], 0)
  expect(await pagesWithin(45)).toEqual(resolved)
  expect([...new Set(await pagesWithin(86_400))]).toEqual(resolved)
})

it('a login page that goes away after the alert has ended lets its resolution through', async () => {
  const { pager, nodes, post, pagesWithin } = await redirectingHive(undefined, ['--notify.retry-for=72h'])
  pager.accepts = () => !pager.redirects
  post(nodes[0], 60)
  await pagesWithin(600)
  pager.redirects = false
  expect(await pagesWithin(900)).toEqual(resolved)
})

it('a redirected heartbeat keeps arriving', async () => {
  const { pager, nodes, post, pagesWithin } = await redirectingHive('group_interval: 10s, repeat_interval: 55s')
  post(nodes[0], 86_400)
  await pagesWithin(3_600)
  pager.visits = 0
  await pagesWithin(600)
  expect(pager.visits).toBe(10)
})
