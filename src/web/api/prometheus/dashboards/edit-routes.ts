// Editing dashboards: previews of edits, saving and deleting, earlier versions and deleted dashboards. A request with a
// scope reaches only the dashboards of its tenants, and not the shared ones.
import {
  colorings,
  graphStyles,
  legendModes,
  variableTypes,
  type DashboardChange,
  type DashboardEdit,
  type DeletedDashboard,
  type DraftData,
  type DraftRequest,
  type VersionData,
} from '../../../../../protocols/http/dashboards/edits.ts'
import type { Place } from '../../../../../protocols/http/dashboards/grid.ts'
import { messageOf, PromhiveError } from '../../../../core/base/errors.ts'
import { limits } from '../../../../core/base/limits.ts'
import { count, fail, flag, list, object, oneOf, text, withDefault, type Shape } from '../../../../core/base/shape.ts'
import { parsingCosts } from '../../../../core/base/memory/text-cost.ts'
import { failure, success, type ApiResponse } from '../../edge/envelope.ts'
import { badRequest } from '../../edge/form.ts'
import { documentText, expectedVersionOf, ownerOf } from '../../edge/saved-documents.ts'
import type { ApiRequest, Route } from '../../edge/routes.ts'
import type { EdgeOf } from '../prometheus-edge.ts'
import { splitTenantUid } from '../../../../../protocols/http/dashboards/dashboards.ts'
import { Scope } from '../../../../core/model/scope.ts'
import { equals } from '../../../../core/model/matcher.ts'

/** `tenant` is '' for a shared dashboard. */
type Address = Readonly<{ uid: string; tenant: string }>

export interface DashboardEditing {
  /** Applies edits to a dashboard's text for a preview, and saves nothing. */
  draft(request: DraftRequest): DraftData
  /**
   * Saves a dashboard, or deletes it if `text` is null. Returns the new version. Throws CONFLICT if the current version
   * is not the `expected` one.
   */
  change(change: DashboardChange, tenant: string): Promise<string>
  versions(address: Address): readonly VersionData[]
  /** The JSON of one of the dashboard's `versions`. */
  text(address: Address, version: string): string
  /** The latest deletions that can be undone, the newest first. `isListed` is given '' for the shared dashboards. */
  deleted(isListed: (tenant: string) => boolean): Promise<readonly DeletedDashboard[]>
}

/** `editing` is null without --web.enable-dashboard-editing. */
type Edge = EdgeOf<Readonly<{ dashboards: Readonly<{ editing: (() => Promise<DashboardEditing>) | null }> }>>

/** Leaves room for a dashboard's text, escaped as a JSON string, and for an edit of the same size. */
const draftBytesMax = 4 * limits.dashboardBytesMax
const editsMax = 100
/** The maximum number of thresholds, or of value mappings, in one panel. */
const entriesMax = 1_000
const decimalsMax = 20

export function dashboardEditRoutes({ backend }: Edge): Route[] {
  const route = (
    method: string,
    name: string,
    handle: (editing: DashboardEditing, request: ApiRequest) => ApiResponse | Promise<ApiResponse>,
  ): Route => ({
    methods: [method],
    path: `/api/promhive/dashboard/${name}`,
    right: 'edit',
    forTenants: true,
    api: true,
    serverOnly: true,
    ownBody: true,
    handler: async (request) => {
      const { editing } = backend.dashboards
      if (editing === null)
        throw new PromhiveError('FORBIDDEN', 'cannot edit dashboards: the server needs --web.enable-dashboard-editing')
      return handle(await editing(), request)
    },
  })

  const draftRoute = route('POST', 'draft', async (editing, request) => {
    const body = await documentText(request, draftBytesMax, 'draft', parsingCosts.dashboard)
    return success(editing.draft(parseDraft(body)))
  })
  return [
    { ...draftRoute, readsOnly: true },
    route('PUT', 'source', saveOrDelete),
    route('DELETE', 'source', saveOrDelete),
    route('GET', 'versions', (editing, request) => {
      const address = addressOf(request)
      const version = request.form.first('version')
      return version === ''
        ? success(editing.versions(address))
        : { status: 200, contentType: 'application/json', body: editing.text(address, version) }
    }),
    route('GET', 'deleted', async (editing, request) =>
      success(await editing.deleted((tenant) => reaches(request, tenant))),
    ),
  ]
}

