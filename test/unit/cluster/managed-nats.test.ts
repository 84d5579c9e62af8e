import { X509Certificate } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { natsCredentials, peerCredentials, type Credentials } from '../../../cluster/nats/managed/certificates.ts'
import { localNetwork } from '../../../cluster/nats/managed/node-ports.ts'
import { findNatsServer, natsVersion } from '../../../cluster/nats/managed/program.ts'
import { readSecrets } from '../../../cluster/nats/managed/secret.ts'
import { chooseServers, needsNewServers } from '../../../cluster/placement/plan-nats.ts'
import { currentProtocol } from '../../../protocols/bus/protocol.ts'
import { encodeTable, type ClusterNode } from '../../../protocols/bus/cluster-table.ts'
import { relationOf, type Generation } from '../../../protocols/bus/nats-generation.ts'
import { parseServiceFlags } from '../../../src/cli/join/service-flags.ts'
import { parseServeFlags } from '../../../src/config/serve-flags.ts'
import { checkApplicant } from '../../../cluster/generations/admission.ts'
import { Roster } from '../../../cluster/generations/roster.ts'
import { budgetOf, checkHiveMode, natsMemoryBytes, settingsOf } from '../../../src/server/prometheus/settings.ts'
import { temporaryDirectory } from '../../support/processes.ts'
import { root, ServerHome } from '../../support/server.ts'
import { toleranceMs } from '../../../actors/membership/clock-check.ts'
import { parsePeerAddress } from '../../../cluster/generations/addresses.ts'

const secret = '0123456789abcdef'.repeat(4)
const directory = temporaryDirectory()
afterAll(directory.remove)

function fileWith(content: string | Uint8Array): string {
  const path = join(directory.path, 'file')
  writeFileSync(path, content, { mode: 0o700 })
  return path
}

const generationOn = (nodes: number[]): Generation => ({
  root: 'root',
  id: 'own',
  number: 5,
  servers: nodes.map((node) => ({ node, name: `n${node}` })),
  takeovers: [{ id: 'first', dead: [] }],
})

const nodeOf = (number: number): ClusterNode => ({
  number,
  name: `n${number}`,
  zone: '',
  address: `https://n${number}:7090`,
  state: 'member',
})

describe('the secret', () => {
  it.each([
    { name: 'CRLF and spaces', content: ` ${secret} \r\n\r\n` },
    { name: 'a byte order mark and capitals', content: `\ufeff${secret.toUpperCase()}` },
    { name: 'UTF-16', content: Buffer.from(`\ufeff${secret}\r\n`, 'utf16le') },
  ])('is read with $name', ({ content }) => expect(readSecrets(fileWith(content))).toEqual([secret]))

  const other = 'f'.repeat(64)
  it.each([
    { name: 'two lines', content: `${other}\n${secret}\n` },
    { name: 'a byte order mark, CRLF and blank lines', content: `\ufeff\r\n${other}\r\n\r\n\t${secret}` },
    { name: 'comments', content: `# since May\r${other} # new\r${secret}\r` },
    { name: 'one line, as typed at a prompt', content: `${other} ${secret}` },
  ])('has a second one in $name', ({ content }) => expect(readSecrets(fileWith(content))).toEqual([other, secret]))

  it.each([
    {
      content: `${secret}\n${secret.toUpperCase()}`,
      why: 'it has the same secret twice, so remove one, or make a new one',
    },
    { content: `${secret}\n${other}\n${'e'.repeat(64)}`, why: 'it has 3 secrets, but a node accepts at most two' },
    {
      content: `${secret}\n${other.slice(1)}`,
      why: 'what follows the first secret is not a secret of 64 hexadecimal digits',
    },
  ])('is refused if $why', ({ content, why }) =>
    expect(() => readSecrets(fileWith(content))).toThrow(new RegExp(`file: ${why}$`)),
  )

  it.each(['', 'a password', secret.slice(1), `${secret}0`])('is not %j', (content) =>
    expect(() => readSecrets(fileWith(content))).toThrow(
      /file: the secret of a hive is 64 hexadecimal digits, so copy all of it from a member$/,
    ),
  )

  it('gives separate authorities to the peer ports and to each generation', () => {
    const trusts = (one: Credentials, other: Credentials) =>
      new X509Certificate(other.cert).verify(new X509Certificate(one.ca).publicKey)

    expect(trusts(natsCredentials([secret], 'a'), natsCredentials([secret], 'a'))).toBe(true)
    expect(trusts(natsCredentials([secret], 'a'), natsCredentials([secret], 'b'))).toBe(false)
    expect(trusts(natsCredentials([secret], 'a'), peerCredentials([secret]))).toBe(false)
    expect(trusts(peerCredentials(['f'.repeat(64)]), peerCredentials([secret]))).toBe(false)
  })

  it('gives the same authority in every release', () => {
    const { subject, publicKey } = new X509Certificate(peerCredentials([secret]).ca)
    expect(subject).toBe('CN=Promhive authority')
    // Derived with `openssl kdf` and `openssl pkey`
    expect(publicKey.export({ format: 'der', type: 'spki' }).toString('base64')).toBe(
      'MCowBQYDK2VwAyEA9LR1pu1mB8tyUnKZWXIaTkMaFjgL1CC3CwcLyK4R5ug=',
    )
  })
})

