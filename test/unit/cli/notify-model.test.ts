// Random sequences of `promhive notify`, compared with a model of each channel's secret and of who gets an alert.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { Route } from '../../../src/alerting/alertmanager/routing/route.ts'
import { prepareForGit } from '../../../src/cli/git/prepare.ts'
import { alertmanagerFile } from '../../../src/cli/init/alertmanager-file.ts'
import { channelsOf, type Channel } from '../../../src/cli/notify/channels.ts'
import { notifyCommand } from '../../../src/cli/notify/command.ts'
import { toolIo } from '../../../src/cli/tool/tool-io.ts'
import { loadAlertmanagerConfig } from '../../../src/config/alertmanager/alertmanager-config.ts'
import { labelsFromObject } from '../../../src/core/model/labels.ts'
import { seededRng } from '../../../src/core/base/rng.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const io = { ...toolIo(), print: () => {}, printError: () => {} }
const server = ['--smtp.server=127.0.0.1:1', '--smtp.user=apikey']

function setUp(text: string) {
  const { path: directory, remove } = temporaryDirectory()
  onTestFinished(remove)
  const path = join(directory, 'alertmanager.yml')
  writeFileSync(path, text, { mode: 0o640 })
  writeFileSync(join(directory, 'prometheus.yml'), '{}')
  writeFileSync(join(directory, 'promhive.flags'), '--alertmanager.config.file=alertmanager.yml')

  const notify = (verb: string, ...words: string[]) => {
    const args = [verb, `--directory=${directory}`, ...words, ...(verb === 'add' ? ['--no-test'] : [])]
    return notifyCommand(io, () => {}).parseAsync(args, { from: 'user' })
  }
  const fileWith = (secret: string, name = 'given'): string => {
    writeFileSync(join(directory, name), secret)
    return join(directory, name)
  }

  /** What the server would use. A channel is named by its address, topic, URL or key. */
  const load = () => {
    const config = loadAlertmanagerConfig(path, { readFile: io.readFile, mode: 'fallback' }).config!
    const sending = ({ receiver, integration, index }: Channel): { id: string; secret: string } => {
      const entry = config.receivers.find(({ name }) => name === receiver)![`${integration}_configs`][index]
      if (integration === 'email') {
        const file = entry.auth_password_file
        return { id: entry.to, secret: file === '' ? entry.auth_password.reveal() : readFileSync(file, 'utf8') }
      }
      if (entry.payload)
        return { id: entry.payload.topic, secret: entry.http_config.authorization.credentials.reveal() }
      const secret = (entry.routing_key ?? entry.api_url ?? entry.url).reveal()
      return { id: secret, secret }
    }
    const channels = channelsOf(config).map((channel) => ({ ...channel, ...sending(channel) }))
    const reachedBy = (labels: Record<string, string>): string[] =>
      new Route(config.route)
        .match(labelsFromObject(labels))
        .flatMap(({ receiver }) => channels.filter((one) => one.receiver === receiver))
        .map(({ id, secret }) => `${id} ${secret}`)
        .sort()
    return { channels, reachedBy }
  }
  return { directory, path, notify, fileWith, load }
}

/** Channels that share a login have the same object. */
type Login = { secret: string; owner: string }
type Modelled = { kind: string; id: string; team: string; login: Login }

const teams = ['none', 'shop', 'db']
const pager = 'http://127.0.0.1:1/pager'
const withOwnRoute = `${alertmanagerFile([]).replace('# routes:', 'routes:\n    - { matchers: [severity=page], receiver: pager }')}  - { name: pager, webhook_configs: [{ url: '${pager}' }] }\n`

const firstSeed = Number(process.env['SEED'] ?? 0)