/** Whether a request may change the dashboards of a tenant, or the shared ones if `tenant` is ''. */
function reaches({ scope, caller }: ApiRequest, tenant: string): boolean {
  if (tenant === '') return scope === null
  const scopeLabel = caller?.scopeLabel ?? ''
  if (scopeLabel === '') return false
  // As in `ownerOf`, a request that other labels restrict has no documents
  return (
    scope === null || (scope.matchers.every(({ name }) => name === scopeLabel) && scope.includes([scopeLabel, tenant]))
  )
}

/**
 * The dashboard that the parameter `uid` names. Its tenant is the one in `‹uid›@‹tenant›`, or else that of the request.
 */
function addressOf(request: ApiRequest): Address {
  const { form, scope, caller } = request
  // The label whose values are the tenants; '' if the server has no tenants
  const scopeLabel = caller?.scopeLabel ?? ''
  const { uid, tenant } = splitTenantUid(form.first('uid'))
  if (tenant === '' || scopeLabel === '') return { uid: form.first('uid'), tenant: ownerOf(request) }

  const narrowedScope = new Scope([equals(scopeLabel, tenant), ...(scope?.matchers ?? [])])
  // `ownerOf` throws if the request's own scope excludes the named tenant
  return { uid, tenant: ownerOf({ caller, scope: narrowedScope }) }
}

async function saveOrDelete(editing: DashboardEditing, request: ApiRequest): Promise<ApiResponse> {
  const { method, form, header, caller, audited } = request
  // The version to replace: null for a new dashboard, undefined if the request names none. `If-Match: *` does not
  // count, because it could overwrite somebody else's change.
  const expectedVersion = header('if-match') === '*' ? undefined : expectedVersionOf(request)
  const deletesNewDashboard = expectedVersion === null && method === 'DELETE'
  if (expectedVersion === undefined || deletesNewDashboard)
    return failure(
      428,
      'bad_data',
      'cannot change the dashboard: send If-Match with the ETag of its source, or If-None-Match: * for a new one',
    )

  const text =
    method === 'DELETE'
      ? null
      : await documentText(request, limits.dashboardBytesMax, 'dashboard', parsingCosts.dashboard)
  // `audited` has the fields of this request's line in the audit log
  if (expectedVersion !== null) audited['replaces'] = expectedVersion
  const { uid, tenant } = addressOf(request)
  // `resolve=1` ends a conflict between versions that two nodes of a hive have saved independently
  const resolves = form.first('resolve') === '1'
  const version = await editing.change(
    { uid, text, expected: expectedVersion, resolves, author: caller?.name ?? '' },
    tenant,
  )

  if (text === null) return success({ version })
  audited['version'] = version
  return { ...success({ version }), headers: { ETag: `"${version}"` } }
}

// The rest of this file validates the JSON of a draft, which is a dashboard's text and the edits to preview. A `Shape`
// checks a value and returns it, or throws an error that names its `position`, such as `edits[2].title`.
// `text`, `count` and `flag` are the shapes of a string, a whole number from 0, and a boolean.
const optional = <T>(shape: Shape<T>): Shape<T | undefined> => withDefault<T | undefined>(shape, undefined)
const numberOrNull: Shape<number | null> = (value, position) =>
  value === null || Number.isFinite(value) ? (value as number | null) : fail(position, 'not a number')
const threshold = object({ color: text, value: numberOrNull })
const mapping = object({
  kind: oneOf(['value', 'range', 'regex', 'special']),
  match: text,
  from: numberOrNull,
  to: numberOrNull,
  text,
  color: text,
})
const decimals: Shape<number | null> = (value, position) =>
  value === null || count(value, position) <= decimalsMax
    ? (value as number | null)
    : fail(position, `more than ${decimalsMax}`)
