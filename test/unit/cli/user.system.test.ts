// `promhive user` on the files of stopped servers. test/e2e/user.test.ts has running ones.
import { compareSync, hashSync } from 'bcryptjs'
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { passwordFiles } from '../../../src/cli/init/password.ts'
import { toolIo } from '../../../src/cli/tool/tool-io.ts'
import { userCommand } from '../../../src/cli/user/command.ts'
import { temporaryDirectory } from '../../support/processes.ts'

const hash = hashSync('old', 4)
const lines = (...texts: string[]): string => `${texts.join('\n')}\n`
// Nothing listens on port 1, so the server counts as stopped
const openFlags = lines('--config.file=prometheus.yml', '--web.listen-address=127.0.0.1:1')
const passwordFlags = `${openFlags}--web.config.file=web.yml\n`
const ownJob = lines('scrape_configs:', '  - job_name: self', '    static_configs: [{ targets: [localhost:1] }]')
const withRoles = (access: string, users = ['admin', 'ann']) => ({
  'promhive.flags': `${passwordFlags}--web.access.file=access.yml\n`,
  'web.yml': lines('basic_auth_users:', ...users.map((name) => `  ${name}: ${hash}`)),
  'access.yml': access,
})

function directoryWith(files: Record<string, string>) {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  for (const [name, text] of Object.entries({ 'prometheus.yml': '', password: 'new\r\n', ...files }))
    writeFileSync(join(path, name), text)

  const read = (name: string): string => readFileSync(join(path, name), 'utf8')
  const snapshot = () => Object.fromEntries(readdirSync(path).map((name) => [name, read(name)]))
  const user = async (commandLine: string): Promise<string> => {
    const output: string[] = []
    const words = [...commandLine.split(' '), `--directory=${path}`]
    if (/^(add|password)/.test(commandLine)) words.push(`--password-file=${path}/password`)
    await userCommand({ ...toolIo(), print: (line) => output.push(line) }).parseAsync(words, { from: 'user' })
    return output.join('\n')
  }
  const expectRefusal = async (commandLine: string, message: string | RegExp): Promise<void> => {
    const before = snapshot()
    await expect(user(commandLine)).rejects.toThrow(message)
    expect(snapshot()).toEqual(before)
  }
  return { path, read, snapshot, user, expectRefusal }
}

