// The server and its embedded Alertmanager have a web configuration each. No route of one port may show what the other
// one protects.
import { once } from 'node:events'
import { createServer } from 'node:http'
import bcrypt from 'bcryptjs'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { freePort, until } from '../support/processes.ts'
import { ServerHome } from '../support/server.ts'

const probe = new URL('../support/interface-probe.js', import.meta.url).href
const users = `basic_auth_users: { ann: ${bcrypt.hashSync('secret', 4)} }`
const login = { authorization: `Basic ${btoa('ann:secret')}` }
const incidents = '/api/promhive/incidents'
const rules = [
  { alert: 'Firing', expr: 'vector(1)' },
  { alert: 'OfServerName', expr: 'absent(OfServerExpression)', for: '1h' },
]
const ports = { server: { url: '', paths: [] }, alertmanager: { url: '', paths: [] } }
const pager = createServer((_, response) => response.end())
let home, server, ids

const get = async (port, path, headers = {}) => (await fetch(ports[port].url + path, { headers })).json()
const post = (path, body) =>
  fetch(ports.alertmanager.url + path, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })

/** The files are read again when they change. */
async function protect(...protectedPorts) {
  for (const [port, { url }] of Object.entries(ports)) {
    home.write(`${port}-web.yml`, protectedPorts.includes(port) ? users : '{}')
    await until('the file applies', async () => (await fetch(`${url}/-/ready`)).ok !== protectedPorts.includes(port))
  }
}

/** The texts with this prefix in the responses of all routes that can be read. */
async function shownAt(port, prefix, headers = {}) {
  const { url, paths } = ports[port]
  const forwarded = ports.alertmanager.paths.map((path) => path.slice(1))
  const filled = paths
    .flatMap((path) => (path.endsWith('*') ? forwarded.map((rest) => path.replace('*', rest)) : [path]))
    .flatMap((path) => ids.map((id) => path.replaceAll(':name', id)))
  let shown = ''
  for (const path of new Set(filled)) shown += await (await fetch(url + path, { headers, redirect: 'manual' })).text()
  return [...new Set(shown.match(new RegExp(`(?<=${prefix})[A-Z][a-z]+`, 'g')))].sort()
}

beforeAll(async () => {
  await once(pager.listen(0, '127.0.0.1'), 'listening')
  const receiver = {
    name: 'OfAlertmanagerReceiver',
    webhook_configs: [{ url: `http://127.0.0.1:${pager.address().port}` }],
  }
  const address = `127.0.0.1:${await freePort()}`
  home = new ServerHome({
    config: 'global: { evaluation_interval: 200ms }\nrule_files: [rules.yml]',
    files: {
      'rules.yml': JSON.stringify({ groups: [{ name: 'g', rules }] }),
      'am.yml': JSON.stringify({
        route: { receiver: receiver.name, group_by: ['...'], group_wait: '0s' },
        receivers: [receiver],
      }),
      'server-web.yml': '{}',
      'alertmanager-web.yml': '{}',
    },
    wrap: () => ['env', `NODE_OPTIONS=--import=${probe}`],
  })
  server = await home.start(
    `--web.config.file=${home.path}/server-web.yml`,
    `--alertmanager.web.config.file=${home.path}/alertmanager-web.yml`,
    `--alertmanager.config.file=${home.path}/am.yml`,
    `--alertmanager.web.listen-address=${address}`,
  )
  // The server's routes are followed by those of its Alertmanager. Profiles take many seconds, and a live stream does
  // not end
  const [ofServer, ofAlertmanager] = server.log
    .split(/(?=^interface: route serve GET \/api\/v2\/alerts$)/m)
    .map((text) => text.match(/(?<=^interface: route serve GET )(?!\/debug\/|.*\/live$).*/gm))
  ports.server = { url: server.url, paths: ofServer }
  ports.alertmanager = { url: `http://${address}`, paths: ofAlertmanager }

  await post('/api/v2/alerts', [{ labels: { alertname: 'OfAlertmanagerAlert' } }])
  const listed = async () => (await get('server', incidents)).data.incidents
  await until(
    'two alerts have paged',
    async () => (await listed()).filter(({ notifications }) => notifications > 0).length === 2,
  )
  const silence = {
    startsAt: '2020-01-01',
    endsAt: '2999-01-01',
    createdBy: 'OfAlertmanagerAuthor',
    comment: 'OfAlertmanagerComment',
  }
  const created = await post('/api/v2/silences', {
    ...silence,
    matchers: [{ name: 'alertname', value: 'Firing', isRegex: false }],
  })
  await until('the silence is recorded', async () => (await listed()).some(({ wasSilenced }) => wasSilenced))
  ids = [...(await listed()).map(({ id }) => id), (await created.json()).silenceID]
}, 120_000)

afterAll(async () => {
  await server?.stop('SIGKILL')
  pager.close()
  home.remove()
})

it('the server shows only its own incidents if the Alertmanager has a password', async () => {
  await protect('alertmanager')
  expect(await shownAt('server', 'OfAlertmanager')).toEqual([])
  expect(await shownAt('alertmanager', 'OfAlertmanager', login)).toEqual(['Alert', 'Author', 'Comment', 'Receiver'])
  expect(await get('server', incidents)).toMatchObject({
    data: { total: 2 },
    warnings: [expect.stringContaining('its own users')],
  })
  expect((await get('server', `${incidents}?receiver=OfAlertmanagerReceiver`)).data.total).toBe(0)
  expect((await get('alertmanager', incidents, login)).data.total).toBe(3)
})

it('both ports show everything while their files have the same users', async () => {
  await protect('server', 'alertmanager')
  for (const port of Object.keys(ports)) expect((await get(port, incidents, login)).data.total).toBe(3)
  home.write('alertmanager-web.yml', users.replace('ann', 'bernard'))
  await until('the server withholds an incident', async () => (await get('server', incidents, login)).data.total === 2)
})

it('both ports show everything to a login that was hashed for each, but not if only the user is the same', async () => {
  await protect('server', 'alertmanager')
  home.write('alertmanager-web.yml', `basic_auth_users: { ann: ${bcrypt.hashSync('another', 4)} }`)
  await until('the server withholds an incident', async () => (await get('server', incidents, login)).data.total === 2)

  home.write('alertmanager-web.yml', `basic_auth_users: { ann: ${bcrypt.hashSync('secret', 4)} }\n`)
  await until('the server shows all', async () => (await get('server', incidents, login)).data.total === 3)
  expect((await get('alertmanager', incidents, login)).data.total).toBe(3)
})

it('the Alertmanager shows no rules if the server has a password', async () => {
  await protect('server')
  expect(await shownAt('alertmanager', 'OfServer')).toEqual([])
  expect(await shownAt('server', 'OfServer', login)).toEqual(['Expression', 'Name'])
  const refusal = await fetch(ports.alertmanager.url + incidents)
  expect([refusal.status, await refusal.text()]).toEqual([
    403,
    expect.stringContaining('request incidents at its address'),
  ])
  expect((await get('server', incidents, login)).data.total).toBe(3)
})
