// Rules whose selectors find nothing, on whole servers in virtual time.
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { channels } from '../../protocols/bus/control.ts'
import { seededRng } from '../../src/core/base/rng.ts'
import { configurationOf } from '../../src/simulation/configuration.ts'
import { calm } from '../../src/simulation/faults.ts'
import { HiveWorld } from '../../src/simulation/hive-world.ts'
import { operations } from '../../src/storage/shards/shared/operations.ts'

const minuteMs = 60_000
/** Long enough for the lookback, a period of the checks, and their repetition. */
const noticeMinutes = 24

/** Servers that scrape `pages` by host, in the job `j`. A host without a page is down. */
class Installation {
  readonly world: HiveWorld
  readonly pages: Record<string, string | null>
  readonly names: string[]
  readonly #configurations = []
  readonly #intervalSeconds: number

  constructor(pages, groups, { isHive = false, intervalSeconds = 30, targets = Object.keys(pages), ...options } = {}) {
    this.pages = pages
    this.names = isHive ? ['a', 'b', 'c'] : ['a']
    this.#intervalSeconds = intervalSeconds
    this.#add(groups, targets)
    const configuration = (version) => this.#configurations[version]
    const storage = { samplesPerChunk: 120 }
    this.world = new HiveWorld(seededRng(1), {
      shards: 2,
      chunkRangeMs: 7_200_000,
      storage,
      isLone: !isHive,
      configuration,
      ...options,
    })
    calm(this.world)
    onTestFinished(() => this.world.end())
    for (const host of Object.keys(pages))
      this.world.network.serve(host, () => {
        const text = pages[host]?.replaceAll('LATE', String(this.world.clock.nowMs() - 12 * minuteMs)) ?? null
        return text === null
          ? { status: 503 }
          : { status: 200, headers: { 'content-type': 'text/plain' }, body: Buffer.from(`${text}\n`) }
      })
    this.start()
  }

  #add(groups, targets: string[]): number {
    const interval = `${this.#intervalSeconds}s`
    const static_configs = targets.map((host) => ({ targets: [`${host}:80`], labels: { team: host } }))
    const global = { scrape_interval: interval, evaluation_interval: interval }
    const main = { global, rule_files: ['/rules.yml'], scrape_configs: [{ job_name: 'j', static_configs }] }
    const { settings, loaded } = configurationOf({
      '/prometheus.yml': JSON.stringify(main),
      '/rules.yml': JSON.stringify({ groups }),
    })
    // The group "team" stands for one that a tenant has saved
    const owned = loaded.groups.map((group) => (group.name === 'team' ? { ...group, owner: ['team', 'h'] } : group))
    return this.#configurations.push({ settings, loaded: { ...loaded, groups: owned } }) - 1
  }

  reload(groups, targets = Object.keys(this.pages)): void {
    this.world.newestVersion = this.#add(groups, targets)
    for (const name of this.names) this.world.reload(name, this.world.newestVersion)
  }

  start(): void {
    this.names.forEach((name, i) => this.world.clock.after(i * 2_000, () => this.world.startNode(name)))
  }

  async restart(downMinutes = 0): Promise<void> {
    for (const name of this.names) this.world.crash(name)
    await this.pass(downMinutes)
    this.start()
  }

  pass(minutes: number): Promise<void> {
    return this.world.clock.advance(minutes * minuteMs)
  }

  /** The empty selectors by the name of their rule, from all running servers. */
  async findings() {
    const servers = this.names.flatMap((name) => this.world.server(name) ?? [])
    const groups = await this.world.run(
      Promise.all(servers.map(({ roles }) => roles.control.request(channels.ruleGroups, null))),
    )
    const rules = groups.flat().flatMap((group) => group.rules)
    return Object.fromEntries(
      rules.flatMap(({ name, emptySelectors }) => (emptySelectors ? [[name, emptySelectors]] : [])),
    )
  }

  /**
   * Lets time pass, and returns the names of the rules that were reported at the end of any minute, or `atEnd` of the
   * last.
   */
  async reported(minutes: number, { atEnd = true } = {}): Promise<string[]> {
    const names = new Set<string>()
    for (let left = minutes; left > 0; left -= atEnd ? minutes : 1) {
      await this.pass(atEnd ? minutes : 1)
      for (const [name, empty] of Object.entries(await this.findings()))
        if (empty.some(({ vanished }) => vanished)) names.add(name)
    }
    return [...names].sort()
  }
}

