import { hash } from 'node:crypto'
import { expect, it } from 'vitest'
import { makeToken } from '../../../src/cli/tool/access.ts'
import { parseAccessConfig } from '../../../src/config/access-config.ts'
import { printProblem } from '../../../src/core/schema/problem.ts'

const problemsOf = (text) => parseAccessConfig(text, 'a.yml').problems.map(printProblem).join('\n')
const digest = 'a'.repeat(64)

it.each([
  ['', 'grants is missing'],
  ['grants: [{ may: [read] }]', 'a.yml:1:10: grants[0]: a grant needs one of'],
  ['grants: [{ users: [a] }]', 'may is missing'],
  ['grants: [{ user: [a], may: [read] }]', 'did you mean users?'],
  ['grants: [{ users: [a], may: read }]', 'cannot unmarshal !!str `read` into []string'],
  ['grants: [{ groups: [""], may: [read] }]', 'a name must not be empty'],
  ['grants: []\ntokens: [{ sha256: ' + digest + ' }]', 'a.yml:2:10: tokens[0]: name is missing'],
  [
    `grants: []\ntokens: [{ name: a, sha256: ${digest} }, { name: b, sha256: ${digest} }]`,
    'the token "a" has the same hash',
  ],
  ['grants: [{ users: [a], may: [read], scope: [x] }]', 'a.yml:1:37: grants[0].scope: a scope needs scope_label'],
  ['scope_label: t\ngrants: [{ users: [a], may: [admin], scope: [x] }]', 'cannot have a scope'],
  ['scope_label: t\ngrants: [{ users: [a], may: [read], scope: [""] }]', 'a tenant must not be empty'],
  ['grants: []\noidc: { issuer: "https://a", client_id: b }', 'client_secret_file is missing'],
  [
    'grants: []\noidc: { issuer: "http://login.test", client_id: b, client_secret_file: c }',
    'expected a URL with https',
  ],
  ['grants: []\noidc: { issuer: "https://a", client_id: b, client_secret: c }', 'field client_secret not found'],
  ['scope_label: __name__\ngrants: []', 'is not a label name'],
  ['grants: []\nproxy: { user_header: X-User }', 'from is missing'],
  ['grants: []\nproxy: { from: [10.0.0.1] }', 'user_header is missing'],
  ['grants: []\nproxy: { from: [10.0.0.1], user_header: "X-User:" }', 'is not the name of a header'],
  ...['localhost', '10.1', '10.0.0.256', '010.0.0.1', '10.0.0.0/33', '::1/129', ':::1'].map((address) => [
    `grants: []\nproxy: { from: ['${address}'], user_header: X-User }`,
    'is neither an IP address nor a subnet',
  ]),
])('refuses %j', (text, problem) => {
  expect(problemsOf(text)).toContain(problem)
})

const oidc = { issuer: 'https://a', client_id: 'b', client_secret_file: 'c' }
const proxy = { from: ['10.0.0.1'], user_header: 'X-User' }
it.each([
  ['alone', { jwt: [{}] }, false],
  ['beside an issuer with a prefix', { jwt: [{}, { issuer: 'https://c', prefix: 'c:' }] }, false],
  ['that is also the provider', { oidc, proxy, jwt: [{ issuer: 'https://a' }] }, false],
  ['on purpose', { oidc, jwt: [{ prefix: '' }] }, false],
  ['beside another provider', { oidc, jwt: [{}] }, true],
  ['beside a proxy', { proxy, jwt: [{}] }, true],
  ['beside another such issuer', { jwt: [{}, { issuer: 'https://c' }] }, true],
])('an issuer without a prefix, %s', (_, { jwt, ...others }, isRefused) => {
  const file = { ...others, jwt: jwt.map((one) => ({ issuer: 'https://b', audiences: [], ...one })), grants: [] }
  expect(problemsOf(JSON.stringify(file))).toEqual(isRefused ? expect.stringContaining('prefix is missing') : '')
})

it('takes cookie_secret_file in one of two places', () => {
  const parse = (file) => parseAccessConfig(JSON.stringify({ ...file, grants: [] }), '/a.yml').config?.cookieSecretFile
  const key = { cookie_secret_file: '/key' }
  const underOidc = { oidc: { ...oidc, ...key } }
  expect([parse(key), parse(underOidc), parse({ ...key, ...underOidc })]).toEqual(['/key', '/key', undefined])
})

it('does not repeat a token that was pasted instead of its hash', () => {
  expect(problemsOf('grants: []\ntokens: [{ name: a, sha256: promhive_abc }]')).toBe(
    'a.yml:2:21: tokens[0].sha256: expected 64 hex digits, as `promhive tool token` prints them',
  )
})

it.each(['grants:', 'grants: [{ users: [], may: [read] }]', 'grants: [{ tokens: [gone], may: [] }]\ntokens:'])(
  'accepts %j, which is left after access was revoked',
  (text) => expect(problemsOf(text)).toBe(''),
)

it.each(['scope: []', 'scope: ', 'scope: null'])('grants no tenant with %j', (scope) => {
  expect(
    parseAccessConfig(`scope_label: t\ngrants:\n  - users: [a]\n    may: [read]\n    ${scope}\n`, 'a.yml').config
      .grants[0].tenants,
  ).toEqual([])
})

it('refuses a replica label as the label of tenants', () => {
  expect(parseAccessConfig('scope_label: t\ngrants: []', 'a.yml', ['t']).problems[0].message).toContain(
    '"t" is a replica label',
  )
})

it('reads addresses and subnets', () => {
  const { config } = parseAccessConfig(
    'grants: []\nproxy: { from: [10.0.0.0/32, "::1", "fd00::/8"], user_header: X-User }',
    'a.yml',
  )
  expect(config.proxy.from.map(Object.values)).toEqual([
    ['10.0.0.0', 32, 'ipv4'],
    ['::1', 128, 'ipv6'],
    ['fd00::', 8, 'ipv6'],
  ])
})

it('reads the line that `promhive tool token` prints', () => {
  const out = []
  const err = []
  makeToken('null', { print: (line) => out.push(line), printError: (line) => err.push(line) })
  const { config } = parseAccessConfig(`grants: []\ntokens:\n${err.at(-1)}`, 'a.yml')
  expect([...config.tokens]).toEqual([[hash('sha256', out.join()), 'null']])
})
