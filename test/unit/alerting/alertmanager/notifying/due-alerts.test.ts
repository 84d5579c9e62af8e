// A flush that meets a partition delivers what Alertmanager's retries would, and later resolves it.
import { expect, it } from 'vitest'
import { readMatchers } from '../../../../../src/alerting/alertmanager/matching/matchers.ts'
import { acknowledgementDraft } from '../../../../../src/alerting/alertmanager/muting/acknowledgements.ts'
import { AlertGroup } from '../../../../../src/alerting/alertmanager/routing/alert-group.ts'
import { momentOf } from '../../../../../src/core/model/moment.ts'
import { busy, flushRig } from '../../../../support/alertmanager/flushes.ts'

const matchers = (text) => readMatchers(text, 'fallback').matchers
const inhibitRules = [
  { name: '', sourceMatchers: matchers('alertname=s'), targetMatchers: matchers('alertname=i'), equal: [] },
]
const duringHold = { kind: 'hold', reason: 'rejoining', isRejoining: true }
const afterHold = { kind: 'ready', isRejoining: false }
const sentBy = (rig) => rig.sent.map((line) => line.split(' ')[1])

/** A node that is cut off. Its first attempt fails after two minutes. */
function cutOff(options = {}) {
  const rig = flushRig({ inhibitRules, ...options })
  rig.peer.sharesAlerts = true
  rig.standing.isCutOff = true
  rig.responses.push({ ...busy, afterMs: 120_000 })
  return rig
}

const rejoin = (rig) => Object.assign(rig.standing, { isCutOff: false, rejoinedMs: rig.clock.monotonicMs() })

/** Another node, whose log entries and leases reach `rig`. */
function otherNode(rig) {
  const other = flushRig({ clock: rig.clock, position: 1 })
  other.peer.position = () => 0
  for (const state of ['log', 'sends']) other[state].broadcast = (data) => rig[state].merge(data, false)
  return other
}

it('pages an event although a false alert has inhibited it since', async () => {
  const rig = cutOff()
  await rig.flush('+i', 60_000)
  rig.put('-i')
  rig.put('+s', new AlertGroup(rig.group.route, []))
  rejoin(rig)
  await rig.clock.advance(70_000)
  expect(sentBy(rig)).toEqual(['+i', '+i'])
})

it('pages an event although a time interval has muted its route since', async () => {
  const times = [{ startMinute: 1, endMinute: 60 }]
  const night = [{ times, weekdays: null, daysOfMonth: null, months: null, years: null, location: '' }]
  const rig = cutOff({ intervals: new Map([['night', night]]), routeOptions: { muteTimeIntervals: ['night'] } })
  await rig.flush('+a', 60_000)
  rig.put('-a')
  rejoin(rig)
  await rig.clock.advance(70_000)
  expect(sentBy(rig)).toEqual(['+a', '+a'])
})

it('obeys a silence that arrives at the return', async () => {
  const rig = cutOff()
  await rig.flush('+a+b', 60_000)
  await rig.silence('a')
  rejoin(rig)
  await rig.clock.advance(70_000)
  expect(sentBy(rig)).toEqual(['+a+b', '+b'])
})

it('does not page an alert that was inhibited for as long as it fired', async () => {
  const rig = cutOff()
  await rig.flush('+i+s', 60_000)
  rig.put('-i-s')
  rejoin(rig)
  await rig.clock.advance(70_000)
  expect(sentBy(rig)).toEqual(['+s', '-i+s'])
})

it('pages an event although another node notifies of its group at the same time', async () => {
  const rig = cutOff()
  await rig.flush('+a+b', 105_000)
  rig.put('-a')
  rejoin(rig)
  const other = otherNode(rig)
  other.responses.push({ afterMs: 20_000 })
  await other.flush('-a+b', 30_000)
  expect([sentBy(other), sentBy(rig)]).toEqual([['-a+b'], ['+a+b', '+a+b']])
})

it('pages an event although an earlier peer notifies of its group after the hold', async () => {
  const rig = flushRig({ position: 1 })
  Object.assign(rig.standing, duringHold)
  Object.assign(rig.peer, { sharesAlerts: true, settled: rig.clock.sleep(5_000) })
  await rig.flush('+a+b', 6_000)
  Object.assign(rig.standing, afterHold)
  rig.put('-a')
  await otherNode(rig).flush('-a+b', 30_000)
  expect(sentBy(rig)).toEqual(['+a+b'])
})

it('pages an event although the log still lists its previous, acknowledged incident as firing', async () => {
  const rig = flushRig({ position: 1 })
  const { clock, group } = rig
  await otherNode(rig).flush('+a', 1_000)
  rig.put('+a')
  const [alert] = group.alerts()
  await rig.silences.set(acknowledgementDraft(alert, { name: 'me', note: '', endsAtMs: clock.nowMs() + 3_600_000 }))
  await clock.advance(60_000)
  const refired = { ...alert, startsAt: momentOf(clock.nowMs()) }
  group.add(refired)

  Object.assign(rig.standing, duringHold)
  Object.assign(rig.peer, { sharesAlerts: true, settled: clock.sleep(5_000) })
  await rig.flush('', 6_000)
  Object.assign(rig.standing, afterHold)
  group.add({ ...refired, endsAt: momentOf(clock.nowMs()) })
  await clock.advance(30_000)
  expect(sentBy(rig)).toEqual(['+a'])
})

it.each([
  { name: 'does not know it', others: '+b', want: ['+a+b', '-a+b'] },
  { name: 'has resolved it', others: '-a+b', want: ['+a+b'] },
])('resolves its page once if the latest notification is from a node that $name', async ({ others, want }) => {
  const rig = cutOff()
  rig.responses.length = 0
  await rig.flush('+a+b', 1_000)
  await otherNode(rig).flush(others, 1_000)
  rejoin(rig)
  await rig.flush('-a', 1_000)
  await rig.flush('', 1_000)
  expect(sentBy(rig)).toEqual(want)
})

it('resolves a page of the majority whose log entry a returning node has replaced', async () => {
  const rig = flushRig()
  rig.peer.sharesAlerts = true
  rig.standing.hasAllNodes = false
  await rig.flush('+b', 1_000)
  await otherNode(rig).flush('+a', 1_000)
  rig.standing.hasAllNodes = true
  await rig.flush('+a-b', 1_000)
  await rig.flush('', 1_000)
  expect(sentBy(rig)).toEqual(['+b', '+a-b'])
})
