// Mechanisms that ask an API: what each makes of small answers, written after the API's documentation,
// and what all of them do when the API fails.
import { expect, it } from 'vitest'
import { loadConfig } from '../../../src/config/prometheus-config.ts'
import { openMechanism } from '../../../src/ingest/discovery/open.ts'
import type { DiscoveryConfig } from '../../../src/ingest/discovery/open.ts'
import type { TargetGroup } from '../../../src/core/model/target-group.ts'
import type { ServedResponse, ServedRequest } from '../../../src/core/ports/simulated/http.ts'
import { memoryFiles } from '../config-files.ts'
import { checkPeer, isAnywhere } from './peer.ts'
import { discoveryBench, targetsOf } from './discovery.ts'

export type Example = Readonly<{
  name: string
  /** Of a job: `ec2_sd_configs: [{…}]`. */
  section: string
  /** By URL, with or without its query; text is sent as it is. A function sees the request. */
  answers: Readonly<Record<string, unknown>>
  headers?: Readonly<Record<string, string>>
  environment?: Readonly<Record<string, string>>
  /** Addresses and labels; `__meta_x_` is left out of the names. */
  targets: readonly string[]
  /** What was asked until then. */
  asked?: (requests: readonly ServedRequest[]) => void
  /** Such an API leaves out lists that are empty, so `{}` is an answer like any other. */
  omitsEmptyLists?: boolean
}>

const text = (body: string): ServedResponse => ({ status: 200, body: new TextEncoder().encode(body) })
const failures: readonly (readonly [
  what: string,
  answer: (good: ServedResponse) => ServedResponse | Promise<ServedResponse>,
])[] = [
  ['an error', () => ({ status: 500 })],
  ['nothing', () => text('')],
  ['half a body', ({ body, ...good }) => ({ ...good, body: body!.subarray(0, body!.length / 2) })],
  ['a page of somebody else', () => text('<html><body>Welcome</body></html>')],
  ['an empty page', () => text('{}')],
  ['silence', () => new Promise(() => {})],
]

export function checkExamples(examples: readonly Example[]): void {
  it.each(examples)('$name', checkExample)
  const promtool = process.env['PROMTOOL'] ?? ''
  if (promtool !== '')
    it.each(examples.filter(isAnywhere))('$name: as promtool', (example) => checkPeer(example, promtool), 120_000)
}

function configured(section: string): DiscoveryConfig {
  const yaml = `{scrape_configs: [{job_name: j, ${section}}], alerting: {alertmanagers: [{${section}}]}}`
  const { config, problems } = loadConfig('/p.yml', { ...memoryFiles({ '/p.yml': yaml }), env: () => undefined })
  expect(problems).toEqual([])
  const [options] = config!.scrapeJobs[0]!.discovery
  expect(config!.alertmanagers[0]!.discovery).toEqual([options])
  return options!
}

async function checkExample({
  section,
  answers,
  headers,
  environment = {},
  targets,
  asked,
  omitsEmptyLists,
}: Example): Promise<void> {
  const bench = discoveryBench()
  const options = configured(section)
  const requests: ServedRequest[] = []
  let failure: (typeof failures)[number] | null = null
  const serve = (request: ServedRequest): ServedResponse | Promise<ServedResponse> => {
    requests.push(request)
    const { url } = request
    const found = answers[url.href] ?? answers[url.origin + url.pathname]
    const answer: unknown = typeof found === 'function' ? found(new TextDecoder().decode(request.body), request) : found
    if (answer === undefined) return { status: 404, body: new TextEncoder().encode(`no ${url.href}`) }
    const good = {
      ...text(typeof answer === 'string' ? answer : JSON.stringify(answer)),
      headers: { 'Content-Type': 'application/json', ...headers },
    }
    return failure === null ? good : failure[1](good)
  }
  for (const host of new Set(Object.keys(answers).map((url) => new URL(url).host))) bench.network.serve(host, serve)
  const groups = new Map<string, TargetGroup>()
  const mechanism = openMechanism(options, 'j', { ...bench.ports, environment })
  mechanism.start((changed) => {
    for (const group of changed) groups.set(group.source, group)
  })
  await bench.clock.advance(1_000)
  const found = () => targetsOf([...groups.values()]).map((target) => target.replaceAll(/__meta_[a-z0-9]+_/g, '_'))
  expect(found(), JSON.stringify(bench.logged)).toEqual(targets)
  asked?.(requests)

  const kind = options.kind === 'aws' ? options.role.kind : options.kind
  const failed = async () => (await bench.metric('prometheus_sd_refresh_failures_total', kind, 'j')) ?? 0
  for (failure of failures) {
    const [what] = failure
    if (what === 'an empty page' && omitsEmptyLists) continue
    const before = await failed()
    for (let i = 0; i < 100 && (await failed()) === before; i++) await bench.clock.advance(10_000)
    expect(await failed(), `${what}: counted`).toBeGreaterThan(before)
    expect(found(), `${what}: the targets stay`).toEqual(targets)
    expect(bench.logged.at(-1)?.level, `${what}: logged`).toBe('error')
    expect(bench.troubles.get(''), `${what}: shown`).toBe(bench.logged.at(-1)!.fields['err'])
  }
  failure = null
  for (let i = 0; i < 100 && bench.troubles.size > 0; i++) await bench.clock.advance(10_000)
  expect([...bench.troubles]).toEqual([])
  expect(found()).toEqual(targets)
  mechanism.stop()
}
