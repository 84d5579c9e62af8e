// What a node does with the changes of another node's commands, on real files and without servers.
import { chmodSync, existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { encodeChanges, noChanges, type SharedChanges } from '../../../protocols/bus/shared-changes.ts'
import { recordFiles } from '../../../src/cli/share/record.ts'
import { takeChanges } from '../../../src/cli/share/take.ts'
import type { ToolIo } from '../../../src/cli/tool/tool-io.ts'
import { findInstallation, readIfPresent } from '../../../src/cli/user/installation.ts'
import { readChangesFile } from '../../../src/config/node/changes-file.ts'
import { hasOvertaken, withFiles } from '../../../src/config/shared-changes.ts'
import { replaceFiles } from '../../../src/core/ports/node/replace-files.ts'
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
    const record = recordFiles(findInstallation(this.directory, io), [change])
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
