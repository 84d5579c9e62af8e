import { expect, it } from 'vitest'
import { findCheck, isAbout, targetOf } from '../../../../src/analysis/status-page/chosen-checks.ts'
import { readListenAddress } from '../../../../src/analysis/status-page/input.ts'
import { Notes } from '../../../../src/analysis/status-page/notes.ts'
import { isInUse, openStatusPageRecords } from '../../../../src/analysis/status-page/records.ts'
import { Services } from '../../../../src/analysis/status-page/services.ts'
import { PageSettings } from '../../../../src/analysis/status-page/settings.ts'
import { sha256Hex } from '../../../../src/core/base/digests.ts'
import { silentLogger } from '../../../../src/core/base/logger.ts'
import { labelsFromObject } from '../../../../src/core/model/labels.ts'
import { randomId } from '../../../../src/core/ports/random.ts'
import { simulatedClock } from '../../../../src/core/ports/simulated/clock.ts'
import { simulatedDisk } from '../../../../src/core/ports/simulated/disk.ts'
import { simulatedRandom } from '../../../../src/core/ports/simulated/random.ts'

function targetNamed(
  instance: string,
  { job = 'checks', team = '', env = '', address = instance, formerNames = {} } = {},
) {
  const former = Object.entries(formerNames).map(([name, untilMs]) => ({ job, instance: name, machine: '', untilMs }))
  const allLabels = labelsFromObject({ __address__: address, __promhive_former_names__: JSON.stringify(former) })
  return {
    labels: labelsFromObject({ job, instance, ...(team && { team }), ...(env && { env }) }),
    allLabels,
    url: address,
  }
}

const lookupOf = (...targets) => ({
  all: () => targets,
  customized: () => targets,
})

function newNode(seed = 1) {
  const random = simulatedRandom(seed)
  const clock = simulatedClock(1e12)
  const disk = simulatedDisk(random)
  const open = () => openStatusPageRecords('/data', { clock, disk, logger: silentLogger })
  const records = open()
  const deps = { nowMs: () => clock.nowMs(), newId: () => randomId(random), targets: () => lookupOf(targetNamed('a')) }
  return {
    clock,
    disk,
    records,
    open,
    notes: new Notes(records.updates, deps),
    services: new Services(records.services, deps),
    settings: new PageSettings(records.settings, deps),
  }
}

const check = (instance: string, address = instance) => ({
  job: 'checks',
  instance,
  team: '',
  addressHash: sha256Hex(address),
  distinctions: [],
})
const anyJob = { job: '' }

it('a check follows its renames, and not the target that has taken its old name', () => {
  const renamed = targetNamed('c', { formerNames: { a: 200, b: 300 } })
  const successor = targetNamed('d', { formerNames: { a: 500 } })
  const newest = targetNamed('a')
  const chosenAt = (chosenMs) => targetOf({ ...check('a'), chosenMs }, lookupOf(newest, successor, renamed))
  expect([100, 400, 600].map(chosenAt)).toEqual([renamed, successor, newest])
  expect(targetOf({ ...check('a'), chosenMs: 250 }, lookupOf(renamed))).toBeUndefined()
})

it('finds a target by name or address, and says what is meant otherwise', () => {
  const site = targetNamed('shop', { address: 'https://shop.example.org' })
  const targets = lookupOf(site, targetNamed('https://a.org'), targetNamed('db'), targetNamed('db', { job: 'mysql' }))
  expect(findCheck('https://shop.example.org/', anyJob, targets)).toEqual(check('shop', 'https://shop.example.org'))
  expect(findCheck('db', { job: 'mysql' }, targets)).toEqual({ ...check('db'), job: 'mysql' })
  expect(() => findCheck('db', anyJob, targets)).toThrow('db of the job checks, db of the job mysql')
  expect(() => findCheck('a.org', anyJob, targets)).toThrow('Did you mean https://a.org?')
})

it('tells apart the targets that two teams have under one name', () => {
  const [red, blue, none] = ['red', 'blue', ''].map((team) => targetNamed('a', { team, address: `${team}:80` }))
  const all = lookupOf(red, blue, none)
  expect(() => findCheck('a', anyJob, all)).toThrow('a of the job checks and the team "blue"')
  expect(() => findCheck('a', { job: '', team: 'green' }, all)).toThrow(
    'no target "a" of the team "green". Teams that have it: "red", "blue", "".',
  )
  expect(findCheck('a', { job: '', team: '' }, all).team).toBe('')

  const chosen = { ...findCheck('blue:80', anyJob, all), chosenMs: 100 }
  const renamed = (team: string) => targetNamed('b', { team, formerNames: { a: 200 } })
  expect(targetOf(chosen, all)).toBe(blue)
  expect(targetOf(chosen, lookupOf(renamed('red'), blue))).toBe(blue)
  expect(targetOf(chosen, lookupOf(red, renamed('blue')))).toEqual(renamed('blue'))
  expect(targetOf(chosen, lookupOf(red))).toBeUndefined()
})

it('a check without namesakes follows a change of its team, and not a later namesake', () => {
  const [red, blue, green] = ['red', 'blue', 'green'].map((team) => targetNamed('a', { team }))
  const chosen = { ...findCheck('a', anyJob, lookupOf(blue)), chosenMs: 100 }
  expect(targetOf(chosen, lookupOf(green))).toBe(green)
  expect(targetOf(chosen, lookupOf(red, blue))).toBe(blue)
  expect(targetOf(chosen, lookupOf(red, green))).toBeUndefined()
})

