// The verbs of `promhive amtool` against a server that says what it is told to. Layouts are those of Alertmanager's own
// amtool.
import { Command, Option } from 'commander'
import { expect, it } from 'vitest'
import { addAlert, queryAlerts } from '../../../src/cli/amtool/alerts.ts'
import { checkConfigs } from '../../../src/cli/amtool/check-config.ts'
import { connect } from '../../../src/cli/amtool/client.ts'
import { explain } from '../../../src/cli/amtool/explain.ts'
import { printerOf } from '../../../src/cli/amtool/format.ts'
import type { Format } from '../../../src/cli/amtool/format.ts'
import { testReceiver } from '../../../src/cli/amtool/receiver-test.ts'
import { showRoutes, testRoutes } from '../../../src/cli/amtool/routes.ts'
import type { Session } from '../../../src/cli/amtool/session.ts'
import { applySettings, readSettings, settingsFiles } from '../../../src/cli/amtool/settings.ts'
import {
  addSilence,
  expireSilences,
  importSilences,
  querySilences,
  updateSilences,
} from '../../../src/cli/amtool/silences.ts'
import { renderTemplate } from '../../../src/cli/amtool/templates.ts'
import { serviceWorld, settled } from '../../support/alertmanager/receiver.ts'
import type { Request, ServiceAnswer } from '../../support/alertmanager/receiver.ts'

const json = (value: unknown, status = 200): ServiceAnswer => ({ status, text: JSON.stringify(value) })
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

/** Runs a verb; gives what it printed, what it asked, and what it threw. */
async function run(
  verb: (session: Session, parts: ReturnType<typeof serviceWorld>['parts']) => unknown,
  answers: readonly ServiceAnswer[] = [],
  options: { files?: Record<string, string>; format?: Format; checksVersion?: boolean; isVerbose?: boolean } = {},
) {
  const { clock, requests, parts } = serviceWorld(answers, ['am', 'hook'], options.files)
  let out = ''
  let err = ''
  const files = options.files ?? {}
  const io = {
    write: (text: string) => void (out += text),
    print: (line: string) => void (out += `${line}\n`),
    printError: (line: string) => void (err += `${line}\n`),
    readFile: (path: string) => parts.files.read(path),
    glob: (pattern: string) => Object.keys(files).filter((path) => path.startsWith(pattern.replace(/\*.*/, ''))),
    exists: (path: string) => path in files,
    readStdin: () => Promise.resolve(bytes(files['-'] ?? '')),
    flush: () => {},
  }
  const session: Session = {
    client: () =>
      connect(
        {
          url: 'http://am/x/',
          httpConfigFile: '',
          timeoutMs: 1000,
          checksVersion: options.checksVersion ?? false,
          isVerbose: options.isVerbose ?? false,
        },
        parts.http,
        io,
      ),
    hasServer: false,
    printer: printerOf(options.format ?? 'simple', '2006-01-02 15:04:05 MST'),
    mode: 'fallback',
    nowMs: () => clock.nowMs(),
    io,
  }
  const result = await settled(
    clock,
    Promise.resolve().then(() => verb(session, parts)),
  ).catch((thrown: Error) => thrown.message)
  return {
    out,
    err,
    result,
    requests: requests.map(({ line, body }: Request) => `${line.replace('http://am/x/api/v2', '')} ${body}`.trim()),
  }
}

const silence = (id: string, more: object = {}): object => ({
  id,
  matchers: [
    { name: 'alertname', value: 'Down', isRegex: false, isEqual: true },
    { name: 'instance', value: 'a.*', isRegex: true, isEqual: false },
  ],
  startsAt: '2026-01-02T03:00:00.000Z',
  endsAt: '2026-01-02T05:00:00.000Z',
  updatedAt: '2026-01-02T03:00:00.000Z',
  createdBy: 'me',
  comment: 'ü <b>',
  status: { state: 'active' },
  ...more,
})

