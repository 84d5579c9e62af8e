// Reads the folder services/, whose README describes its files.
import { parse } from 'yaml'
import { assert } from '../../core/base/assert.ts'
import { shippedFolders, shippedText } from '../../core/ports/node/files/shipped-files.ts'

export type Service = Readonly<{
  /** The name of its folder, which is also the job that `promhive add` gives to its exporter. */
  name: string
  title: string
  /** The exporter's usual port. */
  port: number
  /** Begins the names of the exporter's own metrics. */
  prefix: string
  /** A metric that every scrape of the exporter has. */
  metric: string
  /** A metric that is 0 while the exporter cannot reach the service. Absent if the service is its own exporter. */
  up?: string
  /** The uid of its dashboard. Absent if it has none. */
  dashboard?: string
}>

/** Both this source file and the built bundle that contains it are three folders deep, so the path works for both. */
const directory = new URL('../../../services/', import.meta.url)

const parsedFiles = new Map<string, unknown>()
let allServices: readonly Service[] | undefined

/** The content of a file in a service's folder; null if it has no such file. Tests check the form of these files. */
export function serviceFile(service: string, file: 'service.yml' | 'rules.yml' | 'dashboard.yml'): unknown {
  return parsedFiles.getOrInsertComputed(`${service}/${file}`, (path) => {
    const text = shippedText(new URL(path, directory))
    return text === null ? null : parse(text)
  })
}

export function services(): readonly Service[] {
  allServices ??= shippedFolders(directory).map((name) => {
    const description = serviceFile(name, 'service.yml') as Omit<Service, 'name'> | null
    assert(description !== null, `services/${name} has no service.yml`)
    return { name, ...description }
  })
  return allServices
}
