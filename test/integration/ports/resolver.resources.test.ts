import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest'
import { PromhiveError } from '../../../src/core/base/errors.ts'
import { decodeResponse, encodeQuery } from '../../../src/core/ports/node/net/dns-message.ts'
import { hostLookup } from '../../../src/core/ports/node/net/lookup.ts'
import { nodeResolver } from '../../../src/core/ports/node/resolver.ts'
import type { RecordType } from '../../../src/core/ports/resolver.ts'
import { dnsServer, nxdomain, servfail, type DnsAnswer, type DnsServer } from '../../support/discovery/dns-server.ts'

let table: Record<string, DnsAnswer>
let server: DnsServer
let directory: string
beforeEach(async () => {
  table = {}
  server = await dnsServer((question, hasEdns) => table[`${question}${hasEdns ? '' : ' without EDNS'}`])
  directory = mkdtempSync(join(tmpdir(), 'promhive-dns-'))
})
afterEach(async () => {
  await server.close()
  rmSync(directory, { recursive: true })
})

const records = (...all: Extract<DnsAnswer, { kind: 'records' }>['records']): DnsAnswer => ({
  kind: 'records',
  records: all,
})
function resolver(conf = '', timeoutMs = 200) {
  const resolvConf = join(directory, 'resolv.conf')
  writeFileSync(resolvConf, conf)
  return nodeResolver({ servers: [server.address], resolvConf, timeoutMs })
}

const rows: [type: RecordType, answer: DnsAnswer, found: readonly unknown[]][] = [
  [
    'A',
    records({ type: 'A', address: '192.0.2.1' }, { type: 'A', address: '192.0.2.2' }),
    [{ address: '192.0.2.1' }, { address: '192.0.2.2' }],
  ],
  ['AAAA', records({ type: 'AAAA', address: '2001:db8:0:0:0:0:0:1' }), [{ address: '2001:db8::1' }]],
  ['SRV', records({ type: 'SRV', target: 'db.example', port: 5432 }), [{ target: 'db.example.', port: 5432 }]],
  ['MX', records({ type: 'MX', target: 'mail.example' }), [{ target: 'mail.example.' }]],
  ['NS', records({ type: 'NS', target: 'ns.example' }), [{ target: 'ns.example.' }]],
  ['A', nxdomain, []],
  ['SRV', records(), []],
]
it.each(rows)('%s %j', async (type, answer, found) => {
  table[`${type} name.example`] = answer
  expect(await resolver().resolve('name.example', type)).toEqual(found)
})

it('an answer that is cut off is asked for again over TCP', async () => {
  table['A many.example'] = { kind: 'truncated', records: [{ type: 'A', address: '192.0.2.9' }] }
  expect(await resolver().resolve('many.example', 'A')).toEqual([{ address: '192.0.2.9' }])
  expect(server.asked.at(-1)).toBe('tcp A many.example')
})

it.each<[string, DnsAnswer]>([
  ['a server that fails', servfail],
  ['a server that refuses', { kind: 'code', code: 5 }],
  ['a server that is silent', { kind: 'silence' }],
])('%s is an error with the name, soon', async (_, answer) => {
  table['A dead.example'] = table['A dead.example without EDNS'] = answer
  const started = performance.now()
  const failed = await resolver()
    .resolve('dead.example', 'A')
    .then(
      () => null,
      (thrown: unknown) => thrown,
    )
  expect(failed).toBeInstanceOf(PromhiveError)
  expect(failed).toMatchObject({ code: 'DISCOVERY', detail: { name: 'dead.example', type: 'A' } })
  expect((failed as Error).message).toMatch(/^cannot resolve A records of dead\.example: /)
  expect(performance.now() - started).toBeLessThan(5_000)
})

it.each<[string, DnsAnswer, asked: string[]]>([
  ['fails', servfail, ['A db.example']],
  ['refuses', { kind: 'code', code: 5 }, ['A db.example']],
  ['does not do such things', { kind: 'code', code: 4 }, Array(3).fill('A db.example')],
  ['keeps silent', { kind: 'silence' }, []],
])('where the first name server %s, the next one is asked', async (_, answer, askedAgain) => {
  const second = await dnsServer((question) =>
    question === 'A db.example' ? records({ type: 'A', address: '192.0.2.7' }) : undefined,
  )
  try {
    table['A db.example'] = table['A db.example without EDNS'] = answer
    const both = nodeResolver({
      servers: [server.address, second.address],
      resolvConf: '/no/such/file',
      timeoutMs: 600,
    })
    expect(await both.resolve('db.example', 'A')).toEqual([{ address: '192.0.2.7' }])
    expect(await hostLookup(both, '/no/such/file')('db.example')).toEqual(['192.0.2.7'])
    // one that kept silent is not waited for again at once
    expect(server.asked.slice(1).filter((question) => question === 'A db.example')).toEqual(askedAgain)
    table['A gone.example'] = nxdomain
    await both.resolve('gone.example', 'A')
    if (answer.kind === 'code') expect(second.asked).not.toContain('A gone.example')
  } finally {
    await second.close()
  }
})

