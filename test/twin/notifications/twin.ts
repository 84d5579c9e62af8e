// Compares what Promhive and the reference have sent to their pagers. After each round of changes it waits until the
// reference has notified of them, and then until Promhive has. So a notification may be late, but not missing, wrong or
// repeated.
import { until } from '../../support/processes.ts'
import type { Server } from '../../support/server.ts'
import type { AlertmanagerApi } from './alertmanager-api.ts'
import { serverOf, waitMs, type Installation, type Node } from './installation.ts'
import { printLabels, type Incident, type Pager } from './pager.ts'
import type { Reference } from './reference.ts'
import { longAlert, type Request, type Workload } from './workload.ts'

export class Twin {
  readonly workload: Workload
  readonly reference: Reference
  readonly installation: Installation
  readonly pager: Pager
  /** The first rounds do not wait for the alert with the long `for`. */
  comparesLongAlert = false
  #requests: Request[] = []
  #judged = 0
  #openedByRelease = new Set<Incident>()

  constructor(workload: Workload, reference: Reference, installation: Installation, pager: Pager) {
    this.workload = workload
    this.reference = reference
    this.installation = installation
    this.pager = pager
  }

  /** The running node that has notified last. Its loss matters most. */
  get notifier(): Node {
    return (
      this.pager.notifications.map((one) => this.installation.senderOf(one)).findLast(Boolean) ??
      this.installation.next()
    )
  }

  /** Hosts fail and recover now. Users make their requests in `compare`, because all servers may be down until then. */
  change(): void {
    this.#requests.push(...this.workload.advance())
  }

  async compare({ allowsDuplicates = false, isNatsDown = false } = {}): Promise<void> {
    const { reference, installation, pager } = this
    for (const request of this.#requests.splice(0))
      await Promise.all([reference, installation.next()].map((one) => request(one.alertmanager)))
    await this.#untilReferenceHasNotified()
    await this.#untilEqual('incidents', () => [this.#print(pager.incidents), this.#print(reference.pager.incidents)])
    for (const node of installation.running) {
      await this.#untilEqual(`Alertmanager of ${node.name}`, () =>
        Promise.all([node.alertmanager, reference.alertmanager].map(stateOf)),
      )
      // Without NATS, a node lists only the rules that it evaluates
      if (isNatsDown) continue
      await this.#untilEqual(`rules of ${node.name}`, () =>
        Promise.all([serverOf(node), reference.server].map(firingAlertsOf)),
      )
    }
    this.#expectEqual(this.#print(pager.incidents), this.#print(reference.pager.incidents))
    const duplicates = pager.notifications.slice(this.#judged).filter(({ isDuplicate }) => isDuplicate)
    this.#judged = pager.notifications.length
    if (duplicates.length > 0 && !allowsDuplicates)
      throw new Error(`duplicates:\n${duplicates.map(({ line }) => line).join('\n')}`)
  }

