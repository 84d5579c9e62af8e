// Which targets share a machine, and which are behind others. Names are valid only within a tenant.
import { pushTo } from '../../../core/base/multi-map.ts'
import { labelPairs, labelsKey, labelValue, type Labels } from '../../../core/model/labels.ts'
import { isLoopbackUrl } from '../../../core/model/net/url.ts'
import { formerNamesOf } from '../../../core/model/targets/former-names.ts'
import type { KnownTarget } from '../../../core/model/targets/lookup.ts'
import { machineLabel, settingLabels } from '../../../core/model/targets/setting-labels.ts'

export type Machine = Readonly<{ name: string; targets: readonly KnownTarget[] }>

export class Topology {
  readonly #tenantLabel: string
  /** The keys of these three maps are from `#key`. */
  readonly #byName = new Map<string, KnownTarget[]>()
  readonly #byInstance = new Map<string, KnownTarget[]>()
  readonly #machines = new Map<string, { name: string; targets: KnownTarget[] }>()
  readonly #machineByTarget = new Map<KnownTarget, Machine>()

  /** @param tenantLabel '' if there are no tenants. */
  constructor(targets: readonly KnownTarget[], tenantLabel: string) {
    this.#tenantLabel = tenantLabel
    for (const target of targets) {
      const { labels } = target
      pushTo(this.#byName, this.#nameKey(labels), target)
      pushTo(this.#byInstance, this.#key(labels, labelValue(labels, 'instance')), target)
    }

    // The alert of a renamed target keeps its former labels
    for (const target of targets) {
      for (const { job, instance } of formerNamesOf(target.allLabels))
        this.#byName.getOrInsert(this.#key(target.labels, job, instance), [target])
    }

    // The reports of a cron job say nothing about whether its machine can be reached
    this.#assignMachines(targets.filter(({ url }) => !url.startsWith('cron:')))
  }

  /** A target without the label `machine` is on the machine of another one with its host, or else on that host. */
  #assignMachines(targets: readonly KnownTarget[]): void {
    const namesByHost = new Map<string, string>()
    for (const target of targets) {
      const name = labelValue(target.labels, machineLabel)
      const host = hostOf(target)
      if (name !== '' && host !== '') namesByHost.set(this.#key(target.labels, host), name)
    }

    for (const target of targets) {
      const { labels } = target
      const host = hostOf(target)
      const name = labelValue(labels, machineLabel) || (namesByHost.get(this.#key(labels, host)) ?? host)
      if (name === '') continue
      const machine = this.#machines.getOrInsert(this.#key(labels, name), { name, targets: [] })
      machine.targets.push(target)
      this.#machineByTarget.set(target, machine)
    }
  }

  /** The target that an alert is about. */
  targetOf(alert: Labels): KnownTarget | undefined {
    const namesakes = this.#byName.get(this.#nameKey(alert)) ?? []
    if (namesakes.length === 1) return namesakes[0]
    return namesakes.find(({ labels }) =>
      labelPairs(labels).every(([name, value]) => labelValue(alert, name) === value),
    )
  }

  machineOf(target: KnownTarget): Machine | undefined {
    return this.#machineByTarget.get(target)
  }

  /**
   * The targets of the machine, or with the `instance`, that this target is behind. The list is the same object for all
   * targets that are behind it.
   */
  targetsBefore({ labels, allLabels }: KnownTarget): readonly KnownTarget[] | undefined {
    const name = labelValue(allLabels, settingLabels.behind)
    if (name === '') return undefined
    const key = this.#key(labels, name)
    return this.#machines.get(key)?.targets ?? this.#byInstance.get(key)
  }

  #nameKey(labels: Labels): string {
    return this.#key(labels, labelValue(labels, 'job'), labelValue(labels, 'instance'))
  }

  /** A key for names within the tenant that has these labels. */
  #key(labels: Labels, ...names: string[]): string {
    return labelsKey([labelValue(labels, this.#tenantLabel), ...names])
  }
}

/** Most targets outlast a change of the list, and parsing their URLs is the costly part of a new topology. */
const hostCache = new WeakMap<KnownTarget, string>()

/** The host that a target reports on; '' for the server's own machine, which is evidently alive. */
export function hostOf(target: KnownTarget): string {
  return hostCache.getOrInsertComputed(target, ({ url }) => {
    // An exporter that probes other hosts, such as the blackbox exporter, gets them in this parameter
    const probed = URL.parse(url)?.searchParams.get('target') ?? url
    const address = probed.includes('://') ? probed : `tcp://${probed}`
    return isLoopbackUrl(address) ? '' : (URL.parse(address)?.hostname ?? '')
  })
}
