// What git gets of a setup, and what a clone of it can do.
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { alertmanagerFile } from '../../src/cli/init/alertmanager-file.ts'
import { destinationsOf } from '../../src/cli/init/destinations.ts'
import { setupDirectory } from '../support/host/setup-directory.ts'

// Nothing is sent. The proxy is on loopback too, but is used only for other hosts
const url = 'http://127.0.0.1:1'
const channelFlags = (who: string): string =>
  [
    `--email=${who}@example.org --smtp.server=127.0.0.1:1 --smtp.user=ann --smtp.password-file=${who}-password`,
    ...['slack', 'discord', 'teams', 'webhook', 'ntfy'].map((kind) => `--${kind}=${url}/s3cret-${who}-${kind}`),
    `--ntfy.token-file=${who}-token --telegram=1:s3cret-${who}-bot --telegram.chat=-5 --telegram.api-url=${url}`,
    `--pagerduty=s3cret-${who}-key --proxy=http://ann:s3cret-${who}-proxy@127.0.0.1:1`,
  ].join(' ')

type Directory = ReturnType<typeof setupDirectory>

async function commitAndClone(home: Directory): Promise<Directory> {
  const clone = setupDirectory()
  for (const line of ['init', 'add .', 'commit -m setup', `clone . ${clone.path}`])
    expect(await home.git(line)).toMatch(/^0: /)
  // Hashes of bcrypt begin with $2
  expect(await clone.git('grep -E s3cret|\\$2[aby]\\$')).toBe('1: ')
  return clone
}

it('commits no secret, and only a clone passes the check without them', { timeout: 180_000 }, async () => {
  const home = setupDirectory()
  home.write('.gitignore', 'notes.txt')
  for (const name of ['all-password', 'all-token', 'shop-password', 'shop-token', 'admin', 'bob', 'login', 'refused'])
    home.write(name, `s3cret-${name}\n`)
  home.write('headers', 'X-Key: s3cret-header\n')
  await home.init(`${channelFlags('all')} --heartbeat=${url}/s3cret-beat --password-file=admin`)
  for (const line of [
    `notify add --no-test --team=shop ${channelFlags('shop')}`,
    `notify add --no-test --heartbeat=${url}/s3cret-other-beat`,
    `add ${url}/a?token=s3cret-query --force --user=ann --password-file=login`,
    `add ${url}/b --force --headers-file=headers`,
    'user add bob --role=viewer --password-file=bob',
  ])
    expect(await home.run(line)).toMatch(/^0: /)

  // The file of a password is ignored even if its command fails
  expect(await home.run(`add ${url}/c --user=ann --password-file=refused`)).toMatch(/^1: /)
  // Files that the manual has users write, and the copy of an editor
  for (const name of ['ci.token', 'shop1.password', 'server.key', 'status-page-bucket.yml', '.a.secret.swp'])
    home.write(name, 's3cret\n')
  home.write('rules/vault.secrets-expiry.yml', 'groups: []\n')

  // Each channel has its secret, ntfy also its topic, and PagerDuty its proxy. The old heartbeat's is gone
  const secrets = readdirSync(join(home.path, 'secrets')).map((name) => `secrets/${name}`)
  const kinds = ['slack', 'discord', 'teams', 'webhook', 'ntfy', 'bot', 'key', 'proxy', 'password', 'token']
  expect(secrets.flatMap((name) => /(?<=s3cret-)[\w-]+/.exec(home.read(name)) ?? []).sort()).toEqual(
    ['other-beat', ...kinds.flatMap((kind) => [`all-${kind}`, `shop-${kind}`])].sort(),
  )
  expect(secrets.map((name) => statSync(join(home.path, name)).mode & 0o077)).toEqual(secrets.map(() => 0))
  expect(home.read('alertmanager.yml')).not.toMatch(/.{121}/)
  expect(home.read('.gitignore')).toMatch(/^notes.txt\n/)
  expect(await home.run('check')).not.toMatch(/^1: |WARNING|Not checked/)

  const clone = await commitAndClone(home)
  expect(clone.read('rules/vault.secrets-expiry.yml')).toBe('groups: []\n')
  const checked = await clone.run('check')
  expect(checked).toMatch(/^0: [^]*alertmanager.yml SUCCESS[^]*\nNot checked, because git does not have them: /)
  for (const name of [...secrets, 'promhive.password', 'web.yml', 'access.yml']) expect(checked).toContain(name)

  const server = clone.start()
  await server.exited
  expect(server.log).toMatch(/web\.yml|access\.yml|cannot read the secret/)

  // The same as a clone of the service's directory
  const serviceFlags = clone.read('promhive.flags').match(/^--.*/gm)!.join(' ')
  clone.write('promhive.env', `ARGS="${serviceFlags.replace(/=(\w+\.yml)/g, '=/etc/promhive/$1')}"\n`)
  rmSync(join(clone.path, 'promhive.flags'))
  rmSync(join(clone.path, 'data'), { recursive: true, force: true })
  expect(await clone.run('check')).toBe(checked)
  clone.write('alertmanager.yml', clone.read('alertmanager.yml').replace('receiver: team-shop', 'receiver: typo'))
  expect(await clone.run('check')).toMatch(/^1: [^]*undefined receiver "typo"/)

  rmSync(join(home.path, secrets[0]!))
  expect(await home.run('check')).toMatch(new RegExp(`^1: [^]*cannot read the secret ${secrets[0]}`))
  const lacking = home.start()
  await lacking.exited
  expect(lacking.log).toContain(`cannot read the secret ${secrets[0]}`)
})

it('prepares the setup of an earlier release', { timeout: 180_000 }, async () => {
  const home = setupDirectory()
  await home.init('--no-notifications')
  for (const name of ['.gitignore', 'messages.tmpl']) rmSync(join(home.path, name))
  home.write('alertmanager.yml', alertmanagerFile(destinationsOf({ slack: `${url}/s3cret1`, ntfy: `${url}/s3cret2` })))

  // Until then, commands write what that release can read
  await home.run(`notify add --no-test --discord=${url}/s3cret3`)
  expect([home.read('alertmanager.yml').includes('s3cret3'), existsSync(join(home.path, 'secrets'))]).toEqual([
    true,
    false,
  ])
  const channels = await home.run('notify list')

  const jobs = home.read('prometheus.yml')
  const withJob = (login: string) => `${jobs}  - { job_name: own, basic_auth: { username: a, ${login} } }\n`
  home.write('prometheus.yml', withJob('password: s3cret4'))
  expect(await home.run('init --git')).toMatch(
    /^1: [^]*git would get the secret in scrape_configs\[\d\].basic_auth.password/,
  )
  expect(await home.run('check')).toContain('git would get the secret')

  home.write('prometheus.yml', withJob('password_file: own-password'))
  expect(await home.run('check')).toMatch(/^1: [^]*git would get \S+own-password[^]*cannot find \S+own-password/)
  home.write('own-password', 's3cret4')
  expect(await home.run('init --git')).toMatch(/^0: Wrote .*\.gitignore\.\nGit will not get the secrets/)
  expect(await home.run('notify list')).toBe(channels)
  expect(home.read('alertmanager.yml').length).toBeLessThan(2_000)
  expect(await (await commitAndClone(home)).run('check')).toMatch(/^0: /)
})
