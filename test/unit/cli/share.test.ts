// What a node does with the changes of another node's commands, on real files and without servers.
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { hashSync } from 'bcryptjs'
import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished } from 'vitest'
import { encodeChanges, noChanges, type SharedChanges, type SharedUser } from '../../../protocols/bus/shared-changes.ts'
import { ServerFile } from '../../../src/cli/notify/server-file.ts'
import { recordFiles } from '../../../src/cli/share/record.ts'
import { takeChanges } from '../../../src/cli/share/take.ts'
import type { ToolIo } from '../../../src/cli/tool/tool-io.ts'
import { findOwnInstallation, readIfPresent } from '../../../src/cli/init/installation.ts'
import { readChangesFile } from '../../../src/config/node/changes-file.ts'
import { hasOvertaken, withFiles } from '../../../src/config/shared-changes.ts'
import { mergeUsers, userNamed, withUserCommand, type UserCommand } from '../../../src/config/shared-users.ts'
import { replaceFiles } from '../../../src/core/ports/node/files/replace-files.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const io = { print() {}, printError() {}, readFile: readFileSync, glob: () => [] } as unknown as ToolIo
const routes = (...settings: string[]): string =>
  `route: { receiver: team }\nreceivers: [{ name: team, webhook_configs: [${settings.map((one) => `{ ${one} }`).join(', ')}] }]\n`
const [one, two] = ['url: "http://127.0.0.1/one"', 'url: "http://127.0.0.1/two"']

class Node {
  readonly directory: string

  constructor(flags = ['--cluster.secret-file=secret'], files: Record<string, string> = {}) {
    const { path, remove } = temporaryDirectory()
    onTestFinished(remove)
    this.directory = path
    this.write('promhive.flags', ['--alertmanager.config.file=alertmanager.yml', ...flags].join('\n'))
    for (const [name, text] of Object.entries({ 'alertmanager.yml': routes(), ...files })) this.write(name, text)
  }

  path = (name: string): string => join(this.directory, name)
  read = (name = 'alertmanager.yml'): string => readFileSync(this.path(name), 'utf8')

  write(name: string, text: string): void {
    mkdirSync(dirname(this.path(name)), { recursive: true })
    writeFileSync(this.path(name), text, { mode: 0o600 })
  }

  get changes(): SharedChanges {
    return readChangesFile(this.directory).changes
  }

  /** Writes a file as `notify` does. */
  command(text: string, name = 'alertmanager.yml'): void {
    const change = { path: this.path(name), before: readIfPresent(this.path(name)), text }
    this.write(name, text)
    const record = recordFiles(findOwnInstallation(this.directory, io), [change])
    if (record !== null) replaceFiles([record.write])
  }

  /** Returns the problems. */
  async take({ changes }: Pick<Node, 'changes'>): Promise<string> {
    this.write('received', encodeChanges(changes))
    await takeChanges(this.path('received'), this.directory, io)
    expect(existsSync(this.path('received'))).toBe(false)
    return JSON.parse(this.read('received.result')).problems.join('\n')
  }
}

