import { expect, it } from 'vitest'
import { parseNatsAddresses } from '../../../cluster/nats/address.ts'
import { hiveNames } from '../../../cluster/nats/names.ts'

const credentials = (text: string): unknown => {
  const { credentials: found } = parseNatsAddresses(text)
  if (found.kind === 'password') return [found.user, found.password.reveal()]
  return found.kind === 'token' ? found.token.reveal() : found.kind
}

it.each([
  ['nats://n1:4222', ['n1:4222'], false],
  ['n1', ['n1:4222'], false],
  [' nats://n1:4222, nats://n2:4333/ ,n3,', ['n1:4222', 'n2:4333', 'n3:4222'], false],
  ['tls://nats.example.org', ['nats.example.org:4222'], true],
  ['nats://[::1]:4222,[fe80::1]', ['[::1]:4222', '[fe80::1]:4222'], false],
  ['NATS://n1:80', ['n1:80'], false],
])('reads %s', (text, servers, tls) => {
  expect(parseNatsAddresses(text)).toMatchObject({ servers, tls, credentials: { kind: 'none' } })
})

it('takes credentials out of an address', () => {
  expect(credentials('nats://ann:s%40cret:1@n1:4222,nats://n2')).toEqual(['ann', 's@cret:1'])
  expect(credentials('nats://token@n1')).toBe('token')
  expect(parseNatsAddresses('nats://ann:secret@n1').servers).toEqual(['n1:4222'])
})

it.each([
  ['', 'an empty NATS address'],
  ['http://n1:4222', 'only nats:// and tls://'],
  ['nats://ann:secret@n1:port', 'nats://n1:port: it must look like'],
  ['nats://n1:4222/path', 'nothing may follow the port'],
])('refuses "%s" without repeating secrets', (text, why) => {
  expect(() => parseNatsAddresses(text)).toThrow(
    expect.objectContaining({ code: 'CONFIG_INVALID', message: expect.stringContaining(why) }),
  )
  expect(() => parseNatsAddresses(text)).not.toThrow(/secret/)
})

it('names the cause if a password has a bare percent sign', () => {
  expect(() => parseNatsAddresses('nats://me:50%off@localhost')).toThrow(
    /address nats:..localhost: a % in its credentials must be written as %25/,
  )
})

it.each(['nats://ann:secret,rest@n1', 'n0,nats://ann:12,secret/x,rest@n1', 'nats://ann:p@secret:x,rest@n1'])(
  'does not repeat a part of a password with a bare comma: %s',
  (text) => {
    expect(() => parseNatsAddresses(text)).not.toThrow(/secret|rest/)
    expect(() => parseNatsAddresses(text)).toThrow('cannot use the NATS address')
  },
)

it('says how to write a comma in a password', () => {
  expect(() => parseNatsAddresses('nats://ann:secret,rest@n1')).toThrow(/address number 1: .*%2C/)
  expect(credentials('nats://ann:secret%2Crest@n1')).toEqual(['ann', 'secret,rest'])
})

it('names of hives do not meet', () => {
  const a = hiveNames('a')
  const ab = hiveNames('a-log-1')
  expect(a.shardOf(a.logStream(7))).toBe(7)
  expect(a.shardOf(ab.logStream(7))).toBeNull()
  expect(a.shardOf(a.tableStream)).toBeNull()
  for (const bad of ['', 'a.b', 'a b', '*', 'ä', 'x'.repeat(65)])
    expect(() => hiveNames(bad)).toThrow(/cannot name a hive/)
})
