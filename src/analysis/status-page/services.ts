// Lists and changes the services of the status page. A service is a public name for one or more checks.
import { statusPageLimits, type TargetFilter } from '../../../protocols/http/availability/status-page.ts'
import { quote } from '../../core/model/labels.ts'
import type { TargetLookup } from '../../core/model/targets/lookup.ts'
import { isMeant, keyOf, passes, presentNameOf, targetOf } from './chosen-checks.ts'
import { readName, refusal } from './input.ts'
import type { CheckName, ChosenCheck, ServiceRecord, StatusPageRecords } from './records.ts'

type Dependencies = Readonly<{ nowMs: () => number; targets: () => TargetLookup }>

const { servicesMax, checksPerServiceMax } = statusPageLimits
const idLengthMax = 40

function withOnly(service: ServiceRecord, checks: readonly ChosenCheck[]): ServiceRecord {
  const isRemoved = checks.length === 0
  return { ...service, checks, isRemoved, name: isRemoved ? '' : service.name }
}

export class Services {
  readonly #records: StatusPageRecords['services']
  readonly #deps: Dependencies

  constructor(records: StatusPageRecords['services'], deps: Dependencies) {
    this.#records = records
    this.#deps = deps
  }

  /** In the order in which they were added. */
  list(): ServiceRecord[] {
    return this.#records.present().sort((a, b) => a.addedMs - b.addedMs || (a.id < b.id ? -1 : 1))
  }

  /** By its name or id. Throws BAD_REQUEST. */
  require(given: string): ServiceRecord {
    const service = this.#find(given)
    if (service === undefined) throw this.#unknown(`service ${quote(given)}`)
    return service
  }

  /** Adds the checks to the service of this name, which may be new. */
  add(givenName: string, names: readonly CheckName[]): void {
    const name = readName(givenName, 'the public name')
    if (names.length === 0) throw refusal('cannot add a service without a check')
    const nowMs = Math.floor(this.#deps.nowMs())
    const service = this.#named(name) ?? this.#newService(name, nowMs)

    const checks = new Map(service.checks.map((check) => [keyOf(presentNameOf(check, this.#deps.targets())), check]))
    for (const added of names) checks.set(keyOf(added), { ...added, chosenMs: nowMs })
    if (checks.size > checksPerServiceMax) throw refusal(`a service can have at most ${checksPerServiceMax} checks`)
    this.#records.save({ ...service, checks: [...checks.values()] })
  }

  /** The id stays, so that links to the badge keep working. */
  rename(given: string, givenName: string): void {
    const service = this.require(given)
    const name = readName(givenName, 'the public name')
    if ((this.#named(name) ?? service) !== service) throw refusal(`another service has the name ${quote(name)}`)
    this.#records.save({ ...service, name })
  }

  /** Removes a service, or else a check from all services. */
  remove(given: string): void {
    const service = this.#find(given)
    if (service === undefined) this.removeCheck(given, { job: '' }, this.list())
    else this.#records.save(withOnly(service, []))
  }

  /** A service goes with its last check. */
  removeCheck(given: string, filter: TargetFilter, services: readonly ServiceRecord[]): void {
    const isGiven = (check: ChosenCheck): boolean => {
      if (!passes(presentNameOf(check, this.#deps.targets()), filter)) return false
      const target = targetOf(check, this.#deps.targets())
      return target === undefined ? check.instance === given : isMeant(given, target)
    }
    const affected = services.filter(({ checks }) => checks.some(isGiven))
    if (affected.length === 0) throw this.#unknown(`service or check ${quote(given)}`)
    const othersOf = ({ checks }: ServiceRecord): ChosenCheck[] => checks.filter((check) => !isGiven(check))
    this.#records.saveAll(affected.map((service) => withOnly(service, othersOf(service))))
  }

  #named(name: string): ServiceRecord | undefined {
    return this.list().find((service) => service.name.toLowerCase() === name.trim().toLowerCase())
  }

  #find(given: string): ServiceRecord | undefined {
    return this.#named(given) ?? this.list().find(({ id }) => id === given)
  }

  #unknown(what: string): Error {
    const names = this.list().map(({ name }) => quote(name))
    return refusal(`the status page has no ${what}${names.length === 0 ? '' : `. It has ${names.join(', ')}`}`)
  }

  #newService(name: string, nowMs: number): Omit<ServiceRecord, 'version'> {
    const services = this.list()
    if (services.length >= servicesMax) throw refusal(`the status page can have at most ${servicesMax} services`)

    const withoutAccents = name.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase()
    const stem =
      withoutAccents
        .slice(0, idLengthMax)
        .match(/[a-z\d]+/g)
        ?.join('-') ?? 'service'
    const takenIds = new Set(services.map(({ id }) => id))
    let id = stem
    for (let number = 2; takenIds.has(id); number++) id = `${stem}-${number}`

    const addedMs = Math.max(nowMs, (services.at(-1)?.addedMs ?? 0) + 1)
    return { id, name, addedMs, checks: [], isRemoved: false }
  }
}
