// `init`, `notify add` and `add` behind a mandatory proxy, and with a mail relay that has no trusted certificate.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { SMTPServer } from 'smtp-server'
import { expect, it, onTestFinished } from 'vitest'
import { caCertificate, serverCertificate, serverKey } from '../support/certificates.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

function installation() {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const run = (args: readonly string[], { input = '', env = {} } = {}): Promise<string> =>
    new Promise((resolve) => {
      const done = (error, stdout, stderr) => resolve(`${error?.code ?? 0}: ${stdout}${stderr}`)
      execFile(node, [program, ...args], { cwd: path, env: { ...process.env, ...env } }, done).stdin!.end(input)
    })
  const write = (name: string, text: string) => writeFileSync(join(path, name), text)
  return { path, run, write, read: (name: string) => readFileSync(join(path, name), 'utf8') }
}

const password = 'p@ss:hidden/1'

/** It responds itself for all hosts. `requests` are the URLs that came with the login. */
async function startProxy() {
  const requests: string[] = []
  const server = createServer(({ url, headers }, response) => {
    const hasLogin = headers['proxy-authorization'] === `Basic ${btoa(`ann:${password}`)}`
    if (hasLogin) requests.push(url!)
    response.writeHead(hasLogin ? 200 : 407).end('Welcome')
  })
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { requests, url: `http://ann@127.0.0.1:${server.address().port}` }
}

it('stores a proxy, which a server without the variables uses and hides', { timeout: 120_000 }, async () => {
  const { path, run, write, read } = installation()
  const proxy = await startProxy()
  const [address, alertmanager] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`]
  const addresses = [`--web.listen-address=${address}`, `--alertmanager.web.listen-address=${alertmanager}`]
  write('password', `${password}\n`)
  const flags = [`--proxy=${proxy.url}`, '--proxy.password-file=password']
  const env = { HTTP_PROXY: proxy.url.replace('@', `:${encodeURIComponent(password)}@`), NO_PROXY: '', no_proxy: '' }

  const channels = ['--webhook=http://pager.test/', '--heartbeat=http://heart.test/old']
  const outputs = [
    await run(['init', '--ports=', '--interval=2s', ...addresses, ...channels, ...flags]),
    await run(['notify', 'add', '--heartbeat=http://heart.test/new', '--proxy=env'], { env }),
    await run(['notify', 'add', '--ntfy=http://ntfy.test/topic', '--proxy=env'], { env }),
    // A new token keeps the proxy
    await run(['notify', 'add', '--ntfy=http://ntfy.test/topic', '--ntfy.token-file=password']),
    await run(['add', 'http://shop.test', '--name=shop', '--proxy=env'], { env }),
    await run(['list']),
  ]
  for (const output of outputs) expect(output).toMatch(/^0: (?![^]*hidden)/)
  expect(await run(['add', 'tcp://127.0.0.1:1', ...flags])).toMatch(/^1: .*only the check of a web site/)

  write('alertmanager.yml', read('alertmanager.yml').replace('group_wait: 10s', 'group_wait: 0s'))
  proxy.requests.length = 0
  const server = new Process('sh', ['-c', 'cd "$0" && exec "$@"', path, node, program, 'start'])
  onTestFinished(() => server.stop('SIGKILL'))
  const expected = ['http://shop.test/', 'http://heart.test/new']
  await until('the check and the heartbeat pass', () => expected.every((url) => proxy.requests.includes(url)), 90_000)

  for (const url of [`http://${address}/api/v1/targets`, `http://${alertmanager}/api/v2/status`])
    expect(await (await fetch(url)).text()).not.toContain('hidden')
  const [targetFile] = readdirSync(join(path, 'targets/checks')).filter((name) => name.endsWith('.yml'))
  expect(readFileSync(join(path, 'targets/checks', targetFile!), 'utf8')).not.toContain('hidden')
})

/** Only 127.0.0.1 counts as this machine. */
async function startRelay(options: object) {
  const mails: boolean[] = []
  const server = new SMTPServer({
    authOptional: true,
    disableReverseLookup: true,
    closeTimeout: 1,
    onData: (stream, { secure }, done) => stream.resume().on('end', () => done(void mails.push(secure))),
    ...options,
  }).on('error', () => {})
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.2'), 'listening')
  return { mails, address: `127.0.0.2:${server.server.address().port}` }
}

const onLinux = it.runIf(process.platform === 'linux')

onLinux('sends mail without TLS only if asked to, and never a password', { timeout: 60_000 }, async () => {
  const { run, write, read } = installation()
  const { mails, address } = await startRelay({ disabledCommands: ['STARTTLS'] })
  const answers = ['email', 'ops@example.org', address, '', '', /* the second attempt */ '', '', '', '', '', 'none', '']
  expect(await run(['init', '--ports='], { input: answers.join('\n') })).toMatch(/^0: [^]*--smtp.no-tls[^]*: sent/)

  const add = ['notify', 'add', '--email=ann@example.org', `--smtp.server=${address}`, '--smtp.no-tls']
  const original = read('alertmanager.yml')
  write('password', password)
  expect(await run([...add, '--smtp.user=ann', '--smtp.password-file=password'])).toMatch(/^1: .*read the password/)
  write('alertmanager.yml', `global: { smtp_auth_username: ann, smtp_auth_password: a }\n${original}`)
  expect(await run(add)).toMatch(/^1: .*the login of `global`/)
  write('alertmanager.yml', original)
  expect(await run(add)).toMatch(/^0: /)
  expect(mails).toEqual([false, false])
})

onLinux("trusts a relay's own certificate only if asked to", { timeout: 60_000 }, async () => {
  const { run, write } = installation()
  const { mails, address } = await startRelay({ key: serverKey, cert: serverCertificate })
  write('ca.pem', caCertificate)
  const init = ['init', '--ports=', '--email=ops@example.org', `--smtp.server=${address}`]
  expect(await run([...init, '--smtp.ca-file=ca.pem'])).toMatch(/^1: [^]*--smtp.tls-name/)
  expect(await run([...init, '--smtp.ca-file=ca.pem', '--smtp.tls-name=promhive.test'])).toMatch(/^0: /)

  // A further address uses the same settings
  expect(await run(['notify', 'add', '--email=ann@example.org'])).toMatch(/^0: /)
  const add = ['notify', 'add', '--email=bob@example.org', `--smtp.server=${address}`]
  expect(await run(add)).toMatch(/^1: [^]*--smtp.ca-file/)
  expect(await run([...add, '--smtp.insecure'])).toMatch(/^0: /)
  expect(mails).toEqual([true, true, true])
})
