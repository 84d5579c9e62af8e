// The kinds of documents that users save through the server, and where they are stored in the data directory. None is
// below `promhive/`, which is emptied when a node joins another hive.
import { limits } from '../../core/base/limits.ts'
import type { Disk } from '../../core/ports/disk.ts'
import { DocumentFolder, type DocumentKind, type FolderDependencies } from './folder.ts'
import { nameOf } from './history.ts'

/** Joins texts with slashes, so that `splitName` returns them whatever they contain. */
export const joinName = (...parts: readonly string[]): string =>
  parts.map((part) => part.replace(/[%/]/g, encodeURIComponent)).join('/')
export const splitName = (name: string): string[] =>
  name.split('/').map((part) => part.replace(/%(25|2F)/g, decodeURIComponent))

/**
 * A kind of documents that have owners, which are tenants. The uid of such a document is `‹owner›/‹name›`, and each
 * part becomes a segment of its path, in a form that is safe as a file name. Documents without an owner are in `_`.
 */
const kindWithOwners = (
  name: string,
  { noun, extension, bytesMax }: Readonly<{ noun: string; extension: string; bytesMax: number }>,
): DocumentKind => ({
  noun,
  directory: `saved/${name}`,
  subject: `saved.${name}`,
  bytesMax,
  pathOf: (uid) => {
    // `nameOf` uses the kind's name in place of a part that has no usable characters
    const segments = splitName(uid).map((part) => (part === '' ? '_' : nameOf(part, name)))
    return segments.join('/') + extension
  },
})

export const documentKinds = {
  // Release 0.2 shows everything in this directory to everybody, so the dashboards of tenants are a kind of their own
  sharedDashboards: {
    noun: 'dashboard',
    directory: 'dashboards',
    subject: 'dashboards',
    bytesMax: limits.dashboardBytesMax,
    pathOf: (uid) => `${nameOf(uid)}.json`,
  },
  dashboards: kindWithOwners('dashboards', {
    noun: 'dashboard',
    extension: '.json',
    bytesMax: limits.dashboardBytesMax,
  }),
  rules: kindWithOwners('rules', { noun: 'rule group', extension: '.yml', bytesMax: limits.savedYamlBytesMax }),
  alertmanager: {
    ...kindWithOwners('alertmanager', {
      noun: 'Alertmanager configuration',
      extension: '.yml',
      bytesMax: limits.savedYamlBytesMax,
    }),
    hasSecrets: true,
  },
} as const satisfies Record<string, DocumentKind>

export type KindName = keyof typeof documentKinds
export const kindNames = Object.keys(documentKinds) as readonly KindName[]

/**
 * Makes the documents with secrets private, in a data directory or a backup. Returns false if the file system refuses.
 */
export const protectSecrets = (disk: Disk, root: string): boolean =>
  disk.makePrivate?.(`${root}/${documentKinds.alertmanager.directory}`) ?? true

/** Opens the folder of a kind. This reads its history, and writes nothing. @throws PromhiveError STORAGE_NEWER. */
export const openFolder = (name: KindName, dataDirectory: string, deps: FolderDependencies): DocumentFolder =>
  new DocumentFolder(documentKinds[name], `${dataDirectory}/${documentKinds[name].directory}`, deps)
