// A receiver is down for long, with the flag of `init` and the chart, while Alertmanagers restart.
import { describe, expect, it } from 'vitest'
import { parseAlertmanagerConfig } from '../../../../../src/config/alertmanager/alertmanager-config.ts'
import { hiveOf } from '../../../../support/alertmanager/embedded-hive.ts'

const configOf = (paths = ['old']) =>
  parseAlertmanagerConfig(
    `route: {receiver: r, group_wait: 1s, group_interval: 5m}
receivers: [{name: r, webhook_configs: [${paths.map((path) => `{url: 'http://pager/${path}'}`)}]}]`,
    '',
  ).config!
const print = ({ alerts }): string =>
  alerts.map(({ status, labels }) => (status === 'firing' ? '+' : '-') + labels.alertname).join('')

describe.each([
  ['a separate Alertmanager', 1, false],
  ['a server', 1, true],
  ['a hive', 3, true],
])('%s', (_, count, isEmbedded) => {
  /** The alert `a` has fired for a minute and ended, while the receiver was down. */
  async function afterMissedAlert() {
    const hive = await hiveOf(count, { config: configOf(), isEmbedded, print, flags: ['--notify.retry-for=72h'] })
    Object.assign(hive.pager, { accepts: () => false, refusal: 404 })
    hive.post(hive.nodes[0], 60, 'a')
    await hive.pagesWithin(3_600)

    async function restart(how: 'stop' | 'crash', downSeconds: number, config = configOf()) {
      for (const node of hive.nodes) await hive[how](node)
      await hive.pagesWithin(downSeconds)
      for (const node of hive.nodes) await hive.start(node, false, config)
    }
    return { ...hive, restart }
  }

  it.each(['stop', 'crash'] as const)('sends a missed alert once, after a %s and a weekend', async (how) => {
    const { pager, restart, pagesWithin } = await afterMissedAlert()
    await restart(how, 60)
    await pagesWithin(600)
    await restart(how, 60 * 3_600)
    pager.accepts = () => true
    expect(await pagesWithin(900)).toEqual(['+a', '-a'])
    await restart(how, 60)
    expect(await pagesWithin(900)).toEqual([])
  })

  it('gives it up after --notify.retry-for', async () => {
    const { pager, restart, pagesWithin } = await afterMissedAlert()
    await restart('stop', 72 * 3_600)
    pager.accepts = () => true
    expect(await pagesWithin(900)).toEqual([])
  })

  it('sends it to the URL that replaces the failing one', async () => {
    const { pager, restart, pagesWithin } = await afterMissedAlert()
    await restart('stop', 60, configOf(['new']))
    pager.accepts = () => true
    expect(await pagesWithin(900)).toEqual(['+a', '-a'])
  })

  it('sends it to a URL that is added beside the failing one', async () => {
    const { pager, restart, pagesWithin } = await afterMissedAlert()
    await restart('stop', 60, configOf(['old', 'new']))
    pager.accepts = () => true
    expect((await pagesWithin(900)).sort()).toEqual(['+a', '+a', '-a', '-a'])
  })

  it('does not resolve the group while another of its alerts fires', async () => {
    const { pager, nodes, post, restart, pagesWithin } = await afterMissedAlert()
    post(nodes[0], 86_400, 'b')
    await pagesWithin(600)
    await restart('crash', 10)
    pager.accepts = () => true
    expect(await pagesWithin(900)).toEqual(['+a+b', '-a+b'])
  })
})
