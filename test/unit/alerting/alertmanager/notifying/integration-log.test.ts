// The integrations of a receiver change while an alert fires. Only a new destination is paged.
import { describe, expect, it } from 'vitest'
import { parseAlertmanagerConfig } from '../../../../../src/config/alertmanager/alertmanager-config.ts'
import { hiveOf } from '../../../../support/alertmanager/embedded-hive.ts'
import { flushRig } from '../../../../support/alertmanager/flushes.ts'

/** `a b` are webhooks with these paths. Further settings follow a path after a `+`. */
function configOf(webhooks: string) {
  const entries = webhooks.split(' ').map((webhook) => {
    const [path, settings = ''] = webhook.split('+')
    return `{url: 'http://pager/${path}', ${settings.replaceAll('=', ': ')}}`
  })
  const text = `route: {receiver: r, group_wait: 1s, group_interval: 1m}
receivers: [{name: r, webhook_configs: [${entries.join()}]}]`
  return parseAlertmanagerConfig(text, '').config!
}

const print = ({ status = 'firing' }, url): string => `${status} ${new URL(url).pathname.slice(1)}`

async function pagedHive(count: number, webhooks: string) {
  const hive = await hiveOf(count, { config: configOf(webhooks), print })
  hive.post(hive.nodes[0], 86_400)
  expect(await hive.pagesWithin(100)).toHaveLength(webhooks.split(' ').length)
  return hive
}

describe.each([
  ['a reload', 1],
  ['a reload', 3],
  ['a restart', 1],
  ['a restart', 3],
])('after %s of %d nodes, one after the other', (how, count) => {
  it.each([
    ['a', 'b', ['b']],
    ['a b', 'b', []],
    ['a b', 'b a', []],
    ['a b', 'c a b', ['c']],
    ['a b c', 'c d', ['d']],
    ['a', 'a a', ['a']],
    ['a', 'a+max_alerts=5', []],
  ])('the change from %j to %j pages %j', async (before, after, paged) => {
    const { nodes, start, stop, post, pagesWithin } = await pagedHive(count, before)
    const pages: string[] = []
    for (const node of nodes) {
      if (how === 'a reload') node.alertmanager.apply(configOf(after))
      else {
        await stop(node)
        await start(node, false, configOf(after))
      }
      pages.push(...(await pagesWithin(300)))
    }
    expect(pages).toEqual(paged.map((path) => `firing ${path}`))

    post(nodes[0], 0)
    const resolutions = after.split(' ').map((webhook) => `resolved ${webhook[0]}`)
    expect((await pagesWithin(300)).sort()).toEqual(resolutions.sort())
  })
})

it.each([
  ['{topic="x",title="{{.Status}}"}', '{topic="y",title="{{.Status}}"}', 1],
  ['{topic="x",title="{{.Status}}"}', '{title="{{.Receiver}}",topic="x"}', 0],
])('a payload that changes from %s to %s causes %d pages', async (before, after, count) => {
  const { nodes, pagesWithin } = await pagedHive(1, `a+payload=${before}`)
  nodes[0].alertmanager.apply(configOf(`a+payload=${after}`))
  expect(await pagesWithin(300)).toHaveLength(count)
})

it('a node that has the new destination pages it once, while the first peer still has the old one', async () => {
  const { nodes, pagesWithin } = await pagedHive(3, 'a')
  nodes[1].alertmanager.apply(configOf('b'))
  expect(await pagesWithin(900)).toEqual(['firing b'])
  nodes[0].alertmanager.apply(configOf('b'))
  expect(await pagesWithin(900)).toEqual([])
})

it('peers that have always had different URLs page once, also after a restart', async () => {
  const { nodes, start, crash, post, pagesWithin } = await hiveOf(2, { config: configOf('a'), print })
  crash(nodes[1])
  nodes[1].disk.remove('/data')
  await start(nodes[1], false, configOf('b'))
  post(nodes[0], 86_400)
  expect(await pagesWithin(300)).toEqual(['firing a'])
  crash(nodes[1])
  await start(nodes[1], false, configOf('b'))
  expect(await pagesWithin(300)).toEqual([])
})

it('an entry of Alertmanager or release 0.11 causes no page, and gets the digest of its destination', async () => {
  const older = flushRig()
  await older.flush('+a', 1_000)
  const upgraded = flushRig({ clock: older.clock, destination: 'digest' })
  upgraded.log.merge(older.log.encode(), false)
  await upgraded.flush('+a', 1_000)
  expect(upgraded.sent).toEqual([])
  expect(upgraded.entry()).toMatchObject({ data: { promhiveDestination: 'digest' }, sentAtMs: older.entry().sentAtMs })
})