  /**
   * The record of incidents must be the same on all nodes, and list what the pager has received. A node that is killed
   * cannot record the notification that it is sending, which another then repeats, so consecutive equal notifications
   * of an alert count as one.
   */
  async compareRecords(): Promise<void> {
    const changesOf = (lines: readonly string[]): string[] =>
      [...Map.groupBy(lines, (line) => line.replace(/ \w+$/, '')).values()].flatMap((same) =>
        same.filter((line, i) => line !== same[i - 1]).map((line, i) => `${line} #${i + 1}`),
      )
    const printed = (record) => record.map((incident) => JSON.stringify(incident))
    const [first, ...others] = this.installation.running.map(serverOf)
    await this.#untilEqual('notifications in the record', async () => {
      const sent = (await recordOf(first)).flatMap(({ labels, addedLabels, timeline }) =>
        timeline
          .filter(({ outcome }) => outcome === 'sent')
          .map(({ atMs, receiver, status }) => ({
            atMs,
            line: `${receiver} ${printLabels({ ...labels, ...addedLabels })} ${status}`,
          })),
      )
      const recorded = sent.sort((a, b) => a.atMs - b.atMs).map(({ line }) => line)
      return [changesOf(recorded), changesOf(this.pager.notifications.flatMap(({ alerts }) => alerts))]
    })
    await this.#untilEqual('incidents in the record', async () => {
      const paged = (await recordOf(first)).flatMap(({ labels, addedLabels, receivers }) =>
        receivers.map((receiver) => ({ name: `${receiver} ${printLabels({ ...labels, ...addedLabels })}` })),
      )
      const numbered = (all) =>
        [...Map.groupBy(all, ({ name }) => name)].map(([name, same]) => `${name}: ${same.length}`)
      return [numbered(paged), numbered(this.pager.incidents.map((one) => ({ name: withoutKey(one) })))]
    })
    for (const other of others)
      await this.#untilEqual('records', async () => (await Promise.all([other, first].map(recordOf))).map(printed))
  }

  /**
   * Release 0.3.0 makes mistakes of its own, so it only has to open the incidents that the new version must continue.
   */
  async untilReleaseHasNotified(): Promise<void> {
    await this.#untilReferenceHasNotified()
    await this.#untilEqual('incidents of the release', () =>
      [this.pager, this.reference.pager].map(({ open }) => open.map(withoutKey)),
    )
  }

  /** Call this when the last process of release 0.3.0 has ended. */
  forgetMistakesOfRelease(): void {
    this.pager.incidents = this.pager.open
    this.#openedByRelease = new Set(this.pager.open)
    this.pager.expectCompletions()
    this.#judged = this.pager.notifications.length
  }

  /** A hive in which one node evaluates all rules would hide most faults. */
  async untilAllNodesEvaluate(): Promise<void> {
    const evaluates = async (node: Node): Promise<void> => {
      const count = () => serverOf(node).metric('prometheus_rule_group_duration_seconds_count')
      const before = await count()
      await until(`${node.name} evaluates rule groups`, async () => (await count()) > before, waitMs, 500)
    }
    await Promise.all(this.installation.running.map(evaluates))
  }

  async #untilReferenceHasNotified(): Promise<void> {
    const { alertmanager, pager } = this.reference
    await this.#untilEqual('alerts of the reference', async () => [
      (await alertmanager.alerts()).map(({ labels }) => printLabels(labels)),
      this.workload.alerts.map(printLabels),
    ])
    await this.#untilEqual('incidents of the reference', async () => {
      const active = (await alertmanager.alerts()).filter(({ status }) => status.state !== 'suppressed')
      const due = active.flatMap(({ labels, receivers }) =>
        receivers.map(({ name }) => ({ receiver: name, alert: printLabels(labels) })),
      )
      return [pager.open.map(withoutKey), due.map(withoutKey)]
    })
  }

  /** A line for each incident. Those of the same alert and key are numbered. */
  #print(incidents: readonly Incident[]): string[] {
    // Release 0.3.0 did not anchor `match_re` in keys. The pager still requires that its incidents are resolved under
    // its keys
    const keyOf = (one: Incident): string =>
      this.#openedByRelease.has(one) ? one.groupKey.replace('"shop|bank"', () => '"^(?:shop|bank)$"') : one.groupKey
    return [...Map.groupBy(incidents, (one) => `${withoutKey(one)} ${keyOf(one)}`)].flatMap(([name, same]) =>
      same.map(({ isOpen }, i) => `${name} #${i + 1} ${isOpen ? 'open' : 'resolved'}`),
    )
  }

  async #untilEqual(what: string, actualAndExpected: () => Promise<string[][]> | string[][]): Promise<void> {
    const areEqual = async (): Promise<boolean> => {
      const [actual, expected] = await actualAndExpected()
      this.#expectEqual(actual, expected)
      return true
    }
    await until(what, areEqual, waitMs, 500)
  }

  #expectEqual(actual: readonly string[], expected: readonly string[]): void {
    const differences = [
      ...expected.filter((line) => !actual.includes(line)).map((line) => `missing: ${line}`),
      ...actual.filter((line) => !expected.includes(line)).map((line) => `unexpected: ${line}`),
    ].filter((line) => this.comparesLongAlert || !line.includes(longAlert))
    if (differences.length > 0) throw new Error(`\n${differences.join('\n')}`)
  }
}

const withoutKey = ({ receiver, alert }: Pick<Incident, 'receiver' | 'alert'>): string => `${receiver} ${alert}`

async function stateOf(api: AlertmanagerApi): Promise<string[]> {
  return [
    ...(await api.alerts()).map(({ labels, status }) => `${printLabels(labels)} ${status.state}`),
    ...(await api.activeSilences()).map(({ comment }) => `silence of ${comment}`),
  ]
}

async function recordOf({ url }: Server) {
  const get = async (path: string) => (await (await fetch(`${url}/api/promhive/incidents${path}`)).json()).data
  const incidents = []
  for (const { id } of (await get('?limit=1000')).incidents) incidents.push(await get(`/${id}`))
  return incidents
}

async function firingAlertsOf(server: Server): Promise<string[]> {
  return (await server.api('alerts')).alerts
    .filter(({ state }) => state === 'firing')
    .map(({ labels }) => printLabels(labels))
}