it('lists silences: those that hold, by their end', async () => {
  const all = [
    silence('1'),
    silence('2', { endsAt: '2026-01-02T04:30:00.000Z', comment: '' }),
    silence('3', { endsAt: '2026-01-02T03:30:00.000Z' }),
  ]
  const query = { expired: false, quiet: false, createdBy: '', id: '', withinMs: 0 }
  const { out, requests } = await run((session) => querySilences(['Down', 'x=~"a b"'], query, session), [json(all)])
  expect(out).toBe(`ID  Matchers                          Ends At                  Created By  Comment  
2   alertname="Down" instance!~"a.*"  2026-01-02 04:30:00 UTC  me                   
1   alertname="Down" instance!~"a.*"  2026-01-02 05:00:00 UTC  me          ü <b>    
`)
  expect(requests).toEqual(['GET /silences?filter=alertname%3D%22Down%22&filter=x%3D%7E%22a+b%22'])
  const quiet = async (more: object): Promise<string> =>
    (await run((session) => querySilences([], { ...query, quiet: true, ...more }, session), [json(all)])).out
  expect(await quiet({ expired: true })).toBe('3\n')
  expect(await quiet({ withinMs: 45 * 60_000 })).toBe('2\n')
  expect(await quiet({ expired: true, withinMs: 45 * 60_000 })).toBe('3\n')
  expect(await quiet({ expired: true, withinMs: 15 * 60_000 })).toBe('')
  expect(await quiet({ id: '1' })).toBe('1\n')
  expect(await quiet({ createdBy: 'you' })).toBe('')
})

it('says which requests it makes, and where the versions differ', async () => {
  const expire = (session: Session): unknown => expireSilences(['1'], session)
  const asked = async (version: string) => {
    const { err, requests } = await run(expire, [json({ versionInfo: { version } }), json(null)], {
      checksVersion: true,
      isVerbose: true,
    })
    return {
      err: err
        .replace(/\d+ ms/g, 'n ms')
        .split('\n')
        .slice(0, -1),
      requests,
    }
  }
  const old = await asked('0.25.0')
  expect(old.requests).toEqual(['GET /status', 'DELETE /silence/1'])
  expect(old.err).toEqual([
    'GET http://am/x/api/v2/status: 200, 36 bytes, n ms',
    'Warning: amtool version (0.35.1) and alertmanager version (0.25.0) are different.',
    'DELETE http://am/x/api/v2/silence/1: 200, 4 bytes, n ms',
  ])
  expect((await asked('0.35.2')).err).toHaveLength(2)
})

it('adds a silence', async () => {
  const flags = {
    author: 'me',
    requireComment: true,
    duration: '2h',
    start: '',
    end: '',
    comment: 'why',
    annotation: ['a=b'],
  }
  const { out, requests } = await run(
    (session) => addSilence(['Down', 'x!~y'], flags, session),
    [json({ silenceID: 'new' })],
  )
  expect(out).toBe('new\n')
  expect(requests).toEqual([
    'POST /silences {"matchers":[{"name":"alertname","value":"Down","isRegex":false,"isEqual":true},{"name":"x","value":"y","isRegex":true,"isEqual":false}],"startsAt":"2026-01-02T04:00:00Z","endsAt":"2026-01-02T06:00:00Z","createdBy":"me","comment":"why","annotations":{"a":"b"}}',
  ])
  const refused = async (words: string[], more: object): Promise<unknown> =>
    (await run((session) => addSilence(words, { ...flags, ...more }, session))).result
  expect(await refused([], {})).toBe('no matchers specified')
  expect(await refused(['x=~"("'], {})).toContain('missing closing )')
  expect(await refused(['x=y'], { comment: '' })).toBe('comment required by config')
  expect(await refused(['x=y'], { duration: '0s' })).toBe('silence duration must be greater than 0')
  expect(await refused(['x=y'], { end: '2020-01-01T00:00:00Z' })).toBe('silence cannot start after it ends')
  expect(await refused(['x=y'], { start: 'now' })).toContain('a time is written')
})

