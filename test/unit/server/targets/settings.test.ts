// The settings of added targets, their machines and parents, and what a change of a name does to them.
import { globSync } from 'node:fs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { SharedTargets } from '../../../../src/config/node/shared-targets.ts'
import { checksJobYaml, machinesJobYaml, asListItem } from '../../../../src/server/targets/jobs.ts'
import { recentlyRemoved } from '../../../../src/server/targets/tombstones.ts'
import { installationWith } from '../../../support/checks/installation.ts'
import { Exporter } from '../../../support/exporter.ts'

const site = 'http://127.0.0.1:1/shop'
const day = 86_400_000
const behind = '__promhive_behind__'

function setUp(flags = '') {
  const jobs = [machinesJobYaml, checksJobYaml()].map(asListItem).join('')
  const home = installationWith({
    'prometheus.yml': `global: { scrape_interval: 15s }\nrule_files: [rules/*.yml]\nscrape_configs:\n${jobs}`,
    'promhive.flags': flags,
    'targets/machines/.keep': '',
    'targets/checks/.keep': '',
  })
  const files = (pattern = '*.yml') => globSync(`targets/*/${pattern}`, { cwd: home.directory }).sort()
  /** The labels of each target, by its name. */
  const targets = () =>
    Object.fromEntries(
      files().map((file) => {
        const [{ targets: addresses, labels }] = parse(home.read(file))
        return [labels.instance ?? addresses[0], labels]
      }),
    )
  const labelOfEach = (name: string) =>
    Object.fromEntries(Object.entries(targets()).map(([instance, labels]) => [instance, labels[name]]))
  const formerNames = (instance: string) => JSON.parse(targets()[instance].__promhive_former_names__ ?? '[]')
  const removed = (...names: string[]) => recentlyRemoved(names, home.at('prometheus.yml'), Date.now())
  return { ...home, files, targets, labelOfEach, formerNames, removed }
}

async function startExporter(metric: string, delayMs = 0): Promise<number> {
  const exporter = await Exporter.start((_, response) => void setTimeout(() => response.end(`${metric} 1\n`), delayMs))
  onTestFinished(() => exporter.stop())
  return Number(exporter.address.split(':')[1])
}

describe('a team', () => {
  it('is a label that a change keeps, until it gives another team or none', async () => {
    const home = setUp()
    await home.add(site, { team: 'shop' })
    expect(await home.list()).toContain('--team=shop')
    await expect(home.add(site, { team: 'ops' })).rejects.toThrow('--replace')
    await expect(home.add(site, { team: 'none' })).rejects.toThrow('--replace')

    await home.add(site, { replace: true, downAfter: '1m' })
    expect([home.targets()[site].team, home.formerNames(site)]).toEqual(['shop', []])
    await home.add(site, { replace: true, team: 'ops' })
    expect(home.targets()[site].team).toBe('ops')
    await home.add(site, { replace: true, team: 'none' })
    expect(home.targets()[site].team).toBeUndefined()
    expect(home.formerNames(site)).toMatchObject([{ team: 'shop' }, { team: 'ops' }])
  })

  it('is given to all exporters of a machine', async () => {
    const home = setUp()
    await home.add('127.0.0.1:1', { name: 'db1', job: 'node' })
    await home.add('127.0.0.1:2', { name: 'db1', job: 'postgres', team: 'ops' })
    await home.add('db1', { replace: true, team: 'shop' })
    expect(home.labelOfEach('team')).toEqual({ 'db1:1': 'shop', 'db1:2': 'shop' })
  })

  it('is that of its machine for a new exporter, unless that is given or ambiguous', async () => {
    const home = setUp()
    await home.add('127.0.0.1:1', { name: 'db1', job: 'node', team: 'shop' })
    expect(await home.add('127.0.0.1:2')).toContain('has the team shop')
    await home.add(site)
    await home.add('127.0.0.1:3', { team: 'none' })
    await home.add('127.0.0.1:4')
    expect(home.labelOfEach('team')).toEqual({ 'db1:1': 'shop', '127.0.0.1:2': 'shop' })
  })

  it.each(['', ' shop', 'a\nb', 'x'.repeat(101)])('cannot be %j', (team) =>
    expect(setUp().add(site, { team })).rejects.toThrow('for a team'),
  )
})

