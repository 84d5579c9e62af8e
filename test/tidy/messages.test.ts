// Messages between nodes are declared in protocols/bus/, and no caller builds a subject or casts a body.
import { expect, it } from 'vitest'
import { sourceFiles } from './source.ts'

const program = sourceFiles().filter(({ path }) => /^(src|actors|cluster|protocols)\//.test(path))

/** Adapters and wrappers of the Bus pass on messages of any type. */
const busAdapters =
  /^(cluster\/(embedded|nats|simulated)\/|actors\/membership\/scoped-bus\.ts|src\/simulation\/(machine|mistakes)\.ts)/

it.each([
  {
    rule: 'the bus is used through cluster/messaging.ts',
    pattern: /[bB]us[!?]?\s*\.(publish|subscribe|request|stream)\(|\bBus(Message|Reply)\b/,
    example: 'deps.bus.publish(subject, { body })',
    allowed: [busAdapters, /^cluster\/(messaging|ports)\.ts/],
  },
  {
    rule: 'subjects are declared in protocols/bus/',
    pattern: /\b(topic|requestSubject|streamSubject)[<(]|\bas (Topic|RequestSubject|StreamSubject)\b/,
    example: "topic<Needs>('hive.needs')",
    allowed: [/^protocols\/bus\//],
  },
  {
    rule: 'so are channels, except those that assign work within a process',
    pattern: /\bchannel[<(]/,
    example: "channel<null, string>('rules.names')",
    allowed: [/^protocols\/bus\/control\.ts/, /^actors\/(notifier|rule-group|scrape-pool)\/control\.ts/],
  },
  {
    rule: 'the bodies of HTTP messages between nodes are decoded in one place',
    pattern: /\bdecodePeerMessage\(/,
    example: 'decodePeerMessage(body)',
    // spooled-series.ts uses the same encoding for a file
    allowed: [/^protocols\/bus\/peer-message\.ts/, /^src\/replication\/(peers\/peers|spooling\/spooled-series)\.ts/],
  },
  {
    rule: 'a request to run an operation is built by operationRequest',
    pattern: /\bkind: 'ask',/,
    example: "{ kind: 'ask', operation }",
    allowed: [/^src\/replication\/peers\/operation-request\.ts/],
  },
  {
    rule: 'the response of a node is not cast',
    pattern: /\b(peers\.request|requestPeer|sendRequest|await request)\((?:[^()]|\([^()]*\))*\)+ as (?!const)/,
    example: '(await peers.request(node, request(), 5)) as PeerView',
    allowed: [],
  },
])('$rule', ({ pattern, example, allowed }) => {
  expect(example).toMatch(pattern)
  const broken = program.filter(({ path, text }) => pattern.test(text) && !allowed.some((place) => place.test(path)))
  expect(broken.map(({ path }) => path)).toEqual([])
})
