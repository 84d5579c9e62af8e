// Two teams and a default channel on a real server: each outage is one message, in the right place.
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished } from 'vitest'
import { Exporter } from '../support/exporter.ts'
import { setupDirectory } from '../support/host/setup-directory.ts'

const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 90_000, interval: 250 })

it('notifies each team of its own outage, also if its target gets another team', { timeout: 300_000 }, async () => {
  const messages: string[] = []
  const down = new Set<string>()
  const service = await Exporter.start(async (request, response) => {
    const [, kind, name] = request.url!.split('/')
    if (kind === 'hook') {
      const { alerts } = JSON.parse(await text(request))
      messages.push(`${name}: ${alerts.map(({ status, labels }) => `${labels.instance} ${status}`).join(', ')}`)
    }
    response.writeHead(kind === 'site' && down.has(name!) ? 503 : 200).end()
  })
  onTestFinished(() => service.stop())
  const url = `http://${service.address}`

  const home = setupDirectory()
  const server = await home.init(`--webhook=${url}/hook/default --interval=2s --down-after=5s`)
  // No node exporter runs, and a busy machine may be too slow for the server's scrapes of itself
  home.write(
    'prometheus.yml',
    home.read('prometheus.yml').replace(/ {2}- job_name: (node|promhive|alertmanager)\n( {4}.*\n)+/g, ''),
  )
  home.write('alertmanager.yml', home.read('alertmanager.yml').replace(/(group_wait|group_interval): \w+/g, '$1: 1s'))
  const addSite = (name: string, flags = '') => home.run(`add ${url}/site/${name} --name=${name} ${flags}`.trim())
  const outputs = [
    await home.git('init'),
    await home.run(`notify add --no-test --webhook=${url}/hook/shop --team=shop`),
    await home.run(`notify add --no-test --webhook=${url}/hook/db --team=db`),
    await addSite('admin', '--team=db'),
    // The alert of another team's parent must not hold back this one
    await addSite('cart', '--team=shop --behind=admin'),
    await addSite('blog'),
  ]
  for (const output of outputs) expect(output).toMatch(/^0: /)

  home.start('--config.auto-reload-interval=1s')
  const count = (query: string) =>
    fetch(`${server}/api/v1/query?${new URLSearchParams({ query })}`).then(
      async (response) => (response.ok ? (await response.json()).data.result.length : 0),
      () => 0,
    )
  await eventually(() => count('probe_success == 1')).toBe(3)

  for (const name of ['admin', 'cart', 'blog']) down.add(name)
  await eventually(() => messages.toSorted()).toEqual(['db: admin firing', 'default: blog firing', 'shop: cart firing'])

  expect(await addSite('cart', '--replace --force --team=db')).toMatch(/^0: /)
  await eventually(() => count('count_over_time(probe_success{instance="cart",team="db"}[1m]) > 6')).toBe(1)
  expect(messages.splice(0)).toHaveLength(3)

  expect(await home.run('notify remove webhook --team=db')).toContain('now go to the default channels')
  await eventually(() => messages.join()).toMatch(/^default: (admin firing, blog|blog firing, admin) firing$/)
  down.delete('cart')
  await eventually(() => messages.slice(1)).toEqual(['shop: cart resolved'])

  // Neither the server nor a backup minds the repository, and it gets nothing of them
  expect(await home.run('backup backups/first')).toMatch(/^0: Wrote/)
  await home.git('add .')
  expect(
    (await home.git('ls-files'))
      .replace(/-\w{6}\.yml/g, '')
      .trim()
      .split(/\s/),
  ).toEqual([
    '0:',
    '.gitignore',
    'alertmanager.yml',
    'messages.tmpl',
    'prometheus.yml',
    'promhive.flags',
    'rules.yml',
    ...['admin', 'blog', 'cart'].map((name) => `targets/checks/${name}`),
  ])
})