describe('files', () => {
  it('reach a node that has missed several commands, also through a third one', async () => {
    const [a, b, c] = [new Node(), new Node(), new Node()]
    a.command(routes(one))
    expect(await b.take(a)).toBe('')
    b.command(routes(one, two))
    b.command(routes(two))
    expect(await c.take(b)).toBe('')
    expect(await a.take(c)).toBe('')
    expect([a.read(), c.read()]).toEqual([routes(two), routes(two)])
    expect(a.changes).toEqual(b.changes)
  })

  it('prepare a node for git, and bring and remove the secrets of its channels', async () => {
    const [a, b] = [new Node(), new Node()]
    a.command(routes(one))
    const [secret] = new ServerFile(a.directory, io).separate().map((path) => relative(a.directory, path))
    expect(await b.take(a)).toBe('')
    for (const name of ['alertmanager.yml', 'messages.tmpl', secret!]) expect(b.read(name)).toBe(a.read(name))
    expect([b.read(secret), statSync(b.path(secret!)).mode & 0o777]).toEqual(['http://127.0.0.1/one\n', 0o600])
    expect(b.read('.gitignore')).toMatch(/^\/secrets\/$[^]*^\/secret$/m)

    new ServerFile(a.directory, io).save(routes())
    expect(await b.take(a)).toBe('')
    expect(existsSync(b.path(secret!))).toBe(false)
  })

  it('do not go back to an earlier state', async () => {
    const [a, b] = [new Node(), new Node()]
    a.command(routes(one))
    await b.take(a)
    a.command(routes())
    expect(await a.take(b)).toBe('')
    expect(a.read()).toBe(routes())
    expect(hasOvertaken(a.changes, b.changes)).toBe(false)
  })

  it.each([
    ['a new text', `${routes(one)}# by hand\n`],
    ['an earlier text', routes()],
  ])('do not overwrite %s that was written by hand', async (_, edited) => {
    const [a, b] = [new Node(), new Node()]
    a.command(routes(one))
    await b.take(a)
    b.write('alertmanager.yml', edited)
    a.command(routes(one, two))
    expect(await b.take(a)).toContain('is not overwritten')
    expect(b.read()).toBe(edited)
  })

  it('do not spread an edit by hand, but follow it once it is copied', async () => {
    const [a, b] = [new Node(), new Node()]
    a.command(routes(one))
    a.write('alertmanager.yml', routes(two))
    a.command(routes(two, one))
    expect(await b.take(a)).toContain('is not overwritten')
    b.write('alertmanager.yml', routes(two))
    expect(await b.take(a)).toBe('')
    expect(b.read()).toBe(routes(two, one))
  })

  it('keep both channels of two commands that did not know of each other', async () => {
    const [a, b] = [new Node(), new Node()]
    a.command(routes(one))
    const written = { path: 'alertmanager.yml', before: routes(), text: routes(two), isSecret: true }
    const later = { changes: withFiles(noChanges, [written], Date.now() + 60_000) }
    await b.take(later)
    expect(await a.take(b)).toContain('is not overwritten')
    await b.take(a)
    expect(hasOvertaken(b.changes, a.changes)).toBe(true)
    expect([a.read(), b.read()]).toEqual([routes(one), routes(two)])
  })

  it('bring a rule only with its route, and leave later edits of the rule alone', async () => {
    const [a, b] = [new Node(), new Node(undefined, { 'alertmanager.yml': routes(two) })]
    a.command(routes(one))
    a.command('groups: []\n', 'rules/heartbeat.yml')
    expect(await b.take(a)).toContain('is not overwritten')
    expect(existsSync(b.path('rules'))).toBe(false)

    b.write('alertmanager.yml', routes())
    expect(await b.take(a)).toBe('')
    expect(b.read('rules/heartbeat.yml')).toBe('groups: []\n')

    b.write('rules/heartbeat.yml', '# by hand\n')
    a.command(routes(one, two))
    expect(await b.take(a)).toBe('')
    expect([b.read(), b.read('rules/heartbeat.yml')]).toEqual([routes(one, two), '# by hand\n'])
  })

  it('keep their modes, and get no secrets if everybody may read them', async () => {
    const [a, b] = [new Node(), new Node()]
    a.command(routes(one))
    chmodSync(b.path('alertmanager.yml'), 0o644)
    expect(await b.take(a)).toContain('every user may read')
    chmodSync(b.path('alertmanager.yml'), 0o640)
    expect(await b.take(a)).toBe('')
    const modeOf = (name: string): number => statSync(b.path(name)).mode & 0o777
    expect(['alertmanager.yml', 'shared-changes.json'].map(modeOf)).toEqual([0o640, 0o600])
  })

  it("wait for the file with a channel's secret", async () => {
    const [a, b] = [new Node(), new Node()]
    a.command(routes('url_file: hook'))
    expect(await b.take(a)).toBe(`it lacks ${b.path('hook')}, which the channel needs`)
    b.write('hook', 'http://127.0.0.1/')
    expect(await b.take(a)).toBe('')
  })

  it('are refused if they are invalid, without being quoted', async () => {
    const [a, b] = [new Node(), new Node()]
    a.command(routes('urk: top-secret'))
    expect(await b.take(a)).toBe('one of its files is invalid, or would be with the change')
    expect(b.read()).toBe(routes())
  })

  it.each(['other.yml', 'rules/../other.yml', 'rules/run.sh'])('do not include %s', async (name) => {
    const [a, b] = [new Node(), new Node()]
    a.command('text', name)
    expect(await b.take(a)).toContain('is not among its files')
    expect(existsSync(b.path(name))).toBe(false)
  })

  it.each([[[]], [['--cluster.nats=nats://127.0.0.1:1']]])('are not recorded with the flags %j', (flags) => {
    const node = new Node(flags)
    node.command(routes(one))
    expect(existsSync(node.path('shared-changes.json'))).toBe(false)
  })
})

