// Sends the same bytes to Prometheus, Alertmanager and Pushgateway, and to Promhive in their place. What upstream
// serves, Promhive must serve with the same status. What upstream refuses, Promhive may serve, but must not fail on.
import { writeFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { isLong } from '../support/long-tests.ts'
import { exchange, type RawRequest, type RawResponse } from '../support/net/raw-http.ts'
import { freePort, missingPrograms, Process, temporaryDirectory, until } from '../support/processes.ts'
import { node, program as launcher } from '../support/server.ts'
import { alertmanager, programs, silence, type Program } from './http/programs.ts'
import { habits, methods, spellings, textOf } from './http/requests.ts'

const timeout = 240_000
const endings: (() => Promise<void>)[] = []
afterAll(() => Promise.all(endings.map((end) => end())))

async function start({ config, flags }: Program, command: string, ...words: string[]): Promise<string> {
  const { path, remove } = temporaryDirectory()
  writeFileSync(`${path}/config.yml`, JSON.stringify(config))
  const address = `127.0.0.1:${await freePort()}`
  const child = new Process(command, [...words, ...flags(path), `--web.listen-address=${address}`])
  endings.push(() => child.stop('SIGKILL').then(remove))

  await until(`${command} is ready`, async () => (await fetch(`http://${address}/-/ready`)).ok, timeout)
  return `http://${address}`
}

const isServed = ({ status }: RawResponse): boolean => status >= 200 && status < 300

function isAsGood(ours: RawResponse, theirs: RawResponse, shows: string): boolean {
  if (isServed(theirs)) return ours.status === theirs.status && ours.text.includes(shows)
  return ours.status === theirs.status || (ours.status > 0 && ours.status < 500)
}

/** Returns the last response, and whether a redirect has led to it. */
async function followed(url: string, request: RawRequest, hops = 0): Promise<RawResponse & { isRedirected: boolean }> {
  const response = await exchange(url, request)
  const { location } = response
  if (location === undefined || hops === 4) return { ...response, isRedirected: hops > 0 }

  const next = request.pieces.join('').replace(/ \S+/, () => ` ${location}`)
  return followed(url, { pieces: [next] }, hops + 1)
}

for (const program of programs)
  describe.skipIf(missingPrograms(program.upstream))(program.command, { timeout }, () => {
    let urls: string[]
    beforeAll(async () => {
      urls = [
        await start(program, node, process.env['LAUNCHER'] ?? launcher, program.command),
        await start(program, program.upstream),
      ]
    }, timeout)

    /** Returns whether upstream serves the request. */
    async function compare(name: string, request: RawRequest, differences: string[], shows = ''): Promise<boolean> {
      const [ours, theirs] = await Promise.all(urls.map((url) => followed(url, request)))
      // Scripts do not follow redirects
      const needsRedirect = isServed(theirs) && ours.isRedirected && !theirs.isRedirected
      if (needsRedirect) differences.push(`${name}: a redirect`)
      else if (!isAsGood(ours, theirs, shows)) differences.push(`${name}: ${ours.status} instead of ${theirs.status}`)
      return isServed(theirs)
    }

    it('serves each route with all methods and spellings', async () => {
      const differences = []
      let served = 0
      for (const route of program.routes)
        for (const method of methods) {
          const send = (path: string) =>
            compare(`${method} ${path}`, { pieces: [textOf({ ...route, method, path })] }, differences)
          const isValid = await send(route.path)
          if (isValid) served++
          if (isValid || isLong) for (const spell of Object.values(spellings)) await send(spell(route.path))
        }

      expect(differences).toEqual([])
      expect(served).toBeGreaterThan(program.routes.length)
    })

    it('serves clients with all habits', async () => {
      const differences = []
      for (const call of program.calls)
        for (const [name, habit] of Object.entries(habits)) {
          const isValid = await compare(`${call.method} ${call.path}, ${name}`, habit(call), differences, call.shows)
          if (name === 'plain') expect(isValid, textOf(call)).toBe(true)
        }

      expect(differences).toEqual([])
    })

    if (program !== alertmanager) return

    it('lists the same alerts for all combinations of filters', async () => {
      const labelSets = combinations({ team: ['a', 'b'], severity: ['critical', 'warning'], quiet: ['yes'] })
      const alerts = JSON.stringify(labelSets.map((labels) => ({ labels: { alertname: 'Combined', ...labels } })))
      const post = (url, body) => fetch(url, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body })
      for (const url of urls) {
        await post(url + silence.path, silence.body)
        await post(`${url}/api/v2/alerts`, alerts)
        await until(
          'all are grouped',
          async () => (await listed(`${url}/api/v2/alerts/groups?receiver=b`)).length === 12,
        )
      }

      const filters = combinations({
        active: ['false'],
        silenced: ['false'],
        inhibited: ['false'],
        receiver: ['a', 'b|base', ''],
        filter: ['team="a"', 'team!=""', 'team=~""', 'severity!~"c.*"'],
      })
      for (const route of ['alerts', 'alerts/groups'])
        for (const filter of filters) {
          const path = `/api/v2/${route}?${new URLSearchParams(filter)}`
          const [ours, theirs] = await Promise.all(urls.map((url) => listed(url + path)))
          expect(ours, path).toEqual(theirs)
        }
    })
  })

/** All objects in which each name is missing or has one of its values. */
function combinations(choices: Record<string, string[]>): Record<string, string>[] {
  let all = [{}]
  for (const [name, values] of Object.entries(choices))
    all = all.flatMap((one) => [one, ...values.map((value) => ({ ...one, [name]: value }))])
  return all
}

/** The labels, state and receivers of each alert in a list of alerts or groups. */
async function listed(url: string): Promise<string[]> {
  const entries = await (await fetch(url)).json()
  const alerts = entries.flatMap((entry) => entry.alerts ?? [entry])
  return alerts.map(({ labels, status, receivers }) => JSON.stringify([labels, status.state, receivers])).sort()
}