// What is asked, in order, until a name is known.
const searches: [conf: string, name: string, known: string, asked: string[]][] = [
  ['search a.test b.test.\n', 'db', 'db.b.test', ['db.a.test', 'db.b.test']],
  ['search a.test\n', 'db', 'db', ['db.a.test', 'db']],
  ['search a.test\n', 'db.example', 'db.example', ['db.example']],
  ['search a.test\n', 'db.example', 'db.example.a.test', ['db.example', 'db.example.a.test']],
  ['search a.test\n', 'db.', 'db.a.test', ['db']],
  ['search a.test\noptions ndots:3 timeout:1\n', 'db.x', 'db.x', ['db.x.a.test', 'db.x']],
  ['search a.test\noptions ndots:0\n', 'db', 'db', ['db']],
  ['domain a.test\n', 'db', 'db.a.test', ['db.a.test']],
  ['search x.test\nsearch a.test\n# search b.test\n', 'db', 'db.a.test', ['db.a.test']],
  ['', 'db', '', ['db']],
]
it.each(searches)('%j: %s', async (conf, name, known, asked) => {
  table[`A ${known}`] = records({ type: 'A', address: '192.0.2.1' })
  const found = await resolver(conf).resolve(name, 'A')
  expect(server.asked).toEqual(asked.map((each) => `A ${each}`))
  expect(found).toHaveLength(asked.at(-1) === known ? 1 : 0)
})

it('a name that is known without such records ends the search', async () => {
  table['SRV db.a.test'] = records()
  table['SRV db.b.test'] = records({ type: 'SRV', target: 'x', port: 1 })
  expect(await resolver('search a.test b.test').resolve('db', 'SRV')).toEqual([])
})

it('one search domain that fails does not hide the answer of another, but is no "does not exist" either', async () => {
  table['A db.a.test'] = servfail
  table['A db.b.test'] = records({ type: 'A', address: '192.0.2.1' })
  const with2 = resolver('search a.test b.test')
  expect(await with2.resolve('db', 'A')).toHaveLength(1)
  table['A db.b.test'] = nxdomain
  await expect(with2.resolve('db', 'A')).rejects.toThrow('cannot resolve A records of db')
})

it('search domains are read anew when the file changed', async () => {
  table['A db.b.test'] = records({ type: 'A', address: '192.0.2.1' })
  const changing = resolver('search a.test')
  expect(await changing.resolve('db', 'A')).toEqual([])
  writeFileSync(join(directory, 'resolv.conf'), 'search a.test b.test')
  expect(await changing.resolve('db', 'A')).toHaveLength(1)
})

it('offers EDNS, without which Consul returns three records, and does without it for a server that rejects it', async () => {
  const all = Array.from({ length: 200 }, (_, i) => ({ type: 'A', address: `192.0.2.${i}` }) as const)
  table['A web.test'] = records({ type: 'CNAME', target: 'other.test' }, ...all)
  table['A web.test without EDNS'] = records(...all.slice(0, 3))
  expect(await resolver('', 5_000).resolve('web.test', 'A')).toHaveLength(200)
  table['A web.test'] = { kind: 'code', code: 1 }
  expect(await resolver('', 5_000).resolve('web.test', 'A')).toHaveLength(3)
})

it.each<[string, (hasEdns: boolean, isTcp: boolean) => DnsAnswer | false]>([
  ['a server that has not implemented EDNS', (hasEdns) => hasEdns && { kind: 'code', code: 4 }],
  ['a firewall that drops EDNS', (hasEdns) => hasEdns && { kind: 'silence' }],
  [
    'a network that loses large datagrams',
    (hasEdns, isTcp) => !isTcp && (hasEdns ? { kind: 'silence' } : { kind: 'truncated', records: [] }),
  ],
])('resolves despite %s', async (_, fault) => {
  const faulty = await dnsServer(
    (_, hasEdns, isTcp) => fault(hasEdns, isTcp) || records({ type: 'A', address: '192.0.2.1' }),
  )
  onTestFinished(() => faulty.close())
  const found = await nodeResolver({ servers: [faulty.address], resolvConf: '/no/such/file', timeoutMs: 600 }).resolve(
    'web.test',
    'A',
  )
  expect(found).toEqual([{ address: '192.0.2.1' }])
})

it('takes the name server and the protocol from resolv.conf', async () => {
  const resolvConf = join(directory, 'resolv.conf')
  writeFileSync(resolvConf, `nameserver ${server.address} # local\r\noptions use-vc\r\n`)
  await nodeResolver({ resolvConf }).resolve('bücher.test', 'A')
  expect(server.asked).toEqual(['tcp A xn--bcher-kva.test'])
})

it('ignores responses to other questions, cut ones, and names that loop', () => {
  const question = { id: 7, name: 'a.test', type: 'NS' } as const
  const response = Buffer.concat([encodeQuery(question, false), Buffer.from('c00c00020001000000000004016ec00e', 'hex')])
  expect(decodeResponse(response, question)).toBeNull()
  response.write('818000010001', 2, 'hex')
  expect(decodeResponse(response, question)?.records).toEqual([{ target: 'n.test.' }])
  for (const other of [{ id: 8 }, { name: 'b.test' }, { type: 'A' }] as const)
    expect(decodeResponse(response, { ...question, ...other })).toBeNull()
  for (let length = 0; length < response.length; length++)
    expect(decodeResponse(response.subarray(0, length), question)).toBeNull()
  response[response.length - 1] = response.length - 2
  expect(decodeResponse(response, question)).toBeNull()
})