it('changes and ends silences', async () => {
  const flags = { quiet: true, duration: '3h', start: '', end: '', comment: 'new' }
  const changed = await run(
    (session) => updateSilences(['1'], flags, session),
    [json(silence('1')), json({ silenceID: '9' })],
  )
  expect(changed.out).toBe('9\n')
  expect(changed.requests[1]).toMatch(
    /^POST \/silences \{"id":"1",.*"endsAt":"2026-01-02T06:00:00Z","createdBy":"me","comment":"new"\}$/,
  )
  const ended = await run(
    (session) => expireSilences(['1', '2'], session),
    [json(null), json('silence not found', 404)],
  )
  expect([ended.requests, ended.result]).toEqual([
    ['DELETE /silence/1', 'DELETE /silence/2'],
    '[DELETE /api/v2/silence/2][404] silence not found',
  ])
})

it('imports silences, unknown ones as new, and goes on after a bad one', async () => {
  const files = { '/f': JSON.stringify([silence('1'), silence('2'), silence('3')]) }
  const answers = [
    json('not found', 404),
    json({ silenceID: 'a' }),
    json({ message: 'bad matcher' }, 400),
    json({ silenceID: '3' }),
  ]
  const { out, err, result } = await run(
    (session) => importSilences('/f', { force: false, worker: 1 }, session),
    answers,
    { files },
  )
  expect([out, result]).toEqual(['a\n3\n', "couldn't import 1 out of 3 silences"])
  expect(err).toBe("Error adding silence id='2': [POST /api/v2/silences][400] bad matcher\n")
  const forced = await run(
    (session) => importSilences('', { force: true, worker: 1 }, session),
    [json({ silenceID: 'b' })],
    {
      files: { '-': files['/f'] },
    },
  )
  expect(forced.requests.every((line) => !line.includes('"id"'))).toBe(true)
  const latin = (session: Session): Session => ({
    ...session,
    io: { ...session.io, readFile: () => Buffer.from('["\xfc"]', 'latin1') },
  })
  const misread = await run((session) => importSilences('/f', { force: false, worker: 1 }, latin(session)))
  expect([misread.requests, misread.result]).toEqual([[], expect.stringMatching(/save the file as UTF-8$/)])
})

it('refuses to import silences if --worker is no number', async () => {
  const files = { '/f': JSON.stringify([silence('1')]) }
  const { result } = await run((session) => importSilences('/f', { force: false, worker: NaN }, session), [], { files })
  expect(result).toBe('--worker must be a number')
})

it('draws matching routes up to the first one without continue', async () => {
  const routes = [{ receiver: 'a', continue: true }, { receiver: 'b' }, { receiver: 'c' }]
  const files = {
    '/f': JSON.stringify({
      route: { receiver: 'a', routes },
      receivers: routes.map(({ receiver }) => ({ name: receiver })),
    }),
  }
  const { out } = await run(
    (session) => testRoutes(['x=y'], { configFile: '/f', receivers: '', tree: true }, session),
    [],
    { files },
  )
  expect(out.match(/receiver: \w/g)).toEqual(['receiver: a', 'receiver: b'])
})