describe('users', () => {
  const [oldHash, hash] = [hashSync('old', 4), hashSync('new', 4)]
  const webFile = (...names: string[]): string =>
    `basic_auth_users:\n${names.map((name) => `  ${name}: ${oldHash}\n`).join('')}`
  /** A stopped server without roles. */
  const nodeWith = (...names: string[]): Node =>
    new Node(['--web.config.file=web.yml', '--web.listen-address=127.0.0.1:1'], { 'web.yml': webFile(...names) })
  const after = (...commands: UserCommand[]): Pick<Node, 'changes'> => ({
    changes: { files: [], users: commands.reduce<SharedUser[]>((users, one) => withUserCommand(users, one, 1), []) },
  })
  const remove = { kind: 'remove', name: 'bob' } as const
  const password = { kind: 'password', name: 'bob', hash, isSecret: true } as const
  const add = { ...password, kind: 'add', role: 'admin' } as const
  const lower = { kind: 'role', name: 'bob', role: 'viewer' } as const

  it('are removed from a file that was edited by hand, and from one with an older state', async () => {
    const node = nodeWith('admin', 'bob', 'by-hand')
    expect(await node.take(after(remove))).toBe('')
    expect(await node.take(after(add, password, password))).toBe('')
    expect(node.read('web.yml')).toBe(webFile('admin', 'by-hand'))
  })

  it('can be added again after a removal', async () => {
    const node = nodeWith('admin', 'bob')
    expect(await node.take(after(remove, add))).toBe('')
    expect(node.read('web.yml')).toBe(`${webFile('admin')}  bob: ${hash}\n`)
  })

  it.each([
    ['a viewer without roles', ['admin'], [{ ...add, role: 'viewer' }], 'first role'],
    ['the first password', [], [add], 'first password'],
    ['the password of a user who was removed by hand', ['admin'], [password], 'lacks a user'],
    ['a user who was added by hand', ['admin', 'bob'], [add], 'is not overwritten'],
    ['the removal of the last password', ['bob'], [remove], 'admit everybody'],
    ["the server's own user", ['admin', 'promhive'], [{ ...remove, name: 'promhive' }], 'own user'],
    ['an unknown role', ['admin'], [{ ...add, role: 'auditor' }], 'later release'],
  ])('do not get %s', async (_, names, commands, problem) => {
    const node = nodeWith(...names)
    expect(await node.take(after(...commands))).toContain(problem)
    expect(node.read('web.yml')).toBe(webFile(...names))
    expect(node.changes).toEqual(noChanges)
  })

  it('get no hash in a file that everybody may read, but are removed from it', async () => {
    const node = nodeWith('admin', 'bob')
    chmodSync(node.path('web.yml'), 0o644)
    expect(await node.take(after(remove, add))).toContain('every user may read')
    expect(node.read('web.yml')).toBe(webFile('admin'))
  })

  it('get a password although their role is refused', async () => {
    const node = nodeWith('admin', 'bob')
    expect(await node.take(after(lower, password))).toContain('first role')
    expect(node.read('web.yml')).toContain(`bob: ${hash}`)
  })

  it('converge, and return only by a command that knew of a removal, whatever the clocks say', async () => {
    const node = fc.nat(2)
    const command = fc.record({
      node,
      command: fc.constantFrom<UserCommand>(remove, add, password, lower),
      nowMs: fc.nat(9),
    })
    const steps = fc.array(fc.oneof(command, fc.record({ node, from: node })), { maxLength: 20 })
    await fc.assert(
      fc.asyncProperty(steps, async (all) => {
        const nodes: SharedUser[][] = [[], [], []]
        let isRemoved = false
        let isChangedAfterRemoval = false
        const knowsRemoval = [false, false, false]
        for (const step of all) {
          if ('from' in step) {
            nodes[step.node] = mergeUsers(nodes[step.node], nodes[step.from])
            knowsRemoval[step.node] ||= knowsRemoval[step.from]
            continue
          }
          nodes[step.node] = withUserCommand(nodes[step.node], step.command, step.nowMs)
          if (step.command.kind === 'remove') isRemoved = knowsRemoval[step.node] = true
          else isChangedAfterRemoval ||= knowsRemoval[step.node]
        }

        const merged = nodes.reduce((a, b) => mergeUsers(a, b))
        expect(JSON.stringify(nodes.reduceRight((a, b) => mergeUsers(a, b)))).toBe(JSON.stringify(merged))
        const { password: lastPassword, role } = userNamed(merged, 'bob')
        expect(isRemoved && !isChangedAfterRemoval && (lastPassword ?? role) !== null).toBe(false)
      }),
      { seed: 1, numRuns: 500 },
    )
  })
})
