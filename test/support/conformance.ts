// Where the data of the upstream projects' own tests lies: CONFORMANCE names the folder, which is else beside the
// project.
import { resolve } from 'node:path'

const root = resolve(process.env['CONFORMANCE'] ?? resolve(import.meta.dirname, '../../../shared/conformance'))

/** The folder of one kind of cases, or of all, with a slash at its end; it may not be there. */
export function conformanceFolder(kind = ''): string {
  return kind === '' ? `${root}/` : `${root}/${kind}/`
}