it('lists and adds alerts', async () => {
  const alert = {
    labels: { alertname: 'Down', a: 'b' },
    annotations: { summary: 's' },
    startsAt: '2026-01-02T05:30:00.000+05:30',
    endsAt: '2026-01-02T05:00:00.000Z',
    generatorURL: 'http://p',
    status: { state: 'active' },
  }
  const query = { inhibited: false, silenced: true, active: false, unprocessed: false, receiver: 'team.*' }
  const { out, requests } = await run((session) => queryAlerts([], query, session), [json([alert])], {
    format: 'extended',
  })
  expect(out)
    .toBe(`Labels                  Annotations  Starts At                  Ends At                  Generator URL  State   
a="b" alertname="Down"  summary="s"  2026-01-02 05:30:00 +0530  2026-01-02 05:00:00 UTC  http://p       active  
`)
  expect(requests).toEqual(['GET /alerts?active=false&inhibited=false&silenced=true&unprocessed=false&receiver=team.*'])
  const added = await run(
    (session) =>
      addAlert(
        ['Down', 'a=b'],
        { generatorUrl: 'http://p', start: '2026-01-02T05:30:00+05:30', end: '', annotation: ['summary=s t'] },
        session,
      ),
    [json(null)],
  )
  expect(added.requests).toEqual([
    'POST /alerts [{"labels":{"alertname":"Down","a":"b"},"annotations":{"summary":"s t"},"generatorURL":"http://p","startsAt":"2026-01-02T05:30:00+05:30"}]',
  ])
})

const configuration = `route:
  receiver: all
  routes:
  - matchers: [severity="page"]
    receiver: pager
    continue: true
    routes: [{matchers: ['team=~"a|b"'], receiver: ab}]
  - {matchers: [severity=~"page|warn"], receiver: chat}
receivers: [{name: all}, {name: pager}, {name: ab}, {name: chat, webhook_configs: [{url: 'http://hook/a'}, {url: 'http://hook/b'}]}]
`
const files = { '/am.yml': configuration }

it('draws the routing tree, and the way of an alert', async () => {
  const tree = await run((session) => showRoutes('/am.yml', session), [], { files })
  expect(tree.out.replaceAll('\u00a0', ' ')).toBe(`Routing tree:
.
└── default-route  receiver: all
    ├── {severity="page"}  continue: true  receiver: pager
    │   └── {team=~"a|b"}  receiver: ab
    └── {severity=~"page|warn"}  receiver: chat

`)
  const test = (receivers: string) =>
    run(
      (session) => testRoutes(['severity=page', 'team=a'], { configFile: '/am.yml', receivers, tree: false }, session),
      [],
      { files },
    )
  expect(await test('ab,chat')).toMatchObject({ out: 'ab,chat\n', result: true })
  expect(await test('chat')).toMatchObject({
    out: 'ab,chat\nWARNING: Expected receivers did not match resolved receivers.\n',
    result: false,
  })
})

it('checks configurations: every problem, and what will not do what it says', async () => {
  const bad = 'route: {receiver: a, group_wait: 1q}\nreceivers: [{name: a, slack_configs: [{}]}]\n'
  const odd = `${configuration}templates: [/t/*]\n`.replace(
    "{url: 'http://hook/b'}",
    `{url: 'http://hook/{{ template "no" }}'}`,
  )
  const own = { ...files, '/bad.yml': bad, '/odd.yml': odd, '/t/x.tmpl': '{{ define "x" }}{{ end }}' }
  const { out, result } = await run(
    (session, { clock }) => checkConfigs(['/bad.yml', '/odd.yml'], session, clock),
    [],
    {
      files: own,
    },
  )
  expect(result).toBe(1)
  expect(out).toBe(`Checking '/bad.yml'  FAILED: /bad.yml:1:34: route.group_wait: unknown unit "q" in duration "1q"
    1 | route: …
    hint: expected a whole number with a unit, such as 15s, 5m or 1h30m
  /bad.yml:2:39: receivers[0].slack_configs[0]: no Slack API URL nor App token set either inline or in a file
    2 | receivers: …

Checking '/odd.yml'  SUCCESS
Found:
 - global config
 - route
 - 0 inhibit rules
 - 4 receivers
 - 1 templates
  SUCCESS
  WARNING: receivers[3].webhook_configs[1].url: template: :1:24: executing "" at <{{template "no"}}>: template "no" not defined

`)
})