it.each([0, 1, 2, 3].map((offset) => firstSeed + offset))('keeps each secret and each route, seed %d', async (seed) => {
  const rng = seededRng(seed)
  const pick = <T>(items: readonly T[]): T => items[rng.below(items.length)]!
  const hasOwnRoute = seed % 2 === 0
  const { directory, path, notify, fileWith, load } = setUp(hasOwnRoute ? withOwnRoute : alertmanagerFile([]))
  await prepareForGit(directory, io)

  let model: Modelled[] = []
  const send = ({ kind, id, team }: Modelled, secret: string) => {
    const flags = {
      email: () => [`--email=${id}`, ...server, `--smtp.password-file=${fileWith(secret)}`],
      ntfy: () => [`--ntfy=http://127.0.0.1:1/${id}`, `--ntfy.token-file=${fileWith(secret)}`],
    }[kind]
    return notify('add', ...(flags?.() ?? [`--${kind}=${id}`]), `--team=${team}`)
  }

  const add = async (kind: string, team: string, step: number): Promise<void> => {
    // Equal secrets and topics are likely, because a command must not take them for shared ones
    const number = pick([1, 2])
    const id =
      { email: `u${step}@example.org`, ntfy: `topic${number}`, pagerduty: `key${number}` }[kind] ??
      `http://127.0.0.1:1/${number}`
    if (model.some((one) => one.id === id && one.team === team)) return
    const secret = kind === 'email' || kind === 'ntfy' ? pick(['secret-a', 'secret-b']) : id
    model.push({ kind, id, team, login: { secret, owner: team } })
    await send(model.at(-1)!, secret)
  }
  const addAddress = async (team: string, step: number): Promise<void> => {
    const lender = [team, 'none'].flatMap((name) => model.filter((one) => one.kind === 'email' && one.team === name))[0]
    if (lender === undefined) return
    model.push({ ...lender, id: `u${step}@example.org`, team })
    await notify('add', `--email=u${step}@example.org`, `--team=${team}`)
  }
  const replace = async (step: number): Promise<void> => {
    const channel = pick(model.filter(({ kind }) => kind === 'email' || kind === 'ntfy'))
    const { login, team } = channel
    const next = { secret: `secret-${step}`, owner: team }
    for (const one of model) if (one.login === login && [login.owner, one.team].includes(team)) one.login = next
    await send(channel, next.secret)
  }
  const remove = async (): Promise<void> => {
    const channel = pick(model.slice(1))
    const isOnlyOwner = (one: Modelled): boolean =>
      one !== channel && one.login === channel.login && one.team !== 'none'
    // Which team would inherit the login depends on the order of the receivers
    if (channel === undefined || (channel.team === 'none' && model.some(isOnlyOwner))) return
    model = model.filter((one) => one !== channel)
    await notify('remove', load().channels.find(({ id }) => id === channel.id)!.name, `--team=${channel.team}`)
  }

  await add('email', 'none', 0)
  for (let step = 1; step <= 25; step++) {
    const team = pick(teams)
    await pick([
      () => add(pick(['email', 'ntfy']), team, step),
      () => add(pick(['slack', 'pagerduty', 'pagerduty']), team, step),
      () => addAddress(team, step),
      () => replace(step),
      remove,
    ])()

    const { reachedBy } = load()
    const channelsFor = (name: string): string[] =>
      model.filter((one) => one.team === name).map(({ id, login }) => `${id} ${login.secret}`)
    for (const name of [...teams, 'office']) {
      const own = channelsFor(name)
      expect(reachedBy({ team: name }), `step ${step}`).toEqual((own.length > 0 ? own : channelsFor('none')).sort())
      if (hasOwnRoute)
        expect(reachedBy({ team: name, severity: 'page' })).toEqual(
          [...(name === 'none' ? [] : own), `${pager} ${pager}`].sort(),
        )
    }
    const text = readFileSync(path, 'utf8')
    expect(text).not.toMatch(/secret-|topic\d|key\d|1:1\/\w/)
    expect(new Set(readdirSync(join(directory, 'secrets')))).toEqual(new Set(text.match(/\w+-\w+\.secret/g)))
  }
})

const secretsOf = ({ load }: ReturnType<typeof setUp>): string[] => load().channels.map(({ secret }) => secret)

it.each(['copies', 'a file'])('replaces a mail password that release 0.11 has written as %s', async (form) => {
  const setup = setUp('')
  const { directory, path, notify, fileWith } = setup
  const file = fileWith('old', 'password')
  const password = form === 'copies' ? 'auth_password: old' : `auth_password_file: ${file}`
  const entry = (to: string): string =>
    `{ to: ${to}, from: a@example.org, smarthost: '127.0.0.1:1', auth_username: apikey, ${password} }`
  const receivers = `[{ name: team, email_configs: [${entry('a@example.org')}, ${entry('b@example.org')}] }]`
  writeFileSync(path, `route:\n  receiver: team\nreceivers: ${receivers}\n`)
  await prepareForGit(directory, io)

  const login = form === 'copies' ? [] : [...server, `--smtp.password-file=${file}`]
  await notify('add', '--email=c@example.org', '--team=shop', ...login)
  await notify('add', '--email=b@example.org', ...server, `--smtp.password-file=${fileWith('new')}`)
  expect(secretsOf(setup)).toEqual(['new', 'new', 'new'])
})

it("replaces the token of a team's first channel, which is also the default one", async () => {
  const setup = setUp(alertmanagerFile([]))
  await prepareForGit(setup.directory, io)
  for (const token of ['old', 'new'])
    await setup.notify(
      'add',
      '--ntfy=http://127.0.0.1:1/shop',
      `--ntfy.token-file=${setup.fileWith(token)}`,
      '--team=shop',
    )
  expect(secretsOf(setup)).toEqual(['new', 'new'])
})