describe('promhive user', { timeout: 120_000 }, () => {
  it('keeps comments, line ends, a byte order mark and permissions, and removing restores the files', async () => {
    const asOnWindows = (text: string): string => `\ufeff${text.replaceAll('\n', '\r\n')}`
    const files = withRoles(asOnWindows(lines('grants: # ours', '- users: [admin]', '  may: [admin]', '# the end')))
    const { path, read, snapshot, user } = directoryWith({ ...files, 'web.yml': asOnWindows(files['web.yml']) })
    chmodSync(join(path, 'web.yml'), 0o640)
    const before = snapshot()

    expect(await user('add true --role=operator')).not.toMatch(/restart|start/i)
    expect(read('access.yml')).toContain('\r\n- { users: ["true"], may: [read, silence, edit] }\r\n# the end')
    expect(compareSync('new', /"true": (\S+)/.exec(read('web.yml'))![1]!)).toBe(true)
    expect(statSync(join(path, 'web.yml')).mode & 0o777).toBe(0o640)
    expect(await user('list')).toMatch(/admin +admin\nann +no rights\ntrue +operator$/)

    await user('remove true')
    expect(snapshot()).toEqual(before)
  })

  it('takes a user out of shared grants, and leaves the others their rights', async () => {
    const access = lines(
      'grants:',
      '  - { users: [admin, ann], may: [admin] }',
      '  - { users: [ann], groups: [a], may: [edit] }',
    )
    const { read, user } = directoryWith(withRoles(access))
    await user('role ann viewer')
    expect(read('access.yml')).toBe(
      lines(
        'grants:',
        '  - { users: [admin], may: [admin] }',
        '  - { users: [], groups: [a], may: [edit] }',
        '  - { users: [ann], may: [read] }',
      ),
    )
  })

  it("does not give a new user the rights that are left of a former one's", async () => {
    const { user } = directoryWith(withRoles('grants: [{ users: [admin, bob], may: [admin] }]'))
    expect(await user('add bob --role=viewer')).toContain('replaces the rights that the access file had for bob: admin')
    expect(await user('list')).toMatch(/bob +viewer/)
  })

  it('keeps the last person who can log in as an administrator', async () => {
    const access = 'grants: [{ users: [admin, promhive, gone], groups: [sre], tokens: [ci], may: [admin] }]\n'
    const { expectRefusal } = directoryWith(withRoles(access, ['admin', 'promhive']))
    await expectRefusal('remove admin', 'last administrator')
    await expectRefusal('role admin operator', 'last administrator')
    await expectRefusal('remove promhive', 'scrapes itself')

    const withoutRoles = { ...withRoles('', ['admin']), 'promhive.flags': passwordFlags }
    await directoryWith(withoutRoles).expectRefusal('remove admin', 'last administrator')

    const withProxy = directoryWith(withRoles(`${access}proxy: { from: [127.0.0.1], user_header: X-User }`))
    expect(await withProxy.user('remove admin')).toContain('the rights of their groups remain')
  })

  it('adds an administrator to a server with passwords without an access file or a restart', async () => {
    const { snapshot, user } = directoryWith({ 'promhive.flags': passwordFlags, 'web.yml': withRoles('')['web.yml'] })
    expect(await user('add bob --role=admin')).toMatch(/^Added bob as admin.\nWrote \S+web.yml.$/)
    expect(snapshot()).not.toHaveProperty(['access.yml'])
  })

  it('writes the same files for the first user as `init` does with a password', async () => {
    const { read, user } = directoryWith({ 'promhive.flags': openFlags })
    await user('add admin --role=admin')
    const withoutSecrets = (text: string): string => text.replace(/\$2\S+|^[\w-]{32}$/gm, '')
    for (const { path, text } of passwordFiles('new'))
      expect(withoutSecrets(read(path)), path).toBe(withoutSecrets(text))
  })

  it.each([
    { flag: '--web.enable-remote-write-receiver', everyone: 'sender' },
    { flag: '--web.enable-otlp-receiver', everyone: 'sender' },
    { flag: '--pushgateway.web.listen-address=127.0.0.1:2', everyone: 'sender' },
    { flag: '--web.enable-admin-api', everyone: undefined },
  ])('with $flag, the first user leaves everyone the role $everyone', async ({ flag, everyone }) => {
    const { user } = directoryWith({ 'promhive.flags': openFlags + flag })
    await user('add ann --role=admin')
    expect(/\(everyone\) +(\w+)/.exec(await user('list'))?.[1]).toBe(everyone)
  })

  it('needs a decision about alerts if other machines reach the Alertmanager of a stopped server', async () => {
    const { user, expectRefusal } = directoryWith({
      'promhive.flags': openFlags + lines('--alertmanager.config.file=am.yml', '--alertmanager.web.listen-address=:2'),
      'am.yml': 'route: { receiver: r }\nreceivers: [{ name: r }]',
    })
    await expectRefusal('add ann --role=admin', '--no-anonymous-alerts')
    await user('add ann --role=admin --anonymous-alerts')
    expect(await user('list')).toMatch(/\(everyone\) +write/)
  })

  it.each(['http://localhost:1', 'https://example.org/prom'])('lets no check of %s begin to fail', async (url) => {
    const checking = (...targets: string[]) =>
      directoryWith({
        'promhive.flags': `${openFlags}--web.external-url=https://example.org/prom/\n`,
        'prometheus.yml': 'scrape_configs: [{ job_name: checks, file_sd_configs: [{ files: [checks.yml] }] }]',
        'checks.yml': JSON.stringify([{ targets }]),
      })
    await checking(url).expectRefusal('add ann --role=admin', `status 401, and alert: ${url}.`)
    const { user } = checking(`${url}/-/healthy`, 'https://example.org', 'https://example.org/promotion')
    expect(await user('add ann --role=admin')).toContain('Added ann')
  })

  it("keeps the server's users at the Alertmanager if the Pushgateway has others", async () => {
    const gateway = lines('--pushgateway.web.listen-address=127.0.0.1:2', '--pushgateway.web.config.file=')
    const { read, user } = directoryWith({
      'promhive.flags': `${openFlags}${gateway}--alertmanager.config.file=am.yml\n`,
      'am.yml': 'route: { receiver: r }\nreceivers: [{ name: r }]',
    })
    await user('add ann --role=admin')
    expect(read('promhive.flags')).toContain('except-separate-listeners\n--alertmanager.web.config.file=web.yml\n')
    expect(read('access.yml')).not.toContain('everyone')
  })

  it('takes the flags of an earlier release from the comment in prometheus.yml', async () => {
    const comment = lines(
      '# Start the server in this directory:',
      '#',
      "#   promhive serve '--web.page-title=a b' \\",
      '#     --web.listen-address=127.0.0.1:1',
      '#',
    )
    const { read, user } = directoryWith({ 'prometheus.yml': comment + ownJob })
    expect(await user('add ann --role=admin')).toContain('From now on, start it with `promhive start`')
    expect(read('promhive.flags')).toContain(
      '\n--web.page-title=a b\n--web.listen-address=127.0.0.1:1\n--web.config.file=web.yml\n',
    )
    expect(read('prometheus.yml')).toBe(
      `${comment}${ownJob}    basic_auth: { username: promhive, password_file: promhive.password }\n`,
    )
  })

  it.each([
    [
      'the password would reach other targets',
      { 'prometheus.yml': ownJob.replace('localhost:1', 'localhost:1, localhost:2') },
      /job of their own[^]*basic_auth: /,
    ],
    ['an unused access file is in the way', { 'access.yml': 'grants: []' }, 'the server does not use it'],
    [
      'the server could not start',
      { 'prometheus.yml': 'rule_files: [password]' },
      /could not start[^]*Nothing was changed/,
    ],
    ['the password is empty', { password: '\n' }, 'empty'],
  ])('changes nothing if %s', async (_, files, message) => {
    await directoryWith({ 'promhive.flags': openFlags, ...files }).expectRefusal('add ann --role=viewer', message)
  })

  it('prints the edits for a file with aliases', async () => {
    const access = lines(
      'grants:',
      '  - { users: &all [admin, ann], may: [admin] }',
      '  - { users: *all, may: [read] }',
    )
    await directoryWith(withRoles(access)).expectRefusal(
      'role ann viewer',
      /remove ann from the users of all grants[^]*- { users: \[ann\], may: \[read\] }/,
    )
  })

  it("refuses to break the server's scrapes of itself", async () => {
    const config = `${ownJob}    basic_auth: { username: ann, password: old }\n`
    const { expectRefusal } = directoryWith({
      ...withRoles('grants: [{ users: [admin], may: [admin] }]'),
      'prometheus.yml': config,
    })
    await expectRefusal('password ann', 'the job self scrapes this server as that user')
    await expectRefusal('remove ann', 'the job self scrapes this server as that user')
  })

  it('says what remains to be done in a hive', async () => {
    const files = withRoles('grants: [{ users: [admin], may: [admin] }]')
    const { user } = directoryWith({
      ...files,
      'promhive.flags': `${files['promhive.flags']}--cluster.nats=nats://127.0.0.1:1`,
    })
    expect(await user('password ann')).toContain('The other nodes of the hive still have the old users')
  })
})
