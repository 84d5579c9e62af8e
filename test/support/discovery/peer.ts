// Examples of discovery as Prometheus' own promtool sees them: it asks the same answers on loopback ports,
// and must find the same targets with the same labels.
// PROMTOOL names the program.
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect } from 'vitest'
import type { ServedRequest } from '../../../src/core/ports/simulated/http.ts'
import type { Example } from './examples.ts'
import { temporaryDirectory } from '../processes.ts'

const run = promisify(execFile)
const promhive = [join(import.meta.dirname, '../../../src/cli/promhive.js'), 'tool']
type Found = readonly Readonly<{ discoveredLabels: Readonly<Record<string, string>> }>[]

/**
 * Endpoints that a section or the environment names can be anywhere; others are those of real clouds, which no test
 * asks.
 */
export function isAnywhere({ answers }: Example): boolean {
  return Object.keys(answers).every((url) => url.startsWith('http://'))
}

/** Of an OpenStack service. */
const versions = (origin: string): object => ({
  versions: [{ id: 'v2.0', status: 'CURRENT', links: [{ rel: 'self', href: `${origin}/v2.0/` }] }],
})

export async function checkPeer(example: Example, promtool: string): Promise<void> {
  const { answers, headers, environment = {} } = example
  const servers = new Map<string, Server>()
  const ports = new Map<string, string>()
  const here = (text: string): string =>
    Array.from(ports).reduce((all, [host, port]) => all.replaceAll(`http://${host}`, port), text)
  for (const { host } of Object.keys(answers).map((url) => new URL(url))) {
    if (servers.has(host)) continue
    const server = createServer((request, response) => {
      const parts: Buffer[] = []
      request
        .on('data', (part: Buffer) => parts.push(part))
        .on('end', () => {
          // engines of containers are asked for a version of their API, which examples leave out
          const url = new URL(request.url!.replace(/^\/v1\.\d+\//, '/'), `http://${host}`)
          const body = Buffer.concat(parts)
          const served = {
            method: request.method,
            url,
            headers: request.headers,
            body,
            from: '',
          } as unknown as ServedRequest
          const path = url.origin + url.pathname
          // a vendor's own client also asks who is there, and whether it may ask at all
          const found =
            answers[url.href] ??
            answers[path] ??
            answers[`${path}/`] ??
            Object.entries(answers).find(([one]) => one.startsWith(`${path}?`))?.[1] ??
            (url.pathname === '/' ? versions(url.origin) : undefined)
          const answer: unknown = typeof found === 'function' ? found(body.toString().trim(), served) : found
          const type = typeof answer === 'string' && answer.startsWith('<') ? 'text/xml' : 'application/json'
          const good = url.pathname.endsWith('/auth/tokens') ? 201 : 200
          response.writeHead(answer === undefined ? 404 : good, { 'Content-Type': type, ...headers })
          response.end(here(typeof answer === 'string' ? answer : (JSON.stringify(answer) ?? '')))
        })
    })
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    servers.set(host, server)
    ports.set(host, `http://127.0.0.1:${(server.address() as { port: number }).port}`)
  }
  const directory = temporaryDirectory()
  const file = join(directory.path, 'prometheus.yml')
  // engines of containers are named by tcp://
  const section = here(example.section.replaceAll('tcp://', 'http://'))
  writeFileSync(file, `scrape_configs: [{job_name: j, ${section}}]`)
  const env = {
    ...process.env,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CA_BUNDLE: '',
    ...Object.fromEntries(Object.entries(environment).map(([name, value]) => [name, here(value)])),
  }
  const said: string[] = []
  const ask = async (program: string, ...args: string[]): Promise<string[]> => {
    const { stdout, stderr } = await run(program, [...args, 'check', 'service-discovery', '--timeout=20s', file, 'j'], {
      env,
      maxBuffer: 1 << 26,
    })
    said.push(stderr)
    return (JSON.parse(stdout) as Found).map(({ discoveredLabels }) => labelsText(discoveredLabels)).sort()
  }
  try {
    const theirs = await ask(promtool)
    const ours = await ask(process.execPath, ...promhive)
    expect(ours, said.join('\n')).toEqual(theirs)
  } finally {
    for (const server of servers.values()) server.close().closeAllConnections()
    directory.remove()
  }
}

/** Without what a job adds, which differs between versions. */
function labelsText(labels: Readonly<Record<string, string>>): string {
  const own = Object.entries(labels).filter(
    ([name, value]) => value !== '' && !/^(job$|__(scrape|always|convert)_)/.test(name),
  )
  return own
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => `${name}=${value}`)
    .join(' ')
}