it('executes templates over the alerts of a webhook', async () => {
  const own = {
    '/t/x.tmpl': '{{ define "x" }}{{ .Status }} {{ .CommonLabels.a }}{{ end }}',
    '/data': '{"alerts":[{"status":"resolved","labels":{"a":"<b>"}}]}',
  }
  const render = (type: 'text' | 'html', data: string) =>
    run(
      (session, { clock }) =>
        renderTemplate({ glob: ['/t/*'], text: '{{ template "x" . }}', type, data }, session, clock),
      [],
      {
        files: own,
      },
    )
  expect([
    (await render('text', '/data')).out,
    (await render('html', '/data')).out,
    (await render('text', '')).out,
  ]).toEqual(['resolved <b>', 'resolved &lt;b&gt;', 'firing '])
})

it.each([
  [
    '{{ .CommonLabels.severity }} {{ .CommonAnnotations.summary }}',
    {
      commonLabels: { severity: 'critical' },
      commonAnnotations: { summary: 'Disk is full' },
      alerts: [{ labels: { alertname: 'Disk' } }],
    },
    'critical Disk is full',
  ],
  ['{{ .CommonLabels }}', { commonLabels: {}, alerts: [{ labels: { a: 'b' } }] }, ''],
  ['{{ .CommonLabels.a }}', { alerts: [{ labels: { a: 'b' } }] }, 'b'],
  ['{{ .Status }} {{ .Receiver }}', { status: 'firing', receiver: 'team.a' }, 'firing team.a'],
  ['{{ .Status }} {{ .CommonLabels.A }}', { Status: 'firing', CommonLabels: { A: 'b' } }, 'firing b'],
  ['{{ (index .Alerts 0).EndsAt.Year }}', { alerts: [{ status: 'firing', endsAt: '2031-01-02T03:04:05Z' }] }, '2031'],
  ['{{ .Status }}', { alerts: {} }, 'cannot read /data: alerts must be a list'],
  [
    '{{ .Status }}',
    { alerts: [{ startsAt: 'noon' }] },
    'cannot read /data: startsAt must be a time such as 2006-01-02T15:04:05Z, not "noon"',
  ],
])('renders %s with the data %j', async (text, data, expected) => {
  const { out, result } = await run(
    (session, { clock }) => renderTemplate({ glob: [], text, type: 'text', data: '/data' }, session, clock),
    [],
    { files: { '/data': JSON.stringify(data) } },
  )
  expect(result ?? out).toBe(expected)
})

it('explains decisions', async () => {
  const decision = {
    decision: 'silenced',
    at: '2026-01-02T03:00:00.000Z',
    why: 'by 123',
    alerts: [{ fingerprint: 'f', labels: { alertname: 'Down' } }],
  }
  const answer = {
    groups: [{ group: '{}:{}', receiver: 'all', nextLookAt: '2026-01-02T04:05:00.000Z', decisions: [decision] }],
    groupsLeftOut: 0,
  }
  const { out, requests } = await run((session) => explain(['Down'], '', false, session), [json(answer)])
  expect(out).toBe(`Group {}:{}
  receiver all, looked at next 2026-01-02T04:05:00.000Z
  2026-01-02T03:00:00.000Z  silenced: by 123
      {alertname="Down"}
`)
  expect(requests).toEqual(['GET http://am/x/api/promhive/decisions?filter=alertname%3D%22Down%22'])
  expect((await run((session) => explain(['Down'], '', false, session), [json('no', 404)])).result).toContain(
    'does not keep its decisions',
  )
})

it('sends a test to a receiver, and says what came of it', async () => {
  const test = {
    configFile: '/am.yml',
    integration: '',
    resolved: false,
    externalUrl: 'http://am',
    annotation: [],
    timeoutMs: 1000,
  }
  const { out, result, requests } = await run(
    (session, parts) => testReceiver('chat', ['severity=page'], test, session, parts),
    [json('ok'), json('no', 400)],
    { files },
  )
  expect(out.split('\n').sort()).toEqual([
    '',
    'webhook[0]: sent',
    'webhook[1]: FAILED: unexpected status code 400: "no"',
  ])
  expect(result).toBe(false)
  expect(requests[0]).toContain('"labels":{"alertname":"TestNotification","severity":"page"}')
  expect((await run((session, parts) => testReceiver('x', [], test, session, parts), [], { files })).result).toBe(
    'there is no receiver "x": the configuration has all, pager, ab, chat',
  )
})

