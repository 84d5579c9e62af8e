// `promhive user` beside a server that `promhive init` has set up, and that keeps running.
import { execFile } from 'node:child_process'
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { flagsIn } from '../../src/cli/init/start-file.ts'
import { freePort, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program } from '../support/server.ts'

const timeout = 180_000

type Setup = Readonly<{
  /** `password`: as `init` wrote it up to 0.11, without an access file. */
  login: 'none' | 'password' | 'roles'
  startsWithFile?: boolean
}>

async function runningServer({ login: initialLogin, startsWithFile = true }: Setup) {
  const { path, remove } = temporaryDirectory()
  onTestFinished(remove)
  const [server, alertmanager, pushgateway] = [await freePort(), await freePort(), await freePort()].map(
    (port) => `127.0.0.1:${port}`,
  )
  const promhive = (commandLine: string): Promise<string> =>
    new Promise((resolve) => {
      execFile(node, [program, ...commandLine.split(' ')], { cwd: path }, (error, stdout, stderr) =>
        resolve(`${error?.code ?? 0}: ${stdout}${stderr}`),
      ).stdin!.end()
    })
  const request = (url: string, login = '', body?: string): Promise<Response> =>
    fetch(`http://${url}`, {
      headers: { 'Content-Type': 'application/json', ...(login !== '' && { Authorization: `Basic ${btoa(login)}` }) },
      ...(body !== undefined && { method: 'POST', body }),
    })
  const status = async (...args: Parameters<typeof request>): Promise<number> => (await request(...args)).status

  for (const password of ['first', 'second']) writeFileSync(join(path, password), password)
  const addresses = `--web.listen-address=${server} --alertmanager.web.listen-address=${alertmanager}`
  await promhive(
    `init --no-notifications --ports=${await freePort()} --interval=1s ${addresses}${initialLogin === 'none' ? '' : ' --password-file=first'}`,
  )
  if (initialLogin === 'password') {
    const flags = readFileSync(join(path, 'promhive.flags'), 'utf8')
    writeFileSync(
      join(path, 'promhive.flags'),
      flags.replace(/--web.access.file=.*/, '--alertmanager.web.config.file=web.yml'),
    )
    rmSync(join(path, 'access.yml'))
  }
  appendFileSync(join(path, 'promhive.flags'), `--pushgateway.web.listen-address=${pushgateway}\n`)

  const command = startsWithFile ? ['start'] : ['serve', ...flagsIn(readFileSync(join(path, 'promhive.flags'), 'utf8'))]
  const process = new Process('sh', ['-c', 'cd "$0" && exec "$@"', path, node, program, ...command])
  onTestFinished(async () => void (await process.stop()))
  const started = () => until('the start', async () => (await status(`${pushgateway}/-/ready`)) === 200, 90_000)
  await started()

  /** Waits until both of the server's scrapes of itself have succeeded after this call. */
  const ownScrapesWork = (login: string) => {
    const query = `count(up{job=~"promhive|alertmanager"} == 1 and timestamp(up) > ${Date.now() / 1000}) == 2`
    return until('own scrapes', async () => {
      const response = await request(`${server}/api/v1/query?query=${encodeURIComponent(query)}`, login)
      return (await response.json()).data.result.length > 0
    })
  }
  const stop = () => process.stop()
  return { path, server, alertmanager, pushgateway, promhive, request, status, started, stop, ownScrapesWork }
}

