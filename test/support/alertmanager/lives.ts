// Three or five Alertmanagers in virtual time, with faults drawn from a seed. Whatever happens: who should hear of an
// alert hears of it; no notification is sent twice where nothing fails, and each side of a partition notifies once;
// silences and logs are the same everywhere when the cluster is whole again.
//
//   0 s ─ start ─ 15 s ─ alerts fire, are silenced, resolve ─ 150 s ─ quiet ─▶ 340 s: judged
//                        faults 20–60 s ───▶ 120–180 s, healed
import { seededRng } from '../../../src/core/base/rng.ts'
import { equals } from '../../../src/core/model/matcher.ts'
import { AlertmanagerCluster, type AlertStatus, type Call, type ClusterMember, type Mistake } from './cluster.ts'
import { draft } from './shared-state.ts'

const config = `
route: { receiver: telephone, group_by: [alertname], group_wait: 10s, group_interval: 30s, repeat_interval: 4h }
receivers: [{ name: telephone }]
`
const peerTimeoutMs = 5_000
const gossip = { probeIntervalMs: 5_000, probeTimeoutMs: 500, pushPullIntervalMs: 30_000, tcpTimeoutMs: 3_000 }
const faults = [
  'nothing',
  'lost packets',
  'a cut',
  'a one-way cut',
  'a crash',
  'a power cut',
  'a clock that jumps',
  'a busy telephone',
  'lost answers',
  'all of it',
] as const
type Fault = (typeof faults)[number]

/** What is true of an alert. */
type Story = Readonly<{ group: string; instance: string; fromMs: number; toMs: number; isSilenced: boolean }>
const endMs = 340_000

type Life = Readonly<{ fault: Fault; problems: readonly string[]; trace: () => string }>

/** One run from a seed: the same each time. */
export async function live(seed: number, mistake: Mistake | null = null): Promise<Life> {
  const rng = seededRng(seed)
  const fault = faults[seed % faults.length]!
  const cluster = new AlertmanagerCluster(seed, {
    count: rng.chance(0.3) ? 5 : 3,
    config,
    peerTimeoutMs: mistake === 'nobody waits' ? 0 : peerTimeoutMs,
    gossip,
    mistake,
  })
  const { clock, members } = cluster
  const startMs = clock.nowMs()
  const between = (from: number, to: number): number => Math.round(from + rng.next() * (to - from))
  const at = (ms: number, task: () => unknown): void =>
    void clock.after(ms - (clock.nowMs() - startMs), () => void task())
  const notes: string[] = []
  const note = (text: string): void => void notes.push(`${String(clock.nowMs() - startMs).padStart(7)} ${text}`)
  const anybody = (): ClusterMember => members[rng.below(members.length)]!

  for (const member of members) at(between(0, 2000), () => cluster.start(member))

  const stories: Story[] = []
  for (const group of ['Down', 'Slow', 'Full', 'Quiet']) {
    for (const instance of ['a', 'b'].slice(0, 1 + rng.below(2))) {
      const fromMs = between(17_000, 100_000)
      const toMs = rng.chance(0.5) ? endMs + 1 : fromMs + between(5_000, 150_000)
      stories.push({ group, instance: `${group}-${instance}`, fromMs, toMs, isSilenced: group === 'Quiet' })
      at(fromMs, () => tell())
      at(toMs, () => tell())
    }
  }
  // all that fires, and for a while what is over, again and again, as a Prometheus does
  const tell = (): void => {
    const nowMs = clock.nowMs() - startMs
    const known = stories.filter(({ fromMs, toMs }) => fromMs <= nowMs && nowMs < toMs + 300_000)
    cluster.post(
      known.map(({ group, instance, fromMs, toMs }) => ({
        labels: { alertname: group, instance },
        startsAtMs: startMs + fromMs,
        endsAtMs: toMs <= nowMs ? startMs + toMs : clock.nowMs() + 240_000,
      })),
    )
  }
  const tellAgain = (): void => {
    tell()
    clock.after(30_000, tellAgain)
  }
  at(17_000, tellAgain)
  at(16_000, () => {
    note('Quiet is silenced')
    return anybody().running!.silences.set(draft(clock, { matcherSets: [[equals('alertname', 'Quiet')]] }))
  })
  // silences of both sides of a cut, changed on others
  for (let i = 0; i < 4; i++) {
    at(between(17_000, 170_000), async () => {
      const { running } = anybody()
      const known =
        running === null
          ? []
          : [...running.silences.all()].filter(({ matcherSets }) => matcherSets[0]![0]!.value !== 'Quiet')
      if (known.length > 0 && rng.chance(0.5)) await running!.silences.expire(known[rng.below(known.length)]!.id)
      else await running?.silences.set(draft(clock, { matcherSets: [[equals('alertname', `Other${i}`)]] }))
    })
  }

  const begin = between(20_000, 60_000)
  const heal = between(120_000, 180_000)
  const is = (...which: Fault[]): boolean => which.includes(fault) || (fault === 'all of it' && rng.chance(0.5))
  let crashes = 0
  at(begin, () => {
    note(`begins: ${fault}`)
    if (is('lost packets'))
      Object.assign(cluster.wire.faults, { lost: 0.3, twice: 0.1, reset: 0.05, delayMs: [1, 400] })
    if (is('a cut', 'a one-way cut')) {
      const side = members.slice(0, 1 + rng.below(members.length - 1))
      note(`cut: ${side.map(({ host }) => host).join(' ')}`)
      cluster.cut(side, fault !== 'a one-way cut')
    }
    if (is('a busy telephone')) cluster.phone.refused = rng.chance(0.5) ? 1 : 0.7
    if (is('lost answers')) cluster.phone.lostAnswer = 0.5
  })
  if (is('a crash')) {
    for (let i = 0; i < 2; i++) {
      const member = anybody()
      const downMs = between(begin, heal)
      at(downMs, () => {
        if (member.running === null) return
        note(`${member.host} crashes`)
        crashes++
        cluster.crash(member)
        at(downMs + between(100, 20_000), () => (note(`${member.host} is back`), cluster.start(member)))
      })
    }
  }
  if (fault === 'a power cut') {
    at(begin, () => {
      for (const member of members) {
        cluster.crash(member)
        at(begin + between(1000, 10_000), () => cluster.start(member))
      }
    })
  }
  // not together with a cut: of two sides whose clocks differ the later one wins the log, whatever it told last
  if (fault === 'a clock that jumps') {
    for (let i = 0; i < 3; i++) {
      at(between(begin, heal), () => {
        const member = anybody()
        member.skewMs = between(-10_000, 10_000)
        note(`${member.host} is ${member.skewMs} ms off`)
      })
    }
  }
  at(heal, () => {
    cluster.heal()
    for (const member of members) member.skewMs = 0
    note('healed')
  })
  await clock.advance(endMs)
  const problems = judge({ cluster, stories, startMs, fault, crashes })
  const trace = (): string =>
    [
      ...stories.map(({ instance, fromMs, toMs }) => `${instance} fires from ${fromMs} to ${toMs}`),
      ...notes,
      ...cluster.calls.map(
        (call) =>
          `${String(call.atMs - startMs).padStart(7)} ${call.from} ${JSON.stringify(call.alerts)}${cluster.unsure.includes(call) ? ' (answer lost)' : ''}`,
      ),
    ].join('\n')
  // what goes on belongs to nobody any more
  for (const member of members) if (member.running !== null) cluster.crash(member)
  return { fault, problems, trace }
}