it('a test of a receiver fails if only the plain form is accepted', async () => {
  const test = {
    configFile: '/am.yml',
    integration: '',
    resolved: false,
    externalUrl: 'http://am',
    annotation: [],
    timeoutMs: 1000,
  }
  const config = "route: {receiver: r}\nreceivers: [{name: r, discord_configs: [{webhook_url: 'http://hook/'}]}]"
  const { out, result } = await run(
    (session, parts) => testReceiver('r', [], test, session, parts),
    [json('no', 400), json('ok')],
    {
      files: { '/am.yml': config },
    },
  )
  expect([out, result]).toEqual([
    'discord[0]: FAILED: unexpected status code 400: "no" (plain text was sent instead)\n',
    false,
  ])
})

it('finds flags in files, the own before those of the machine', () => {
  const own = { '/a': 'output: json\ncomment_required: false\n', '/b': 'output: simple\nauthor: me\n' } as Record<
    string,
    string
  >
  const io = { exists: (path: string) => path in own, readFile: (path: string) => bytes(own[path]!) }
  expect(Object.fromEntries(readSettings(['/none', '/a', '/b'], io))).toEqual({
    output: 'json',
    'require-comment': 'false',
    author: 'me',
  })
  expect(() => readSettings(['/l'], { exists: () => true, readFile: () => bytes('- a') })).toThrow(
    'could not load config file: /l',
  )
})

it('settings are read as people write them, or refused by name', () => {
  const flags = (name: string, value: string): Record<string, unknown> => {
    const command = new Command()
      .option('--require-comment', '', true)
      .addOption(new Option('-o, --output <format>').choices(['simple', 'json']))
    applySettings(command, new Map([[name, value]]))
    return command.opts()
  }
  for (const no of ['false', 'FALSE', 'no', 'Off'])
    expect(flags('require-comment', no)).toMatchObject({ requireComment: false })
  for (const yes of ['true', 'TRUE', 'yes', ''])
    expect(flags('require-comment', yes)).toMatchObject({ requireComment: true })
  expect(() => flags('require-comment', 'treu')).toThrow(
    'config file: --require-comment: cannot use "treu": it is neither true nor false',
  )
  expect(flags('output', 'json')).toEqual({ output: 'json', requireComment: true })
  expect(() => flags('output', 'JSON')).toThrow(
    'config file: --output: cannot use "JSON": Allowed choices are simple, json.',
  )
})

it.each([
  [{ status: 'success', data: {} }, 'not a list'],
  [[{ metric: {} }], '[0].labels: not an object'],
])('says so where the server is something else: %j', async (answer, why) => {
  const query = { inhibited: false, silenced: false, active: false, unprocessed: false, receiver: '' }
  const { result } = await run((session) => queryAlerts([], query, session), [json(answer)])
  expect(result).toBe(`[GET /api/v2/alerts] cannot read the answer: ${why}: is this an Alertmanager?`)
})

it('looks for its settings where amtool does, on Windows too', () => {
  expect(settingsFiles('/home/me')[0]).toBe('/home/me/.config/amtool/config.yml')
  const environment = { APPDATA: String.raw`C:\Users\me\AppData\Roaming`, ProgramData: String.raw`C:\ProgramData` }
  expect(settingsFiles('', environment).slice(0, 2)).toEqual([
    String.raw`C:\Users\me\AppData\Roaming/amtool/config.yml`,
    String.raw`C:\ProgramData/amtool/config.yml`,
  ])
})