it('gives a server with one password a viewer, and revokes a password at once', { timeout }, async () => {
  const { server, alertmanager, pushgateway, promhive, request, status, started, ownScrapesWork } = await runningServer(
    { login: 'password' },
  )
  expect(await promhive('user add ann --role=viewer --password-file=first')).toMatch(/^0: Restarting/)
  await started()

  await ownScrapesWork('ann:first')
  expect(await status(`${alertmanager}/api/v2/silences`, 'ann:first', '{}')).toBe(403)
  expect(await status(`${alertmanager}/api/v2/alerts`, '', '[]')).toBe(401)
  expect(await status(`${alertmanager}/api/v2/alerts`, 'admin:first', '[]')).toBe(200)
  expect(await status(`${pushgateway}/metrics/job/backup`, '', 'done 1\n')).toBe(200)
  expect(await promhive('amtool silence add a=b --comment=test')).toMatch(/^0: /)

  const stream = await request(`${server}/api/v1/notifications/live`, 'ann:first')
  const streamEnd = expect(stream.text()).rejects.toThrow('terminated')
  expect(await promhive('user password ann --password-file=second')).toMatch(/^0: Changed/)
  expect(await status(`${server}/api/v1/labels`, 'ann:first')).toBe(401)
  expect(await status(`${server}/api/v1/labels`, 'ann:second')).toBe(200)
  await streamEnd

  expect(await promhive('user remove ann')).toMatch(/^0: Removed/)
  expect(await status(`${server}/api/v1/labels`, 'ann:second')).toBe(401)
})

it('protects a server without a password, but not against its senders of samples', { timeout }, async () => {
  const { server, alertmanager, pushgateway, promhive, request, status, started, ownScrapesWork } = await runningServer(
    {
      login: 'none',
    },
  )
  expect(await status(`${alertmanager}/api/v2/alerts`, '', '[{"labels":{"alertname":"FromElsewhere"}}]')).toBe(200)
  await until('the incident', async () =>
    (await (await request(`${server}/api/promhive/incidents`)).text()).includes('FromElsewhere'),
  )
  const add = 'user add ann --role=operator --password-file=first'
  expect(await promhive(add)).toMatch(/^1: .*such as FromElsewhere\.\nNothing was changed/)
  expect(await promhive(`${add} --no-anonymous-alerts`)).toMatch(/^0: [^]*Nobody can log in as an administrator/)
  await started()

  await ownScrapesWork('ann:first')
  expect(await status(`${server}/api/v1/labels`)).toBe(401)
  expect(await status(`${alertmanager}/api/v2/silences`, '', '{}')).toBe(401)
  expect(await status(`${alertmanager}/api/v2/alerts`, '', '[]')).toBe(401)
  expect(await status(`${server}/alertmanager/api/v2/alerts`, '', '[]')).toBe(401)
  expect(await status(`${pushgateway}/metrics/job/backup`, '', 'done 1\n')).toBe(200)
  expect(await status(`${pushgateway}/metrics`)).toBe(401)
  expect(await promhive('status')).toMatch(/^0: [^]*Alertmanager has refused alerts without a login/)
})

it('names the alerts of other programs also if the server is stopped', { timeout }, async () => {
  const { server, alertmanager, promhive, request, status, stop } = await runningServer({ login: 'none' })
  await status(`${alertmanager}/api/v2/alerts`, '', '[{"labels":{"alertname":"FromElsewhere"}}]')
  await until('the incident', async () =>
    (await (await request(`${server}/api/promhive/incidents`)).text()).includes('FromElsewhere'),
  )
  await stop()
  expect(await promhive('user add ann --role=admin --password-file=first')).toMatch(/^1: .*such as FromElsewhere\./)
})

it('has one login for all ports after `init`, and adds a sender without a restart', { timeout }, async () => {
  const { server, alertmanager, pushgateway, promhive, status, ownScrapesWork } = await runningServer({
    login: 'roles',
  })
  await ownScrapesWork('admin:first')
  const push = (login: string) => status(`${pushgateway}/metrics/job/backup`, login, 'done 1\n')
  expect(await push('')).toBe(401)
  expect(await promhive('status')).toContain('Pushgateway has refused pushes without a login')

  expect(await promhive('user add cron --role=sender --password-file=second')).toMatch(/^0: Added cron as sender/)
  expect(await push('cron:second')).toBe(200)
  expect(await promhive('status')).not.toContain('has refused')
  expect(await status(`${alertmanager}/api/v2/alerts`, 'cron:second', '[]')).toBe(403)
  expect(await status(`${server}/api/v1/labels`, 'cron:second')).toBe(403)

  const headers = { origin: 'http://other.example', authorization: `Basic ${btoa('admin:first')}` }
  for (const base of [alertmanager, `${server}/alertmanager`])
    for (const method of ['GET', 'OPTIONS']) {
      const response = await fetch(`http://${base}/api/v2/alerts`, { method, headers })
      expect(response.headers.get('access-control-allow-origin'), `${method} ${base}`).toBeNull()
    }
})

