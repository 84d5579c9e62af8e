// Lists the files below --web.dashboards. Mounted ConfigMaps consist of links, so links are followed,
// but only to files below this directory.
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { DashboardFiles } from '../dashboards/library.ts'
import { readBelow } from './assets.ts'

const depthMax = 8

/** Null if no directory was given. */
export function dashboardFiles(directory: string): DashboardFiles | null {
  if (directory === '') return null
  return {
    name: '--web.dashboards',
    list: () => filesBelow(directory, '', 0),
    read: (path) => {
      const bytes = readBelow(directory, path)
      return bytes === null ? null : new TextDecoder().decode(bytes)
    },
  }
}

function filesBelow(directory: string, folder: string, depth: number): ReturnType<DashboardFiles['list']> {
  const names = readdirSync(join(directory, folder)).toSorted()
  return names.flatMap((name) => {
    // Kubernetes stores versions of a ConfigMap in directories with such names, and links to their files
    if (name.startsWith('.')) return []
    const path = folder === '' ? name : `${folder}/${name}`
    try {
      const stat = statSync(join(directory, path))
      if (stat.isDirectory()) return depth < depthMax ? filesBelow(directory, path, depth + 1) : []
      return /\.(json|ya?ml)$/i.test(name) ? [{ path, sizeBytes: stat.size, version: `${stat.ino} ${stat.mtimeMs}` }] : []
    } catch {
      // The file was deleted meanwhile, or cannot be read
      return []
    }
  })
}
