// Panels are copied and reordered when a file is converted. Each copy carries the path of the original in the file, so
// that edits can find the original.
//
// A path names the keys and indexes that lead to a panel in the JSON, such as `panels/3/panels/0`.
import { listOf, recordOf, type Json } from './json.ts'

/** The path is stored under a symbol, which survives copying by `...`, but is never read from or written to JSON. */
const pathKey = Symbol('path')
type Marked = Json & Readonly<{ [pathKey]?: string }>

export const withPath = (panel: Json, path: string): Marked => ({ ...panel, [pathKey]: path })

/** '' for a panel that is not in the file. */
export const pathOf = (panel: Marked): string => panel[pathKey] ?? ''

/** The objects in the list `owner[name]`, with their paths. Those that already have a path keep it. */
export function childrenOf(owner: Json, name: string): readonly Json[] {
  const prefix = pathOf(owner) === '' ? name : `${pathOf(owner)}/${name}`
  return listOf(owner[name]).flatMap((item, i) => {
    if (typeof item !== 'object' || item === null) return []
    const child = recordOf(item)
    return [withPath(child, pathOf(child) || `${prefix}/${i}`)]
  })
}