const alerts = (exprs: Record<string, string>) => Object.entries(exprs).map(([alert, expr]) => ({ alert, expr }))
const group = (exprs: Record<string, string>, name = 'g') => ({ name, rules: alerts(exprs) })
const ever = { atEnd: false }

describe('a lone server', { timeout: 120_000 }, () => {
  it('says which selector finds nothing, and why', async () => {
    const rules = group({
      Fine: 'load_average > 9',
      Misspelt: 'up and load_averege{job="j"} > 9',
      Labels: 'disks{job="j", state="failed"} > 0',
      Job: 'disks{job="other"} > 0',
      Both: 'nothing or disks{a="b", c="d"}',
      Ended: 'batch_running > 0',
      LongRange: 'max_over_time(batch_running[1h]) > 5',
      Optional: 'absent(nothing) or absent_over_time(nothing[1m])',
      Fallback: '(nothing or load_average) > 9 unless nothing',
      Default: '(nothing or vector(0)) > 1',
      Alerts: 'ALERTS{alertname="Fine"}',
    })
    rules.rules.push({ alert: 'Off', expr: 'nothing', annotations: { promhive_check_selectors: 'false' } })
    rules.rules.push({ alert: 'Later', expr: 'nothing', annotations: { promhive_check_selectors: 'vanished' } })
    const page = 'load_average 1\ndisks{state="active"} 2\ndisks{state="spare"} 0'
    const site = new Installation({ h: page }, [rules])
    await site.pass(5)
    site.pages.h = `${page}\nbatch_running 1`
    await site.pass(5)
    site.pages.h = page
    const endMs = site.world.clock.nowMs()
    expect(await site.reported(noticeMinutes, ever)).toEqual([])
    const findings = await site.findings()
    const texts = Object.entries(findings).flatMap(([name, empty]) =>
      empty.map(({ reason, message }) => `${name} ${reason}: ${message}`),
    )
    expect(texts).toEqual([
      'Misspelt unknown: load_averege is unknown: the local storage has no sample of it. Did you mean load_average?',
      'Labels labels: state="failed" excludes every series of disks{job="j"}. Their label state is "active" or "spare".',
      'Job labels: job="other" excludes every series of disks. Their label job is "j".',
      'Both unknown: nothing is unknown: the local storage has no sample of it.',
      'Both labels: No series of disks has a="b" and c="d".',
      'Ended ended: batch_running has ended.',
    ])
    expect(findings.Misspelt[0].selector).toBe('load_averege{job="j"}')
    expect(Math.abs(findings.Ended[0].lastSampleMs - endMs - 15_000)).toBeLessThanOrEqual(16_000)
  })

  it('reports exactly the rules of a renamed metric, over reloads, restarts and hours, until they are corrected', async () => {
    const rulesFor = (name: string) => [
      group({
        Plain: `${name} > 9`,
        Range: `increase(${name}[1d]) > 9`,
        Rare: `${name}{state="failed"}`,
        Other: 'other > 9',
      }),
      { name: 'chain', rules: [{ record: 'host:load', expr: name }, ...alerts({ Downstream: 'host:load > 9' })] },
    ]
    const site = new Installation({ h: 'load 1\nother 1' }, rulesFor('load'), { intervalSeconds: 60 })
    expect(await site.reported(10, ever)).toEqual([])
    site.pages.h = 'pressure 1\nother 1'
    const expected = ['Plain', 'Range', 'Rare', 'host:load']
    expect(await site.reported(noticeMinutes)).toEqual(expected)
    const { Plain } = await site.findings()
    expect(Plain).toMatchObject([{ reason: 'ended', vanished: { metric: 'load', job: 'j', instance: 'h:80' } }])
    site.reload(rulesFor('load').map((one) => ({ ...one, name: `renamed ${one.name}` })))
    expect(await site.reported(0.1)).toEqual(expected)
    // The last samples are in a block by then
    expect(await site.reported(6 * 60)).toEqual(expected)
    await site.restart()
    expect(await site.reported(5)).toEqual(expected)
    expect(await site.findings()).toMatchObject({ Plain, Downstream: [{ reason: 'ended' }] })
    site.reload(rulesFor('pressure'))
    expect(await site.reported(2)).toEqual([])
  })

  it('reports a metric that was renamed during a downtime, and no other', async () => {
    const site = new Installation({ h: 'load 1\nother 1' }, [group({ Load: 'load > 9', Other: 'other > 9' })])
    await site.pass(10)
    site.pages.h = 'pressure 1\nother 1'
    await site.restart(60)
    expect(await site.reported(8, ever)).toEqual(['Load'])
    site.pages.h = 'load 1\nother 1'
    await site.pass(16)
    expect(await site.findings()).toEqual({})
  })

  it.each([
    { name: 'a target that is down', before: 'm 1', after: null, is: false },
    { name: 'an exporter whose database is down', before: 'm 1\nmysql_up 1', after: 'mysql_up 0', is: false },
    { name: 'a failed probe', before: 'm 1\nprobe_success 1', after: 'probe_success 0', is: false },
    {
      name: 'a label value that ends',
      expr: 'm{state="failed"}',
      before: 'm{state="failed"} 1',
      after: 'm{state="ok"} 1',
      is: false,
    },
    { name: 'a metric that came later than its target', first: 'other 1', before: 'm 1', after: 'other 1', is: false },
    {
      name: 'such a metric with a new name',
      expr: 'a_b',
      first: 'other 1',
      before: 'a_b 1',
      after: 'a_b_seconds 1',
      is: true,
    },
    {
      name: 'an error counter that a restart forgets',
      expr: 'a_errors_total',
      before: 'a_errors_total 3',
      after: 'other 1',
      is: false,
    },
    {
      name: 'an error counter that begins at 0',
      expr: 'a_errors_total',
      before: 'a_errors_total 0',
      after: 'other 1',
      is: true,
    },
    { name: 'samples that pause and have late timestamps', before: 'm 1 LATE', after: 'other 1', is: false },
    { name: 'a removed target', before: 'm 1', targets: ['other'], is: false },
    {
      name: 'a target that is replaced by another kind',
      before: 'm 1',
      added: 'other 1',
      targets: ['other', 'added'],
      is: false,
    },
    {
      name: 'a new pod with a new name',
      expr: 'a_b',
      before: 'a_b 1',
      added: 'a_b_total 1',
      targets: ['other', 'added'],
      is: true,
    },
    { name: 'an old target with a similar name', expr: 'c_d', before: 'c_d 1', targets: ['other'], is: false },
    { name: 'one of two teams', expr: 'c_d_total{team="h"}', before: 'c_d_total 1', after: 'other 1', is: true },
  ])(
    '$name: reported is $is',
    async ({ expr = 'm', before, first = before, after = before, added = null, targets, is }) => {
      const groups = [group({ Rule: expr })]
      const site = new Installation({ h: first, other: 'c_d_total 1', added }, groups, { targets: ['h', 'other'] })
      await site.pass(5)
      site.pages.h = before
      await site.pass(10)
      site.pages.h = after
      if (targets !== undefined) site.reload(groups, targets)
      expect(await site.reported(noticeMinutes, ever)).toEqual(is ? ['Rule'] : [])
      expect(Object.keys(await site.findings())).toEqual(['Rule'])
    },
  )

  it('suggests the new name, and none that the target had before', async () => {
    const site = new Installation({ h: 'free_bytes 1\ntree_bytes 1' }, [group({ Rule: 'free_bytes' })])
    await site.pass(5)
    site.pages.h = 'disk_free_bytes 1\ntree_bytes 1'
    await site.pass(noticeMinutes)
    expect(await site.findings()).toMatchObject({
      Rule: [{ message: 'free_bytes has ended. Did you mean disk_free_bytes?' }],
    })
  })

  it('reads few series of a large metric, and marks no metric as used', async () => {
    const page = (name: string) => Array.from({ length: 1_000 }, (_, i) => `${name}{id="${i}"} 1`).join('\n')
    const site = new Installation({ h: `${page('free_bytes')}\ntree_bytes 1` }, [group({ Rule: 'free_bytes > 1' })], {
      intervalSeconds: 60,
    })
    await site.pass(5)
    const { holders } = site.world.server('a').storage
    const requests = vi.spyOn(holders, 'requestAll')
    site.pages.h = 'tree_bytes 1'
    expect(await site.reported(noticeMinutes)).toEqual(['Rule'])
    const responses = requests.mock.settledResults.flatMap(({ value }, i) =>
      requests.mock.calls[i][0] === operations.latest ? value : [],
    )
    expect(Math.max(...responses.map(({ labels }) => labels.length))).toBe(200)
    const [{ lastMs }] = await site.world.run(
      holders.requestAll(operations.queriedMetrics, ['tree_bytes', 'free_bytes']),
    )
    expect(lastMs.map((ms) => ms > 0)).toEqual([false, true])
  })

  it('keeps reporting a metric whose samples retention has removed', async () => {
    const site = new Installation({ h: 'load 1' }, [group({ Rule: 'load' })], {
      intervalSeconds: 120,
      retentionMs: 3_600_000,
    })
    await site.pass(10)
    site.pages.h = 'other 1'
    expect(await site.reported(7 * 60)).toEqual(['Rule'])
    await site.restart()
    await site.pass(5)
    expect(await site.findings()).toMatchObject({ Rule: [{ reason: 'unknown' }] })
  })

  it('does not report a target that comes back', async () => {
    const site = new Installation({ h: 'm 1' }, [group({ Rule: 'm' })])
    await site.pass(5)
    site.pages.h = null
    await site.pass(noticeMinutes)
    site.pages.h = 'm 1'
    expect(await site.reported(16, ever)).toEqual([])
    expect(await site.findings()).toEqual({})
  })

  it("shows a tenant's rules nothing of other tenants", async () => {
    const rules = group({ Name: 'secret_metrik', Theirs: 'secret_metric', Value: 'shared{customer="x"}' }, 'team')
    const site = new Installation(
      { h: 'shared{customer="own"} 1', other: 'secret_metric 1\nshared{customer="secret"} 1' },
      [rules],
    )
    await site.pass(3)
    expect(Object.values(await site.findings()).map(([{ message }]) => message)).toEqual([
      'secret_metrik is unknown: the local storage has no sample of it.',
      'secret_metric is unknown: the local storage has no sample of it.',
      'customer="x" excludes every series of shared. Their label customer is "own".',
    ])
  })
})

it(
  'a hive reports a metric after its groups have moved, and none because samples cannot be read',
  { timeout: 240_000 },
  async () => {
    const names = ['0', '1', '2', '3', '4', '5']
    const groups = names.map((n) => group({ [`Load${n}`]: 'load > 9', [`Other${n}`]: `other${n} > 9` }, n))
    const others = names.map((n) => `other${n} 1`).join('\n')
    const site = new Installation({ h: `load 1\n${others}` }, groups, { isHive: true, intervalSeconds: 5 })
    const expected = names.map((n) => `Load${n}`)
    await site.pass(2)
    site.pages.h = others
    expect(await site.reported(8.5)).toEqual(expected)
    site.world.crash('a')
    expect(await site.reported(0.5)).toEqual(expected)
    site.world.startNode('a')
    await site.pass(0.5)
    site.world.crash('b')
    site.world.crash('c')
    await site.pass(2)
    expect(Object.keys(await site.findings()).filter((name) => !expected.includes(name))).toEqual([])
  },
)