it.each(['SIGINT', 'SIGKILL'] as const)('gets its first user in spite of %s', { timeout }, async (signal) => {
  const { path, server, promhive, status, started } = await runningServer({ login: 'none' })
  const add = 'user add ann --role=admin --password-file=first'
  const command = new Process(node, [
    program,
    ...add.replace('=first', `=${path}/first`).split(' '),
    `--directory=${path}`,
  ])
  const hasWritten = () => readFileSync(join(path, 'promhive.flags'), 'utf8').includes('--web.access.file')
  await until('the new flags', hasWritten, 60_000, 5)
  await command.stop(signal, 120_000)

  if (signal === 'SIGKILL') {
    expect(await promhive('user list')).toContain('not in force')
    expect(await promhive(add)).toMatch(/^0: Restarting/)
  }
  await started()
  expect(await status(`${server}/api/v1/labels`)).toBe(401)
  expect(await status(`${server}/api/v1/labels`, 'ann:first')).toBe(200)
})

it('adds no viewer to a server that it cannot restart, where she would have all rights', { timeout }, async () => {
  const { path, server, promhive, status } = await runningServer({ login: 'password', startsWithFile: false })
  expect(await promhive('user add ann --role=viewer --password-file=first')).toMatch(/^1: [^]*Stop the server/)
  expect(await status(`${server}/api/v1/labels`, 'ann:first')).toBe(401)
  expect(existsSync(join(path, 'access.yml'))).toBe(false)
})

it('gives a CI system a token that can only mark its own deployments', { timeout }, async () => {
  const { server, promhive } = await runningServer({ login: 'roles' })
  const tokenIn = (output: string): string => /^0: (promhive_\S+)\n/.exec(output)![1]!
  const call = (token: string, operation: string, body?: object): Promise<Response> => {
    const [method, path] = operation.split(' ')
    const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' }
    return fetch(`http://${server}${path}`, { method, headers, body: body && JSON.stringify(body) })
  }
  const status = async (...args: Parameters<typeof call>): Promise<number> => (await call(...args)).status

  const ci = tokenIn(await promhive('user add ci --role=deployer --token'))
  const editor = tokenIn(await promhive('user add editor --role=operator --token'))
  expect(await promhive('user list')).toMatch(/ci +deployer +a token/)
  const own = await (await call(ci, 'POST /api/annotations', { text: 'Deployed' })).json()
  const other = await (await call(editor, 'POST /api/annotations', { text: 'Moved' })).json()

  expect(await status(ci, `PATCH /api/annotations/${own.id}`, { text: 'Deployed 2.4' })).toBe(200)
  const refused = [`DELETE /api/annotations/${other.id}`, 'GET /api/annotations', 'GET /api/v1/query?query=up']
  for (const operation of [...refused, 'POST /alertmanager/api/v2/silences'])
    expect(await status(ci, operation)).toBe(403)
  expect(await status(editor, `DELETE /api/annotations/${own.id}`)).toBe(200)

  const replaced = tokenIn(await promhive('user password ci'))
  expect(await status(ci, 'POST /api/annotations', { text: 'Old token' })).toBe(401)
  expect(await status(replaced, 'POST /api/annotations', { text: 'New token' })).toBe(200)
  expect(await promhive('user remove ci')).toMatch(/^0: Removed ci/)
  expect(await status(replaced, 'POST /api/annotations', { text: 'Removed' })).toBe(401)
})