describe('settings', () => {
  it.each([
    ['cron://a', { every: day, downAfter: '1m' }, 'no setting "down-after"'],
    ['cron://a', { every: day, interval: '1m' }, 'no setting "interval"'],
    ['127.0.0.1:1', { slowAbove: '1s' }, 'no setting "slow-above"'],
    [site, { diskPercent: '90' }, 'no setting "disk-percent"'],
    ['127.0.0.1:1', { diskPercent: '90' }, 'has no node exporter'],
    ['127.0.0.1:1', { job: 'node', diskPercent: '101' }, 'from 1 to 100'],
    [site, { severity: 'crit' }, 'one of critical, warning, info'],
    [site, { downAfter: '' }, 'must be a duration'],
    [site, { timeout: '20s' }, 'longer than the interval of 15s'],
    [site, { interval: '5m' }, 'lookback'],
    [site, { interval: '4m', timeout: '2m' }, 'lookback'],
    [site, { slowAbove: '10s' }, 'less than the timeout'],
    [site, { objective: '100' }, 'allows no failure at all'],
    [site, { objective: '0.999' }, 'Give 99.9'],
    ['cron://a', { every: day, objective: '99' }, 'no setting "objective"'],
    [site, { behind: 'ruter' }, 'no machine or target has that name'],
  ])('refuses %s with %j', async (target, flags, message) => {
    const home = setUp()
    await expect(home.add(target, flags)).rejects.toThrow(message)
    expect(home.files()).toEqual([])
  })

  it('writes and lists them, and shortens the timeout of the job to a short interval', async () => {
    const home = setUp()
    await home.add(site, {
      downAfter: '90s',
      interval: '5s',
      severity: 'warning',
      slowAbove: '500ms',
      objective: '99,9 %',
    })
    expect(home.targets()[site]).toMatchObject({
      __promhive_down_after__: '1m30s',
      __scrape_interval__: '5s',
      __scrape_timeout__: '5s',
      __promhive_severity__: 'warning',
      __promhive_slow_above__: '500ms',
      __promhive_objective__: '99.9',
    })
    expect(await home.list()).toContain(
      '--down-after=1m30s --interval=5s --severity=warning --slow-above=500ms --objective=99.9',
    )
  })

  it("allows the interval that the server's lookback does", async () => {
    const home = setUp('--query.lookback-delta=15m')
    await home.add(site, { interval: '10m' })
    expect(home.targets()[site].__scrape_interval__).toBe('10m')
  })

  it('does not ignore them for a target that exists', async () => {
    const home = setUp()
    await home.add(site, { downAfter: '1m' })
    expect(await home.add(site, { downAfter: '60s' })).toContain('already in')
    await expect(home.add(site, { downAfter: '2m' })).rejects.toThrow('--replace')
    await expect(home.add(site, { machine: 'web1' })).rejects.toThrow('--replace')
  })

  it("says if the user's own rule ignores one", async () => {
    const home = setUp()
    expect(await home.add(site, { downAfter: '1m' })).not.toContain('no effect')
    home.write('rules/own.yml', 'groups: [{ name: own, rules: [{ alert: SiteDown, expr: probe_success == 0 }] }]')
    expect(await home.add(site, { downAfter: '2m', replace: true })).toMatch(/"down-after" has no effect.*own\.yml/)
  })

  it.each(['127.0.0.1:PORT', 'http://127.0.0.1:PORT/page'])('tries %s with its timeout', async (pattern) => {
    const target = pattern.replace('PORT', String(await startExporter('a', 200)))
    await expect(setUp().add(target, { timeout: '20ms', force: false })).rejects.toThrow('--force')
  })

  it('changes all exporters of a machine, also one that is down, and they keep their names and jobs', async () => {
    const home = setUp()
    const port = await startExporter('node_load1')
    await home.add('127.0.0.1', { name: 'db1', ports: [port] })
    await home.add('127.0.0.1:1', { name: 'db1', job: 'shop' })
    await home.add('db1', { replace: true, downAfter: '1m', diskPercent: '95%' })

    const common = { machine: 'db1', __promhive_down_after__: '1m' }
    expect(home.targets()).toEqual({
      [`db1:${port}`]: { ...common, job: 'node', instance: `db1:${port}`, __promhive_disk_percent__: '95' },
      'db1:1': { ...common, job: 'shop', instance: 'db1:1' },
    })
  })
})

describe('the label machine', () => {
  it('is that of the machine with the same host, or else the host, except for sites and cron jobs', async () => {
    const home = setUp()
    await home.add('127.0.0.1:1', { name: 'db1' })
    for (const target of ['127.0.0.1:2', site, 'tcp://localhost:1', 'tcp://127.0.0.2:1', 'http://127.0.0.3:1/a'])
      await home.add(target)
    await home.add('cron://db1', { every: day })
    await home.add('cron://dump', { every: day, machine: 'db1' })
    await home.add('tcp://127.0.0.1:2', { machine: 'none' })

    expect(home.labelOfEach('machine')).toEqual({
      'db1:1': 'db1',
      '127.0.0.1:2': 'db1',
      [site]: 'db1',
      'tcp://localhost:1': 'db1',
      'tcp://127.0.0.2:1': '127.0.0.2',
      'cron://dump': 'db1',
    })
  })

  it('is not given to a target of an earlier release by a change of its settings', async () => {
    const home = setUp()
    home.write('targets/machines/old.yml', "- targets: ['127.0.0.1:1']\n  labels: { job: node, instance: 'db1:1' }\n")
    await home.add('127.0.0.1', { replace: true, downAfter: '1m' })
    expect(home.targets()).toEqual({ 'db1:1': { job: 'node', instance: 'db1:1', __promhive_down_after__: '1m' } })
  })
})

