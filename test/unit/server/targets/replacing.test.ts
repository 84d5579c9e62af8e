// What `promhive add --replace` and the form keep of a target.
import { globSync } from 'node:fs'
import { expect, it } from 'vitest'
import { parse } from 'yaml'
import { targetContext } from '../../../../src/cli/add/context.ts'
import { findInstallation } from '../../../../src/cli/init/installation.ts'
import { nodeConfigFiles } from '../../../../src/server/prometheus/config-files.ts'
import { TargetEditor } from '../../../../src/server/targets/api-editor.ts'
import { installationWith, olderInit } from '../../../support/checks/installation.ts'

const site = 'https://127.0.0.1:1/shop'
const hour = 3_600_000

async function withTarget(target: string, flags = {}) {
  const home = installationWith(olderInit)
  await home.add(target, { name: 'shop', ...flags })
  const file = () => globSync('targets/*/*.yml', { cwd: home.directory }).find((name) => name.includes('shop'))!
  const labels = () => parse(home.read(file()))[0].labels
  /** Returns what the command says that the target no longer has. */
  const replace = async (given: string, changes = {}) =>
    /no longer has (.*)/.exec(await home.add(given, { replace: true, ...changes }))?.[1]
  /** Saves the form as it opens, with one more setting. */
  const saveForm = async (changes: object) => {
    const installation = findInstallation(home.directory, nodeConfigFiles, 'config.file')
    const { configFile, ports } = targetContext(installation, nodeConfigFiles, 'write')
    const settings = { flags: installation.flags, configFile, externalUrl: 'http://127.0.0.1:1' }
    const editor = new TargetEditor({ settings, trialPorts: ports })
    const [old] = (await editor.list()).targets
    const request = { settings: { ...old.settings, ...changes }, isForced: true, renewsToken: false }
    await editor.change(old, request, new AbortController().signal)
  }
  return { ...home, file, labels, replace, saveForm }
}

it.each([
  [site, { keyword: 'a', status: '401', insecure: true }, { keyword: 'b' }, '--keyword=a'],
  [site, { keyword: 'a', status: '401', insecure: true }, { name: 'other' }, '--name=shop'],
  [site, { keyword: 'a', insecure: true }, { insecure: false }, '--insecure'],
  ['http://127.0.0.1:1/metrics', { keyword: 'a' }, { name: 'other' }, '--name=shop'],
  ['tls://127.0.0.1:1', { job: 'db', insecure: true }, { name: 'other' }, '--name=shop'],
  ['tcp://127.0.0.1:1', { job: 'db' }, { job: 'none' }, '--job=db'],
  ['cron://a', { every: hour, grace: 3 * hour, job: 'db' }, { schedule: '0 4 * * *' }, '--every=1h'],
  ['cron://a', { schedule: '0 4 * * *' }, { grace: 3 * hour }, '--grace=2h'],
  ['cron://a', { every: 24 * hour }, { every: hour }, '--every=1d --grace=2h'],
  ['127.0.0.1:1', { job: 'node' }, { name: 'other' }, '--name=shop --machine=shop'],
  ['127.0.0.1:1', { job: 'node' }, {}, undefined],
  ['127.0.0.1:1', { job: 'node' }, { job: 'none' }, undefined],
  ['https://127.0.0.1:1/metrics', { job: 'node' }, { job: 'db' }, '--job=node'],
])('%s with %j, replaced with %j, loses only %s', async (target, flags, changes, lost) => {
  const home = await withTarget(target, flags)
  expect(await home.replace(target, changes)).toEqual(lost)
})

it('keeps the job, scheme and path of an exporter that moves while it is down', async () => {
  const home = await withTarget('https://127.0.0.1:1/a/metrics', { job: 'node' })
  const before = home.labels()
  await home.replace('127.0.0.2:1', { name: 'shop' })
  expect(await home.list()).toContain('127.0.0.2:1')
  expect(home.labels()).toEqual(before)
})

it('checks the certificate of another host again, which could otherwise get a login unverified', async () => {
  const home = await withTarget(site, { keyword: 'a', insecure: true })
  expect(await home.replace('https://127.0.0.1:2/', { name: 'shop' })).toBe(`the address ${site}`)
  expect(await home.replace('https://127.0.0.2:2/', { name: 'shop' })).toMatch(/^the address \S+ --insecure$/)
})

it.each([
  [site, { keyword: 'a', status: '401', insecure: true, downAfter: '1m' }],
  ['tcp://127.0.0.1:1', { job: 'db' }],
])('lets the form remove the options of %s', async (target, flags) => {
  const home = await withTarget(target, flags)
  await home.saveForm(Object.fromEntries(Object.keys(flags).map((name) => [name, undefined])))
  expect(JSON.stringify({ ...home.labels(), __promhive_former_names__: '' })).not.toMatch(
    /keyword|status|insecure|down_after|"db"/,
  )
})

it('gives another kind of check none of the old options', async () => {
  const home = await withTarget(site, { keyword: 'a', insecure: true })
  expect(await home.replace('tcp://127.0.0.1:1', { name: 'shop' })).toBe(`the address ${site} --keyword=a --insecure`)
})

it.each([
  [site, { keyword: 'a' }, /job: .*/, 'job: web'],
  [site, { keyword: 'a' }, /job: .*/, ''],
  [site, {}, /instance: .*/, '$&\n    job: web'],
  ['tcp://127.0.0.1:1', { job: 'db' }, /job: .*/, 'job: shop/db'],
  ['127.0.0.1:1', {}, /job: .*/, 'job: my shop'],
  ['127.0.0.1:1', {}, /job: .*/, ''],
  ['127.0.0.1:1', {}, /instance: .*/, 'instance: shop'],
  ['tcp://127.0.0.1:1', {}, /instance: .*/, 'instance: shop/db'],
])('%s with %j keeps its series after %s was edited to %j', async (target, flags, pattern, line) => {
  const home = await withTarget(target, flags)
  home.write(home.file(), home.read(home.file()).replace(pattern, line))
  const { job, instance } = home.labels()
  await home.replace(target, { downAfter: '1m' })
  await home.saveForm({ downAfter: '2m' })
  const after = home.labels()
  expect([after.job, after.instance, after.__promhive_former_names__]).toEqual([job, instance, undefined])
})