describe('nats-server', () => {
  const ofVersion = (version: string) => findNatsServer(fileWith(`#!/bin/sh\necho nats-server: v${version}`))

  it.each(['2.10.4', '3.0.0'])('may be %s', (version) => expect(ofVersion(version)).resolves.toContain('file'))
  it.each(['2.9.10', '2.10.3'])('may not be %s', (version) =>
    expect(ofVersion(version)).rejects.toThrow(/or newer.*go install/),
  )
  it('has the version of the packages in CI', () =>
    expect(readFileSync(join(root, '.ci/run'), 'utf8')).toContain(natsVersion))
})

it.each([
  { name: 'a second node changes nothing', nodes: 2, on: [1], next: 'same' },
  { name: 'the third node makes three', nodes: 3, on: [1], next: [1, 2, 3] },
  { name: 'growth waits for a node that is down', nodes: 3, on: [1], down: [2], next: 'wait' },
  { name: 'a dead server is not replaced', nodes: 5, on: [1, 2, 3], down: [1], next: 'same' },
  { name: 'a drained one is, by a live node', nodes: 5, on: [1, 2, 3], draining: [1], down: [1, 4], next: [2, 3, 5] },
  {
    name: 'the replacement is in the missing zone',
    nodes: 5,
    zones: 'abcba',
    on: [1, 2, 3],
    draining: [1],
    next: [2, 3, 5],
  },
  { name: 'two nodes have one', nodes: 3, on: [1, 2, 3], draining: [1], next: [2] },
  { name: 'the only server moves', nodes: 2, on: [1], draining: [1], next: [2] },
])('servers: $name', ({ nodes: length, zones = '', on, draining = [], down = [], next }) => {
  const nodes = Array.from({ length }, (_, i) => ({
    ...nodeOf(i + 1),
    zone: zones.charAt(i),
    state: draining.includes(i + 1) ? 'draining' : 'member',
  }))
  const chosen =
    chooseServers(nodes, generationOn(on), (node) => !down.includes(node))?.map(({ node }) => node) ?? 'wait'
  expect(needsNewServers(nodes, generationOn(on)) ? chosen : 'same').toEqual(next)
})

it.each([
  { name: 'a higher number wins', number: 6, takeovers: ['first'], relation: 'newer', reverse: 'older' },
  {
    name: 'a takeover wins over a higher number',
    number: 4,
    takeovers: ['first', 'next'],
    relation: 'newer',
    reverse: 'older',
  },
  { name: 'equal numbers are ordered', number: 5, takeovers: ['first'], relation: 'older', reverse: 'newer' },
  {
    name: 'two takeovers stay apart',
    number: 9,
    takeovers: ['rival', 'next'],
    relation: 'diverged',
    reverse: 'diverged',
  },
  {
    name: 'two hives stay apart',
    hive: 'other',
    number: 6,
    takeovers: ['first'],
    relation: 'foreign',
    reverse: 'foreign',
  },
])('generations: $name', ({ hive = 'root', number, takeovers, relation, reverse }) => {
  const own = generationOn([1])
  const other = { ...own, root: hive, id: 'other', number, takeovers: takeovers.map((id) => ({ id, dead: [] })) }
  expect(relationOf(other, own)).toBe(relation)
  expect(relationOf(own, other)).toBe(reverse)
})

it('a roster learns its own address once, and keeps the newest of the others', () => {
  const contact = (node: number, host: string, version: number) => ({ node, host, port: 7090, version })
  const roster = new Roster(
    { generation: generationOn([1]), own: contact(1, '127.0.0.1', 1), contacts: [] },
    { name: 'a', listen: { host: '', port: 7090 }, advertised: null },
    localNetwork,
  )

  for (const host of ['127.0.1.1', '203.0.113.1', '203.0.113.2']) roster.noteOwnHost(host)
  roster.merge([contact(2, 'new', 2)])
  roster.merge([contact(2, 'old', 1), contact(1, 'before-a-restore', 7)])

  expect(roster.allContacts).toEqual([contact(1, '203.0.113.1', 8), contact(2, 'new', 2)])
})