/** A panel's x, y, width and height in the grid. */
const place: Shape<Place> = (value, position) => {
  const numbers = list(count)(value, position)
  return numbers.length === 4 ? (value as Place) : fail(position, 'not four numbers')
}

/** The fields of each kind of edit. `path` locates a panel in the dashboard's JSON, such as `panels/3`. */
const editShapes: Readonly<Record<DashboardEdit['kind'], Shape<object>>> = {
  dashboard: object({
    title: optional(text),
    uid: optional(text),
    tags: optional(list(text)),
    folder: optional(text),
    time: optional(object({ from: text, to: text })),
  }),
  add: object({
    title: text,
    type: text,
    unit: text,
    exprs: boundedList(editsMax, text),
    into: optional(object({ row: count, place })),
  }),
  panel: object({
    path: text,
    title: optional(text),
    description: optional(text),
    type: optional(text),
    content: optional(text),
    unit: optional(text),
    decimals: optional(decimals),
    min: optional(numberOrNull),
    max: optional(numberOrNull),
    reducer: optional(text),
    style: optional(oneOf(graphStyles)),
    stacking: optional(text),
    legendMode: optional(oneOf(legendModes)),
    legendPlacement: optional(oneOf(['bottom', 'right'])),
    legendReducers: optional(boundedList(editsMax, text)),
    colorScheme: optional(text),
    coloring: optional(oneOf(colorings)),
    thresholds: optional(boundedList(entriesMax, threshold)),
    mappings: optional(boundedList(entriesMax, mapping)),
    queryFormat: optional(oneOf(['table'])),
    isMerged: optional(flag),
  }),
  seriesColor: object({ path: text, name: text, color: text }),
  rightAxis: object({ path: text, name: text, isOn: flag, unit: optional(text) }),
  repeat: object({
    path: text,
    variable: optional(text),
    direction: optional(oneOf(['h', 'v'])),
    maxPerRow: optional(count),
  }),
  column: object({ path: text, name: text, title: optional(text), isHidden: optional(flag) }),
  query: object({ path: text, index: count, expr: optional(text), legend: optional(text) }),
  removeQuery: object({ path: text, index: count }),
  json: object({ path: text, json: text }),
  place: object({ path: text, place }),
  move: object({ path: text, row: count, place }),
  duplicate: object({ path: text }),
  remove: object({ path: text }),
  addRow: object({ title: text }),
  row: object({ row: count, title: optional(text), isCollapsed: optional(flag), repeat: optional(text) }),
  moveRow: object({ row: count, to: count }),
  removeRow: object({ row: count, keepsPanels: flag }),
  variable: object({ name: text, type: optional(oneOf(variableTypes)), query: text, isMulti: flag }),
  variableDefault: object({ name: text, chosen: list(object({ text, value: text })) }),
  removeVariable: object({ name: text }),
}

function boundedList<T>(lengthMax: number, item: Shape<T>): Shape<T[]> {
  return (value, position) =>
    Array.isArray(value) && value.length > lengthMax
      ? fail(position, `more than ${lengthMax} items`)
      : list(item)(value, position)
}

const objectWithKind = object({ kind: text })

const edit: Shape<DashboardEdit> = (value, position) => {
  const { kind } = objectWithKind(value, position)
  if (!Object.hasOwn(editShapes, kind)) fail(`${position}.kind`, 'unknown')
  const shape = editShapes[kind as DashboardEdit['kind']]
  return { ...shape(value, position), kind } as DashboardEdit
}

const draftShape = object({ text, edits: boundedList(editsMax, edit), path: withDefault(text, '') })
const rootPosition = ''

function parseDraft(body: string): DraftRequest {
  try {
    return draftShape(JSON.parse(body), rootPosition)
  } catch (thrown) {
    throw badRequest(`cannot read the edits: ${messageOf(thrown)}`)
  }
}
