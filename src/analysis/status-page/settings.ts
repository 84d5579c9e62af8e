// Reads and changes the title, logo, link and time zone of the status page, and where it is published.
import type { StatusPageSettings } from '../../../protocols/http/availability/status-page.ts'
import { machineZoneName, zoneNameProblem } from '../../core/base/time/zone-names.ts'
import { readLink, readLogo, readName, refusal } from './input.ts'
import type { Destinations, SettingsRecord, StatusPageRecords } from './records.ts'

type Settings = Omit<SettingsRecord, 'version'>
type Dependencies = Readonly<{ nowMs: () => number; newId: () => string }>

const defaults: Settings = {
  id: 'settings',
  isRemoved: false,
  title: 'Status',
  link: '',
  logo: '',
  timezone: 'UTC',
  feedId: '',
  listen: '',
  directory: '',
  bucket: false,
}

export class PageSettings {
  readonly #records: StatusPageRecords['settings']
  readonly #deps: Dependencies

  constructor(records: StatusPageRecords['settings'], deps: Dependencies) {
    this.#records = records
    this.#deps = deps
  }

  get current(): Settings {
    return this.#records.get(defaults.id) ?? defaults
  }

  /** @param given the logo is its file in base64. */
  change({ title, link, logo, timezone }: Partial<StatusPageSettings>): void {
    const problem = timezone === undefined ? null : zoneNameProblem(timezone || 'UTC')
    if (problem !== null) throw refusal(problem)
    this.#save({
      ...(title !== undefined && { title: readName(title, 'the title') }),
      ...(link !== undefined && { link: readLink(link) }),
      ...(logo !== undefined && { logo: readLogo(logo) }),
      ...(timezone !== undefined && { timezone: timezone || 'UTC' }),
    })
  }

  /** The caller has tried them. */
  setDestinations(destinations: Partial<Destinations>): void {
    this.#save(destinations)
  }

  #save(changes: Partial<Settings>): void {
    const { nowMs, newId } = this.#deps
    // The zone is recorded, because the nodes of a hive may be in different ones
    const before = this.#records.get(defaults.id) ?? {
      ...defaults,
      feedId: newId(),
      timezone: machineZoneName(nowMs()) ?? defaults.timezone,
    }
    this.#records.save({ ...before, ...changes })
  }
}