it.each([
  { text: 'first', host: 'first', port: 7090 },
  { text: 'fd00::1', host: 'fd00::1', port: 7090 },
  { text: 'https://[fd00::1]:65533/', host: 'fd00::1', port: 65533 },
])('$text is a peer address', ({ text, ...address }) => expect(parsePeerAddress(text, 'it')).toEqual(address))

it.each(['a:0', 'a:65534', 'http://a:9090', 'a b'])('%s is no peer address', (text) =>
  expect(() => parsePeerAddress(text, 'it')).toThrow('give HOST or HOST:PORT'),
)

it.each([
  { name: 'an earlier patch', own: { release: '0.10.0' } },
  { name: 'an earlier release', own: { release: '0.9.9' }, refusal: 'upgrade this machine first' },
  { name: 'ten seconds of skew', own: { nowMs: -10_000 } },
  { name: 'more skew', own: { nowMs: -10_001 }, refusal: 'is 10 s behind' },
  { name: 'just enough space', own: { freeBytes: 164e6 } },
  { name: 'less space', own: { freeBytes: 163e6 }, refusal: 'needs 164 MB and 163 MB are free' },
  { name: 'the name of a drained node', own: { name: 'n2' } },
  { name: 'the name of a member', own: { name: 'n1' }, refusal: 'drain --dead n1' },
  { name: 'the address of a member', own: { advertised: { host: 'n1', port: 7090 } }, refusal: 'n1 has the address' },
  { name: 'no quorum', hasQuorum: false, refusal: 'NATS does not work' },
  { name: 'a member of the previous release', reads: currentProtocol - 1 },
  { name: 'an older member that is down', reads: currentProtocol - 2, alive: [] },
  { name: 'an older member that runs', reads: currentProtocol - 2, refusal: 'n1 runs a release before' },
])('a new node with $name', ({ own, hasQuorum = true, reads = currentProtocol, alive = [1], refusal }) => {
  const nodes = [
    { ...nodeOf(1), reads },
    { ...nodeOf(2), state: 'left' },
  ]
  const table = String(
    Buffer.from(encodeTable({ format: 1, revision: 1, hive: '', secret: '', copies: 3, nodes, rows: [], work: [] })),
  )
  const applicant = {
    skewMsMax: toleranceMs,
    name: 'new',
    listen: { host: '', port: 7090 },
    advertised: null,
    release: '0.10.1',
    freeBytes: 1e9,
    nowMs: 0,
    ...own,
  }
  const check = () =>
    checkApplicant(applicant, { table, hasQuorum, alive, release: '0.10.1', nowMs: 0, usedBytes: 100e6, seenAs: 'new' })

  if (refusal === undefined) expect(check).not.toThrow()
  else expect(check).toThrow(refusal)
})

it.each([
  { flags: ['--cluster.join=a'], refusal: 'without --cluster.secret-file' },
  { flags: ['--cluster.init', '--cluster.nats=a'], refusal: '--cluster.init with --cluster.nats' },
  {
    flags: ['--cluster.init', '--cluster.secret-file=a', '--cluster.nats-ca=a'],
    refusal: 'nats-ca without --cluster.nats',
  },
  { flags: ['--cluster.secret-file=a'], refusal: 'belongs to no hive yet' },
  { flags: ['--cluster.nats=a'], isMember: true, refusal: 'runs NATS itself' },
  { flags: [], isMember: true, refusal: 'Start it with --cluster.secret-file' },
])('$flags: $refusal', ({ flags, isMember, refusal }) => {
  const home = new ServerHome({
    config: '',
    files: isMember ? { 'data/promhive/member.json': '', 'data/cluster/roster.json': '' } : {},
  })
  const parsed = parseServeFlags([...flags, `--storage.tsdb.path=${home.dataDirectory}`], { program: '', version: '' })

  expect(() => checkHiveMode(settingsOf(parsed))).toThrow(refusal)
  home.remove()
})

it.each([
  { limit: '128MiB', nodeMiB: 96, natsMiB: 32 },
  { limit: '500MiB', nodeMiB: 436, natsMiB: 64 },
  { limit: '2000MiB', nodeMiB: 1800, natsMiB: 200 },
  { limit: 'off', nodeMiB: Infinity, natsMiB: Infinity },
])('a node shares a memory limit of $limit with its NATS server', ({ limit, nodeMiB, natsMiB }) => {
  vi.stubEnv('GOMEMLIMIT', limit)
  onTestFinished(() => void vi.unstubAllEnvs())
  const managed = parseServiceFlags(['--cluster.secret-file=secret'])
  const external = parseServiceFlags(['--cluster.nats=nats://127.0.0.1'])

  expect(budgetOf(managed).limitBytes).toBe(nodeMiB * 2 ** 20)
  expect(natsMemoryBytes(managed)).toBe(natsMiB * 2 ** 20)
  expect(budgetOf(external).limitBytes).toBe((nodeMiB + natsMiB) * 2 ** 20)
})
