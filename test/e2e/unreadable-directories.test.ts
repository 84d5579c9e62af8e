// Directories of rules, jobs and templates lose their read permission. LAUNCHER=… tests another release.
import { spawnSync } from 'node:child_process'
import { chmodSync, mkdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { freePort } from '../support/processes.ts'
import { node, program, ServerHome, type Server } from '../support/server.ts'

const launcher = process.env['LAUNCHER'] ?? program
/** Root ignores permissions, unless it gives up these capabilities. */
const dropped = '-dac_override,-dac_read_search'
const wrap = process.getuid?.() === 0 ? ['setpriv', `--bounding-set=${dropped}`, `--inh-caps=${dropped}`] : []

const rules = (name: string): string => `groups: [{ name: ${name}, rules: [{ alert: Down, expr: up == 0 }] }]`
const config = {
  rule_files: [
    'rules/*.yml',
    'named/rules.yml',
    'teams/{shop,shop-eu}/*.yml',
    'sites/??/rules.{yml,yaml}',
    '{{db,web}/prod,racks/{1..3}}/*.yml',
  ],
  scrape_config_files: ['jobs/*.yml'],
}
const files = {
  'rules/a.yml': rules('plain'),
  'named/rules.yml': rules('named'),
  'teams/shop-eu/a.yml': rules('shop'),
  'teams/shop/notes.txt': '',
  'sites/eu/rules.yml': rules('eu'),
  'db/prod/a.yml': rules('db'),
  'racks/2/a.yml': rules('rack'),
  'jobs/a.yml': 'scrape_configs: [{ job_name: a }]',
  'templates/a.tmpl': '{{ define "title" }}Down{{ end }}',
  'alertmanager.yml': "{ templates: ['templates/*.tmpl'], route: { receiver: none }, receivers: [{ name: none }] }",
}
const allGroups = ['db', 'eu', 'named', 'plain', 'rack', 'shop']

let home: ServerHome
let server: Server
let alertmanager: string

async function start(): Promise<void> {
  alertmanager = `127.0.0.1:${await freePort()}`
  server = await home.start(
    '--web.enable-lifecycle',
    `--alertmanager.config.file=${home.path}/alertmanager.yml`,
    `--alertmanager.web.listen-address=${alertmanager}`,
  )
}

function deny(directory: string, mode = 0): void {
  chmodSync(join(home.path, directory), mode)
  onTestFinished(() => chmodSync(join(home.path, directory), 0o755))
}

const reload = (address = server.address) => fetch(`http://${address}/-/reload`, { method: 'POST' })
const groups = async () => (await server.api('rules')).groups.map(({ name }) => name).sort()

function checkConfig(...flags: string[]): number | null {
  const [command, ...words] = [...wrap, node, launcher, 'tool', 'check', 'config', ...flags, 'prometheus.yml']
  return spawnSync(command, words, { cwd: home.path }).status
}

beforeAll(async () => {
  home = new ServerHome({ config: JSON.stringify(config), launcher, wrap: () => wrap })
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(home.path, name)), { recursive: true })
    home.write(name, text)
  }
  await start()
})

afterAll(async () => {
  await server?.stop()
  home.remove()
})

it('check config fails only with --lint-fatal', () => {
  expect(checkConfig('--lint-fatal')).toBe(0)

  deny('rules')
  expect({ plain: checkConfig(), fatal: checkConfig('--lint-fatal') }).toEqual({ plain: 0, fatal: 3 })
})

describe('a reload', () => {
  const directories = ['rules', 'named', 'teams/shop-eu', 'sites/eu', 'db', 'db/prod', 'racks', 'racks/2', 'jobs']

  it.each(directories)('fails if it would lose %s/', async (directory) => {
    expect((await reload()).status).toBe(200)

    deny(directory)
    const response = await reload()
    expect(response.status).toBe(500)
    expect(await response.text()).toContain(join(home.path, directory))
    expect(await groups()).toEqual(allGroups)
    expect(await server.metric('prometheus_config_last_reload_successful')).toBe(0)
  })

  it('fails if a directory on the way can be listed, but not entered', async () => {
    deny('teams', 0o644)

    expect((await reload()).status).toBe(500)
    expect(await groups()).toEqual(allGroups)
  })

  it('fails each time that it would lose templates', async () => {
    expect((await reload(alertmanager)).status).toBe(200)

    deny('templates')
    expect((await reload(alertmanager)).status).toBe(500)
    expect((await reload(alertmanager)).status).toBe(500)
  })

  it('drops a removed file beside an unreadable directory without rules', async () => {
    deny('teams/shop')
    rmSync(join(home.path, 'teams/shop-eu/a.yml'))

    expect((await reload()).status).toBe(200)
    expect(await groups()).toEqual(['db', 'eu', 'named', 'plain', 'rack'])
  })
})

it('a start only warns, and later reloads succeed', async () => {
  await server.stop()
  deny('rules')
  deny('templates')
  await start()

  await expect.poll(() => server.log).toContain('rules/*.yml may be missing')
  await expect.poll(() => server.log).toContain('templates/*.tmpl may be missing')
  expect((await reload()).status).toBe(200)
  expect((await reload(alertmanager)).status).toBe(200)
})