it('a removed check is not replaced by the later namesake of another team', () => {
  const [red, blue] = ['red', 'blue'].map((team) => targetNamed('a', { team, address: `${team}:80` }))
  const chosen = { ...findCheck('a', anyJob, lookupOf(blue)), chosenMs: 100 }
  const moved = targetNamed('a', { team: 'blue', address: 'new:80' })
  expect(targetOf(chosen, lookupOf(red, moved))).toBe(moved)
  expect(targetOf(chosen, lookupOf(red))).toBeUndefined()
  expect(targetOf(chosen, lookupOf(targetNamed('b', { team: 'red', formerNames: { a: 200 } })))).toBeUndefined()
})

it('tells apart targets that differ in another label, unless they have one address', () => {
  const [stage, prod] = ['stage', 'prod'].map((env) => targetNamed('a', { env, address: `${env}:80` }))
  const both = lookupOf(stage, prod)
  expect(() => findCheck('a', anyJob, both)).toThrow('a of the job checks and the env "prod"')
  const chosen = { ...findCheck('prod:80', anyJob, both), chosenMs: 100 }
  expect([stage, prod].map(({ labels }) => isAbout(chosen, labels))).toEqual([false, true])
  expect(targetOf(chosen, both)).toBe(prod)
  expect(targetOf(chosen, lookupOf(stage))).toBeUndefined()

  const places = ['east', 'west'].map((env) => targetNamed('a', { env }))
  expect(findCheck('a', anyJob, lookupOf(...places))).toEqual(check('a'))
})

it('a service collects checks, keeps its id, and goes with its last check', () => {
  const { services, records, open } = newNode()
  expect(isInUse(records)).toBe(false)
  for (const name of ['Café / Shop', '商店', '../..']) services.add(name, [check('gone')])
  services.add('café / shop', [check('a'), check('a')])
  services.rename('cafe-shop', 'Store')
  expect(services.list().map(({ id, checks }) => `${id} ${checks.length}`)).toEqual([
    'cafe-shop 2',
    'service 1',
    'service-2 1',
  ])
  expect(() => services.rename('Store', '商店')).toThrow('another service has the name')
  services.remove('gone')
  expect(open().services.present()).toMatchObject([{ name: 'Store', checks: [check('a')] }])
  expect(() => services.remove('Shop')).toThrow('It has "Store"')
})

it('both sides of a partition keep their updates, and a removed note stays removed', () => {
  const [a, b] = [newNode(1), newNode(2)]
  const exchange = () => {
    a.records.updates.merge(b.records.updates.encode())
    b.records.updates.merge(a.records.updates.encode())
    expect(a.notes.list()).toEqual(b.notes.list())
    return a.notes.list()
  }
  a.notes.post('first', [])
  a.notes.post('first', [])
  exchange()
  a.notes.update('', 'from a')
  b.notes.end('', '')
  expect(exchange()).toMatchObject([{ endedMs: expect.any(Number), updates: { length: 3 } }])

  a.notes.post('a mistake', [])
  exchange()
  a.notes.remove('')
  b.notes.update('', 'from b')
  expect(exchange()).toHaveLength(1)
})

it('old notes make room, and open ones stay', async () => {
  const { notes, clock } = newNode()
  notes.post('open', [])
  for (let number = 0; number < 102; number++) {
    await clock.advance(1_000)
    notes.post(`note ${number}`, [])
    notes.end(notes.list()[0].id, '')
  }
  expect(notes.list()).toHaveLength(100)
  expect(
    notes
      .list()
      .slice(-2)
      .map(({ updates }) => updates[0].text),
  ).toEqual(['note 3', 'open'])
})

it.each([
  [({ notes }) => notes.post(' \u200b\n', []), 'the note: it is empty'],
  [({ notes }) => notes.post('x'.repeat(1001), []), 'it has 1001 characters, and the limit is 1000'],
  [({ notes }) => notes.end('', ''), 'no open note'],
  [({ notes }) => Array.from({ length: 11 }, (_, n) => notes.post(`${n}`, [])), 'end one first'],
  [({ services }) => Array.from({ length: 51 }, (_, n) => services.add(`${n}`, [check('a')])), 'at most 50 services'],
  [({ settings }) => settings.change({ link: 'javascript:alert(1)' }), 'begins with https://'],
  [({ settings }) => settings.change({ link: 'https://ann:secret@example.org' }), 'would show its user'],
  [({ settings }) => settings.change({ logo: btoa('password: secret') }), 'not a PNG'],
  [({ settings }) => settings.change({ logo: btoa('\xff\xd8\xff'.padEnd(65_537)) }), 'larger than 64 KiB'],
  [({ settings }) => settings.change({ timezone: 'Berlin' }), 'unknown time zone'],
  [() => readListenAddress('http://localhost:8080/'), 'give a port such as :8080'],
  [() => readListenAddress(':0'), 'give a port such as :8080'],
])('refusal %#: $1', (change, message) => expect(() => change(newNode())).toThrow(message))

it('each change applies in full while the disk refuses it', () => {
  const { disk, notes, services } = newNode()
  for (const name of ['Shop', 'API']) services.add(name, [check('a')])
  disk.rename = () => expect.unreachable('full')
  for (const text of ['One', 'Two']) expect(() => notes.post(text, [])).toThrow('full')
  expect(() => services.remove('a')).toThrow('full')
  expect([notes.list().length, services.list().length]).toEqual([2, 0])
})
