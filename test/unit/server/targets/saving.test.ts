// Adding, replacing, listing and removing checks.
import { chmodSync, globSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { SharedTargets } from '../../../../src/config/node/shared-targets.ts'
import { hashCronToken } from '../../../../src/ingest/checks/cron-token.ts'
import { crontabLine } from '../../../../src/server/targets/mod.ts'
import { installationWith, olderInit } from '../../../support/checks/installation.ts'

const site = 'http://127.0.0.1:1/shop'
const day = 86_400_000

function setUp() {
  const home = installationWith({ ...olderInit, 'promhive.flags': '--web.external-url=https://monitor.example/p' })
  const checkFiles = () => globSync('targets/checks/*.yml', { cwd: home.directory })
  return { ...home, checkFiles, labels: () => checkFiles().map((name) => parse(home.read(name))[0].labels) }
}

it.each([
  ['tcp://db1', {}, 'give a host and a port'],
  ['ping://-f', {}, 'give only a host'],
  ['tcp://kim:secret@db1:1', {}, /^(?!.*secret)/],
  ['cron://backup', {}, '"every"'],
  ['cron://a/b', { every: day }, 'give a name'],
  ['tcp://127.0.0.1:1', { keyword: 'a' }, 'no option "keyword"'],
  ['127.0.0.1:1', { every: day }, 'an option of checks'],
  [site, { keyword: '' }, 'empty keyword'],
  [site, { status: '40x' }, 'no HTTP status'],
  ['tcp://127.0.0.1:1', { job: 'sites' }, 'only they'],
])('refuses %s with %j', async (target, flags, message) => {
  const home = setUp()
  const before = home.snapshot()
  await expect(home.add(target, flags)).rejects.toThrow(message)
  expect(home.snapshot()).toEqual(before)
})

it('a changed target keeps the permissions of its file', async () => {
  const home = setUp()
  await home.add('cron://backup', { every: day })
  const path = home.at(home.checkFiles()[0])
  chmodSync(path, 0o600)
  await home.add('cron://backup', { every: 2 * day, replace: true })
  expect([home.labels()[0].__promhive_check_every__, statSync(path).mode & 0o777]).toEqual(['2d', 0o600])
})

it('says when the first report of a cron job is due', async () => {
  const output = await setUp().add('cron://backup', { schedule: '0 4 * * *', timezone: 'Asia/Tokyo', grace: 600_000 })
  expect(output).toMatch(/first report arrives by \d{4}-\d\d-\d\d 04:10 \(Asia\/Tokyo\)\.\n/)
})

it.each([
  ['--web.listen-address=127.0.0.1:9091', /user add .*\n  promhive start --save --web.listen-address=:9091\n/],
  ['--web.listen-address=127.0.0.1:9091\n--web.access.file=access.yml', /run:\n\n  promhive start --save/],
  ['--web.listen-address=:9091', /that machine reaches this server\.\n(?!So far)/],
])('with %j, says how a cron job on another machine can report', async (flags, advice) => {
  const home = installationWith({ ...olderInit, 'promhive.flags': flags })
  expect(await home.add('cron://backup', { every: day })).toMatch(advice)
})

it('stores only the hash of a token, and keeps it and added labels through a change', async () => {
  const home = setUp()
  const output = await home.add('cron://backup', { every: day })
  const [, token] =
    /0 4 \* \* \* YOUR-COMMAND; .*curl .*token=(\w+).* https:\/\/monitor.example\/p\/api\/v1\/cron\/backup/.exec(output)
  expect(JSON.stringify(home.snapshot())).not.toContain(token)

  const [file] = home.checkFiles()
  home.write(file, `${home.read(file)}    team: db\n`)
  expect(await home.add('cron://backup', { every: day })).toMatch(/already in.*\n.*stays valid/)
  await expect(home.add('cron://backup', { every: 2 * day, name: 'other' })).rejects.toThrow('--replace')
  expect(await home.add('cron://backup', { every: 2 * day, name: 'nightly', replace: true })).not.toContain('token=')
  expect(home.labels()).toMatchObject([
    {
      team: 'db',
      instance: 'nightly',
      __promhive_check_every__: '2d',
      __promhive_check_token_sha256__: hashCronToken(token),
    },
  ])
  expect(await home.list()).toMatch(
    /^nightly +checks +cron:\/\/backup +\S+ +--every=2d --timezone=\S+ --grace=2h --team=db$/m,
  )
})

it.each(['"a": #b\n- c', 'Grüße \u0085\u2028\u007f\ufeff 🛒', '{{ .X }} ${env:HOME}'])(
  'keeps the keyword %j',
  async (keyword) => {
    const home = setUp()
    await home.add(site, { keyword })
    expect(home.labels()[0].__promhive_check_keyword__).toBe(keyword)
    expect(await home.add(site, { keyword })).toContain('already in')
  },
)

it.each([
  [site, 'shop', { keyword: 'a' }],
  [`${site}?token=a`, 'shop-2.0', {}],
  ['tcp://127.0.0.1:1', 'db', {}],
  ['cron://backup', 'nightly', { every: day }],
])('replaces %s by its name %s', async (target, name, flags) => {
  const home = setUp()
  await home.add(target, { name, ...flags })
  const addresses = () => home.checkFiles().flatMap((file) => parse(home.read(file))[0].targets)
  const before = addresses()
  expect(await home.add(name, { replace: true, team: 'shop', ...flags })).toContain(`Changed ${name}`)
  await home.add(name, { replace: true, name: 'other', ...flags })
  expect([addresses(), home.labels()]).toMatchObject([before, [{ instance: 'other', team: 'shop' }]])
})

it.each([
  [`${site}?token=a`, 'shop', { keyword: 'a', downAfter: '1m', user: 'kim' }],
  [`${site}?token=a`, `${site}?token=a`, { keyword: 'a', user: 'kim' }],
  ['tcp://127.0.0.1:1', 'tcp://127.0.0.1:1', { severity: 'warning' }],
  ['cron://backup', 'cron://backup', { every: day }],
  ['127.0.0.1:1', '127.0.0.1:1', { job: 'node', downAfter: '1m' }],
  ['127.0.0.1:1', 'shop', { job: 'node', downAfter: '1m' }],
])('changes nothing else if %s, given as %s, only gets a team', async (target, given, flags) => {
  const home = setUp()
  writeFileSync(home.at('password'), 'hidden')
  await home.add(target, { name: 'shop', ...flags, ...('user' in flags && { passwordFile: home.at('password') }) })
  const secrets = () => globSync('targets/checks/*.secret', { cwd: home.directory }).map((file) => home.read(file))
  const before = [await home.list(), secrets()]
  await home.add(given, { replace: true, team: 'pay' })
  expect(await home.list()).toContain('--team=pay')
  await home.add(given, { replace: true, team: 'none' })
  expect([await home.list(), secrets()]).toEqual(before)
})

async function withShop() {
  const home = setUp()
  writeFileSync(home.at('password'), 'hidden')
  await home.add('tcp://127.0.0.2:1', { name: 'router' })
  const login = { user: 'kim', passwordFile: home.at('password') }
  await home.add(site, { name: 'shop', keyword: 'a', team: 'pay', downAfter: '1m', objective: '99', ...login })
  return { ...home, options: async () => /^.*\/shop +\S+ +(.*)$/m.exec(await home.list())![1] }
}

it.each([
  [{ objective: '99.9' }, '--keyword=a (with secrets) --team=pay --down-after=1m --objective=99.9', '--objective=99'],
  [{ objective: 'none' }, '--keyword=a (with secrets) --team=pay --down-after=1m', '--objective=99'],
  [
    { behind: 'router' },
    '--keyword=a (with secrets) --team=pay --down-after=1m --behind=router --objective=99',
    undefined,
  ],
  [{ name: 'other' }, '--keyword=a (with secrets) --team=pay --down-after=1m --objective=99', '--name=shop'],
  [{ name: 'none' }, '--keyword=a (with secrets) --team=pay --down-after=1m --objective=99', '--name=shop'],
  [{ status: '401' }, '--keyword=a --status=401 (with secrets) --team=pay --down-after=1m --objective=99', undefined],
  [{}, '--keyword=a (with secrets) --team=pay --down-after=1m --objective=99', undefined],
])('--replace with %j leaves %s, and names what is gone', async (flags, options, lost) => {
  const home = await withShop()
  const output = await home.add(site, { replace: true, ...flags })
  expect([await home.options(), /no longer has (.*)/.exec(output)?.[1]]).toEqual([options, lost])
})

it('gives no login to another site, and says so', async () => {
  const home = await withShop()
  const output = await home.add('http://127.0.0.1:2/shop', { replace: true, name: 'shop', keyword: 'a' })
  expect(output).toContain('no longer sends its login or headers: authorization')
  expect(output).toContain(`shop no longer has the address ${site}`)
  expect(await home.options()).toBe('--keyword=a --team=pay --down-after=1m --objective=99')
})

it('keeps the proxy of a check that gets a keyword', async () => {
  const home = setUp()
  const page = 'http://shop.invalid/a'
  await home.add(page, { proxy: 'http://127.0.0.1:1' })
  expect(await home.add(page, { replace: true, keyword: 'a' })).not.toContain('no longer')
  expect(await home.list()).toContain('(with secrets)')
})

it.each([
  ['shop', 'http://shop.invalid/a'],
  ['http://shop.invalid/metrics', 'http://shop.invalid/metrics'],
])('gives a proxy to the check %s, and takes it away', async (target, page) => {
  const home = setUp()
  await home.add(page, { name: 'shop', keyword: 'a', proxy: 'http://127.0.0.1:1' })
  await home.add(target, { replace: true, proxy: 'http://127.0.0.1:2' })
  const secrets = globSync(home.at('targets/checks/*.secret')).map((file) => readFileSync(file, 'utf8'))
  expect(secrets).toEqual([expect.stringContaining('http://127.0.0.1:2/')])
  expect(await home.add(target, { replace: true, proxy: 'none' })).toContain('no longer uses its proxy')
})

it('keeps the time zone of a cron job with a new schedule, and its schedule with a new severity', async () => {
  const home = setUp()
  await home.add('cron://backup', { schedule: '0 4 * * *', timezone: 'Asia/Tokyo' })
  await home.add('cron://backup', { replace: true, schedule: '0 5 * * *' })
  await home.add('cron://backup', { replace: true, severity: 'warning' })
  expect(await home.list()).toMatch(/--schedule='0 5 \* \* \*' --timezone=Asia\/Tokyo .*--severity=warning/)
})

it('keeps the settings of a machine that gets a parent or a name', async () => {
  const home = setUp()
  await home.add('tcp://127.0.0.2:1', { name: 'router' })
  await home.add('127.0.0.1:1', { name: 'db1', job: 'node', diskPercent: '97' })
  await home.add('db1', { replace: true, behind: 'router' })
  await home.add('db1', { replace: true, name: 'db2' })
  expect(await home.list()).toMatch(/^db2:1 +node .*--behind=router --disk-percent=97$/m)
})

it('has several checks of one URL under different names, and removes them one by one', async () => {
  const home = setUp()
  await home.add(site, { keyword: 'cart' })
  await expect(home.add(site, { keyword: 'price' })).rejects.toThrow('other options')
  await home.add(site, { keyword: 'price', name: 'prices' })
  expect(await home.remove(site)).toBe(`Removed ${site}`)
  expect(await home.remove('prices')).toBe('Removed prices')
  expect(home.checkFiles()).toEqual([])
})

it('replaces a site of the blackbox exporter by a check', async () => {
  const home = setUp()
  await home.add(site)
  await home.add(site, { keyword: 'cart', replace: true })
  expect((await home.list()).match(/targets\/\w+/g)).toEqual(['targets/checks'])
})

it('checks and removes a page whose path is /metrics', async () => {
  const home = setUp()
  await home.add('http://127.0.0.1:1/metrics', { status: '401' })
  expect(await home.remove('http://127.0.0.1:1/metrics')).toContain('Removed')
})

it("ties a check of loopback to its node, also through another node's change, but not a cron job", async () => {
  const home = setUp()
  new SharedTargets(home.directory).mark('first')
  expect(await home.add('cron://localhost', { every: day })).toContain('Only this node of the hive has the change')
  expect(await home.add('tcp://127.0.0.1:1', { name: 'db' })).not.toContain('Only this node')

  new SharedTargets(home.directory).mark('second')
  await home.add('tcp://127.0.0.1:2', { name: 'db', replace: true })
  const nodes = home.labels().map((labels) => String(labels.__promhive_node__))
  expect(nodes.sort()).toEqual(['first', 'undefined'])
})

it.each([
  [300_000, '*/5 * * * *'],
  [day / 4, '0 */6 * * *'],
  [420_000, 'YOUR-SCHEDULE'],
])('suggests for %d ms the schedule %s', (everyMs, schedule) => {
  const line = crontabLine({ name: 'a', timing: { kind: 'interval', everyMs } }, 'http://host/a%20b', 'token')
  expect(line.split(' YOUR-COMMAND')[0]).toBe(schedule)
  expect(line).toContain('a\\%20b')
})

it('keeps the token of a cron job at a new address, and records the old name', async () => {
  const home = setUp()
  await home.add('cron://backup', { every: day, name: 'db' })
  const [{ __promhive_check_token_sha256__ }] = home.labels()

  expect(await home.add('cron://nightly', { every: day, name: 'db', replace: true })).not.toContain('token=')
  await home.add('cron://dump', { every: day, name: 'db', replace: true })
  expect(home.labels()).toMatchObject([
    { __promhive_check_token_sha256__, __promhive_former_cron_names__: 'backup,nightly' },
  ])
  expect(await home.list()).not.toContain('nightly')
})

it('records the time zone of this machine, but accepts a job without one as the same', async () => {
  const home = setUp()
  expect(await home.add('cron://backup', { schedule: '0 4 * * 1-5' })).toContain('  0 4 * * 1-5 YOUR-COMMAND; ')
  expect(home.labels()).toMatchObject([{ __promhive_timezone__: new Intl.DateTimeFormat().resolvedOptions().timeZone }])

  const [file] = home.checkFiles()
  home.write(file, home.read(file).replace(/.*__promhive_timezone__.*\n/, ''))
  expect(await home.add('cron://backup', { schedule: '0 4 * * 1-5' })).toContain('already in')
})