describe('a parent', () => {
  async function withRouter() {
    const home = setUp()
    await home.add('tcp://127.0.0.2:1', { name: 'router' })
    await home.add('127.0.0.3:1', { name: 'web1', job: 'node', behind: 'router' })
    await home.add(site, { behind: 'web1' })
    return home
  }

  it('cannot be behind what is behind it, or behind its own machine', async () => {
    const home = await withRouter()
    const before = home.snapshot()
    await expect(home.add('tcp://127.0.0.2:1', { name: 'router', behind: site, replace: true })).rejects.toThrow(
      `router → ${site} → web1 → router`,
    )
    await expect(home.add('tcp://127.0.0.3:2', { behind: 'web1' })).rejects.toThrow('behind itself')
    expect(home.snapshot()).toEqual(before)
  })

  it('is followed through a rename', async () => {
    const home = await withRouter()
    await home.add('tcp://127.0.0.2:1', { name: 'gateway', replace: true })
    await home.add('web1', { name: 'web2', behind: 'gateway', replace: true })
    expect(home.labelOfEach(behind)).toEqual({ 'web2:1': 'gateway', [site]: 'web2' })
    expect(home.formerNames(site)).toEqual([])
  })

  it('leaves nothing to a later target of its name', async () => {
    const home = await withRouter()
    expect(await home.remove('router')).toContain('now page by themselves: web1:1')
    expect(home.labelOfEach(behind)).toEqual({ [site]: 'web1' })
  })
})

describe('a rename', () => {
  it('is one write without a tombstone, and records at most ten former names', async () => {
    const home = setUp()
    await home.add('tcp://127.0.0.1:1', { name: 'name0' })
    const files = home.files('*')
    for (let n = 1; n <= 11; n++) await home.add('tcp://127.0.0.1:1', { name: `name${n}`, replace: true })

    expect(home.files('*')).toEqual(files)
    expect(home.formerNames('name11')).toHaveLength(10)
    expect(home.formerNames('name11').at(-1)).toEqual({
      job: 'checks',
      instance: 'name10',
      machine: '127.0.0.1',
      untilMs: expect.any(Number),
    })
  })

  it('of a node exporter renames its machine, with all exporters and checks', async () => {
    const home = setUp()
    await home.add('127.0.0.1:1', { name: 'db1', job: 'node' })
    await home.add('127.0.0.1:2', { name: 'db1' })
    await home.add('127.0.0.1:3', { name: 'shop' })
    await home.add(site)
    await home.add('127.0.0.1:1', { name: 'db2', job: 'node', replace: true })

    expect(home.labelOfEach('machine')).toEqual({ 'db2:1': 'db2', 'db2:2': 'db2', 'shop:3': 'db2', [site]: 'db2' })
    expect(home.formerNames('db2:2')).toMatchObject([{ job: 'port-2', instance: 'db1:2', machine: 'db1' }])
    expect(home.formerNames(site)).toMatchObject([{ job: 'sites', instance: site, machine: 'db1' }])
  })

  it('frees the name, whose next target has its own secrets and is removed alone, also on another node', async () => {
    const [home, other] = [setUp(), setUp()]
    const share = () => new SharedTargets(other.directory).merge(new SharedTargets(home.directory).scan())
    await home.add(`${site}?token=a`, { name: 'shop' })
    await home.add(`${site}?token=a`, { name: 'old-shop', replace: true })
    await home.add(`${site}?token=b`, { name: 'shop' })

    const secretOf = (name: string) =>
      home.read(`targets/checks/${home.targets()[name].__promhive_check_secret_file__}`)
    expect([secretOf('old-shop'), secretOf('shop')]).toEqual([
      expect.stringContaining('=a'),
      expect.stringContaining('=b'),
    ])
    expect(home.formerNames('shop')).toEqual([])
    expect(home.removed('shop', 'old-shop')).toEqual([])

    await home.remove('shop')
    share()
    expect(Object.keys(other.targets())).toEqual(['old-shop'])
    expect(other.removed('shop', 'old-shop')).toEqual(['shop'])

    await home.remove('old-shop')
    expect(home.removed('old-shop')).toEqual(['old-shop'])
  })
})
