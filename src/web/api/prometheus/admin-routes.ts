// /api/v1/admin: deleting samples, and snapshots.
import type { Backup } from '../../../../protocols/http/backup-responses.ts'
import { PromhiveError } from '../../../core/base/errors.ts'
import { quote } from '../../../core/model/labels.ts'
import type { Matcher } from '../../../core/model/matcher.ts'
import { noContent, success } from '../edge/envelope.ts'
import { badRequest } from '../edge/form.ts'
import { type ApiRoute, json, matchParameter, parameter, timeParameter } from './openapi-operation.ts'
import { flag, ref } from './openapi-schemas.ts'
import { parseBoolean, invalidParameter, maxTimeMs, minTimeMs, optionalTime } from './parameters.ts'
import type { EdgeOf } from './prometheus-edge.ts'
import type { QueryLanguage } from './query-routes.ts'
import type { Verification, VerificationAction } from '../../../../protocols/http/verification-responses.ts'

export interface AdminBackend {
  deleteSeries(selectors: readonly (readonly Matcher[])[], startMs: number, endMs: number): Promise<void>
  /** Returns a warning for each node of a hive that could not take part. */
  cleanTombstones(): Promise<readonly string[]>
  /** Returns the name of the new directory in `snapshots` of the data directory, and what the snapshot may lack. */
  snapshot(skipHead: boolean): Promise<Readonly<{ name: string; warnings: readonly string[] }>>
  /**
   * Takes a snapshot on every node, and keeps it for `readBackup` until `endBackup`. With `allowsGaps`, an incomplete
   * backup is no error.
   */
  startBackup(allowsGaps: boolean): Promise<Backup>
  /** Reads a piece of a file in a backup, from the byte at `position`. `node` is '' for this node. */
  readBackup(name: string, node: string, path: string, position: number): Promise<Uint8Array>
  endBackup(name: string): Promise<void>
  /** Makes all nodes check their files, or gives up the samples that cannot be repaired, or only returns the status. */
  verify(action: VerificationAction): Promise<Verification>
}

type Edge = EdgeOf<Readonly<{ admin: AdminBackend; language: QueryLanguage }>>

export function adminRoutes(edge: Edge): ApiRoute[] {
  const { backend, options } = edge
  const postAndPut = ['POST', 'PUT']
  // Throws unless the server runs with --web.enable-admin-api
  const demandAdminApi = (): void => {
    if (!options.enableAdminApi) throw new PromhiveError('UNAVAILABLE', 'admin APIs disabled')
  }
  return [
    {
      methods: postAndPut,
      path: '/api/v1/admin/tsdb/delete_series',
      right: 'admin',
      openapi: {
        tag: 'admin',
        id: 'delete-series',
        summary: 'Deletes samples',
        parameters: [
          matchParameter('Of series that fit one of these selectors.', { required: true }),
          timeParameter('start', 'Default: the beginning.'),
          timeParameter('end', 'Default: the end.'),
        ],
        response: { kind: 'nothing' },
      },
      serverOnly: true,
      handler: async ({ form }) => {
        demandAdminApi()
        // Throws if a parameter is malformed
        form.demand()
        const texts = form.all('match[]')
        if (texts.length === 0) throw badRequest('no match[] parameter provided')
        const startMs = optionalTime(form, 'start', minTimeMs)
        const endMs = optionalTime(form, 'end', maxTimeMs)

        const parsedSelectors = texts.map((text) => {
          try {
            return backend.language.selector(text)
          } catch (thrown) {
            if (thrown instanceof PromhiveError) throw invalidParameter('match[]', thrown.message)
            throw thrown
          }
        })
        // `{}` selects nothing, as in Prometheus
        const selectors = parsedSelectors.filter((matchers) => matchers.length > 0)
        if (selectors.length > 0) await backend.admin.deleteSeries(selectors, startMs, endMs)
        return noContent
      },
    },
    {
      methods: postAndPut,
      path: '/api/v1/admin/tsdb/clean_tombstones',
      right: 'admin',
      openapi: {
        tag: 'admin',
        id: 'clean-tombstones',
        summary: 'Rewrites blocks without deleted samples',
        response: { kind: 'nothing' },
      },
      serverOnly: true,
      handler: async () => {
        demandAdminApi()
        const warnings = await backend.admin.cleanTombstones()
        return warnings.length === 0 ? noContent : success(null, warnings)
      },
    },
    {
      methods: postAndPut,
      path: '/api/v1/admin/tsdb/snapshot',
      right: 'admin',
      openapi: {
        tag: 'admin',
        id: 'snapshot',
        summary: 'Makes a snapshot below snapshots/ in the data directory',
        parameters: [parameter('skip_head', 'Whether only blocks go in.', flag, { example: false })],
        response: json('SnapshotOutputBody', ref('DataStruct')),
      },
      serverOnly: true,
      handler: async ({ form }) => {
        demandAdminApi()
        const text = form.first('skip_head')
        const skipHead = text === '' ? false : parseBoolean(text)
        if (skipHead === null) {
          throw invalidParameter(
            'skip_head',
            `unable to parse boolean: strconv.ParseBool: parsing ${quote(text)}: invalid syntax`,
          )
        }
        const { name, warnings } = await backend.admin.snapshot(skipHead)
        return success({ name }, warnings)
      },
    },
  ]
}