type Facts = Readonly<{
  cluster: AlertmanagerCluster
  stories: readonly Story[]
  startMs: number
  fault: Fault
  crashes: number
}>

function judge({ cluster, stories, startMs, fault, crashes }: Facts): string[] {
  const problems: string[] = []
  const calls = [...cluster.calls].sort((a, b) => a.atMs - b.atMs)
  const isTold = new Map<string, AlertStatus>()
  /** Calls of the same group without news since the last news. */
  const repeats = new Map<string, number>()
  const isCalm = fault === 'nothing' || fault === 'a power cut'
  // each side of a cut tells for itself
  const repeatsMax = isCalm
    ? 0
    : fault === 'a cut' || fault === 'a one-way cut'
      ? 1
      : cluster.members.length - 1 + crashes
  for (const call of calls) {
    const isNews = Object.entries(call.alerts).some(([instance, status]) => isTold.get(instance) !== status)
    for (const [instance, status] of Object.entries(call.alerts)) isTold.set(instance, status)
    if (isNews) repeats.set(call.group, 0)
    else {
      const count = repeats.get(call.group)! + 1
      repeats.set(call.group, count)
      const unsure = cluster.unsure.filter(({ group }: Call) => group === call.group).length
      if (count > repeatsMax + unsure)
        problems.push(`${call.from} tells again at ${call.atMs - startMs}: ${JSON.stringify(call.alerts)}`)
    }
  }
  for (const { group, instance, fromMs, toMs, isSilenced } of stories) {
    const last = isTold.get(instance)
    if (isSilenced) {
      // a silence from now on lies in the future for a clock that is behind
      if (last !== undefined && fault !== 'a clock that jumps') problems.push(`${instance} is silenced, and told of`)
      continue
    }
    if (toMs > endMs && last !== 'firing')
      problems.push(`${instance} fires, and was last told to be ${last ?? 'nothing at all'}`)
    // where every caller was told that nobody heard it, nobody knows that there is an end to tell of
    const isKnown = calls.some(
      (call) => call.group === group && call.alerts[instance] === 'firing' && !cluster.unsure.includes(call),
    )
    if (toMs <= endMs && last === 'firing' && isKnown) problems.push(`${instance} is resolved, and nobody is told`)
    const first = calls.find((call) => call.group === group && call.alerts[instance] === 'firing')
    const soonMs = fromMs + 10_000 + (cluster.members.length - 1) * peerTimeoutMs + 30_000
    if (fault === 'nothing' && toMs > soonMs && (first === undefined || first.atMs - startMs > soonMs + 1000))
      problems.push(`${instance} is told of late`)
  }
  const states = cluster.members.map(({ host, running }) => {
    if (running === null) return `${host} is not there`
    const silences = Array.from(running.silences.all(), ({ id, matcherSets, startsAtMs, endsAtMs, updatedAtMs }) =>
      [id, matcherSets[0]![0]!.value, startsAtMs, endsAtMs, updatedAtMs].join(' '),
    ).sort()
    const receiver = { groupName: 'telephone', integration: 'telephone', index: 0 }
    const log = ['Down', 'Slow', 'Full', 'Quiet'].map((group) =>
      running.log.lookUp(`{}:{alertname="${group}"}`, receiver),
    )
    return JSON.stringify([
      running.peer.members().length,
      silences,
      log.map((entry) => entry && [entry.sentAtMs, entry.firing.join(), entry.resolved.join()]),
    ])
  })
  if (new Set(states).size > 1) problems.push(`peers differ:\n  ${states.join('\n  ')}`)
  return problems
}
