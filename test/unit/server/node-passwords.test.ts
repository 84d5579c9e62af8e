import { expect, it } from 'vitest'
import { utf8Bytes } from '../../../src/core/base/bytes.ts'
import { NodePasswords, readNodePasswords } from '../../../src/server/hive/node-passwords.ts'

const tableOf = (...formats) => ({ secret: 'from NATS', nodes: formats.map((reads) => ({ state: 'member', reads })) })
const table = tableOf(10, 10)
const admits = (own, other, hive = table) => new NodePasswords(own).admits(new NodePasswords(other).header, hive)

it.each([
  [[], ['a', ''], true],
  [['a', ''], ['a'], true],
  [['a'], ['a', 'b'], true],
  [['a', 'b'], ['b', 'a'], true],
  [['b', 'a'], ['b'], true],
  [['a'], ['b'], false],
])('nodes with %j and %j work together: %s', (a, b, expected) => {
  expect([admits(a, b), admits(b, a)]).toEqual([expected, expected])
})

it('a node with a password refuses one without, unless a member runs release 0.11', () => {
  expect(admits(['a'], [])).toBe(false)
  expect(admits(['a'], [], tableOf(10, 9))).toBe(true)
})

it('the secret from NATS signs sessions only while nodes without a password are admitted', () => {
  const secretsOf = (passwords, hive = table) => new NodePasswords(passwords).sessionSecrets(hive)
  const [ofA] = secretsOf(['a'])
  expect(secretsOf([])).toEqual([table.secret])
  expect(secretsOf(['a'], tableOf(10, 9))).toEqual([table.secret, ofA])
  expect(secretsOf(['b', 'a'])).toEqual([...secretsOf(['b']), ofA])
  expect(new Set([table.secret, ofA, ...secretsOf(['b']), new NodePasswords(['a']).header]).size).toBe(4)
})

it('a file may have white space around its password, but must have one', () => {
  const read = (text) => readNodePasswords(['file'], () => utf8Bytes(text))
  expect(read('\ufeffa\r\n').header).toBe(new NodePasswords(['a']).header)
  expect(() => read('\n')).toThrow('cannot read a password from file: it holds no password')
})
