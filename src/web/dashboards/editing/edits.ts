// Applies edits to the text of a dashboard, so that only the lines of the changed values differ.
//
// The edits change the parsed JSON through a `Format`, and `patched` carries the differences over to the text. A path,
// such as `panels/3`, locates a panel. `request.path` is the panel that is open in the editor, or ''. The result
// describes that panel, or the one that an edit has added or moved.
import type {
  DashboardEdit,
  DashboardSettings,
  DraftRequest,
  EditedPanel,
} from '../../../../protocols/http/dashboards/edits.ts'
import { messageOf, PromhiveError } from '../../../core/base/errors.ts'
import { limits } from '../../../core/base/limits.ts'
import { documentsOf, withoutBom } from '../documents.ts'
import { recordOf, textOf, type Json } from '../json.ts'
import { ClassicFormat } from './classic-format.ts'
import { cannotEdit, mutable, objectAt, type EditablePanel, type Format, type Mutable } from './format.ts'
import { checkDepth, patched } from './json-patch.ts'
import { setColumn, setRightAxis, setSeriesColor } from './overrides.ts'
import { queryFormats, setExpression } from './panel-kinds.ts'
import { changePanel } from './panel-settings.ts'
import { ResourceFormat } from './resource-format.ts'
import { setVariableDefault } from './variable-defaults.ts'

/** The path that stands for no panel. */
const noPath = ''

const emptyDashboard = {
  uid: '',
  title: 'New dashboard',
  tags: [],
  schemaVersion: 39,
  graphTooltip: 1, // shared crosshair
  refresh: '1m',
  time: { from: 'now-1h', to: 'now' },
  templating: { list: [{ name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' }] },
  panels: [],
}

/** The dashboard in a text, in the classic format. @throws PromhiveError DECODE or TOO_LARGE. */
export function dashboardIn(text: string): Json {
  if (Buffer.byteLength(text) > limits.dashboardBytesMax)
    throw new PromhiveError(
      'TOO_LARGE',
      `cannot edit the dashboard: it has more than ${limits.dashboardBytesMax} bytes`,
    )
  checkDepth(text)
  return documentsOf(text, 'the text')[0]!.dashboard
}

/**
 * Applies the edits in order. An empty `request.text` starts a new dashboard. Throws BAD_REQUEST, DECODE or TOO_LARGE.
 */
export function edited(request: DraftRequest): Readonly<{ text: string; panel: EditedPanel | null }> {
  const text = request.text || `${JSON.stringify(emptyDashboard, null, 2)}\n`
  // Throws if the text is too large, or is not a dashboard
  dashboardIn(text)

  const json = mutable(JSON.parse(withoutBom(text)))
  const file = unwrapFile(json)
  let { path } = request
  for (const edit of request.edits) {
    const newPath = applyEdit(file, edit)
    if (newPath !== undefined) path = newPath
  }

  return {
    text: request.edits.length === 0 ? text : patched(text, json),
    panel: path === noPath ? null : describePanel(file.format, path),
  }
}

type File = Readonly<{
  /** The dashboard itself, without what wraps it. */
  root: Mutable
  format: Format
  /** The metadata of the resource that wraps the dashboard, which has the uid; null if there is no such resource. */
  metadata: Mutable | null
}>

/**
 * Unwraps a response of Grafana's API (`dashboard`) or a resource (`spec`), like documents.ts, and detects the format.
 */
function unwrapFile(json: Mutable, resource: Mutable = {}): File {
  if (Object.keys(recordOf(json['dashboard'])).length > 0) return unwrapFile(mutable(json['dashboard']))
  if (Object.keys(recordOf(json['spec'])).length > 0) return unwrapFile(mutable(json['spec']), json)
  const format =
    'elements' in json && 'layout' in json
      ? new ResourceFormat(json, textOf(resource['apiVersion']))
      : new ClassicFormat(json)
  return { root: json, metadata: 'metadata' in resource ? objectAt(resource, 'metadata') : null, format }
}

/**
 * Returns the path of the panel that the edit has added or moved, `noPath` if earlier paths may no longer be valid, and
 * undefined if they still are.
 */
function applyEdit(file: File, edit: DashboardEdit): string | undefined {
  const { format } = file
  switch (edit.kind) {
    case 'dashboard':
      changeDashboard(file, edit)
      return undefined
    case 'add': {
      const path = format.add()
      const panel = format.panel(path)
      for (const [index, expr] of edit.exprs.entries()) ensureQuery(panel, index)['expr'] = expr
      changePanel(panel, { title: edit.title, type: edit.type, unit: edit.unit || undefined })
      return edit.into === undefined ? path : format.move(path, edit.into.row, edit.into.place)
    }
    case 'panel':
      changePanel(format.panel(edit.path), edit)
      return undefined
    case 'seriesColor':
      setSeriesColor(format.panel(edit.path), edit.name, edit.color)
      return undefined
    case 'rightAxis':
      setRightAxis(format.panel(edit.path), edit)
      return undefined
    case 'repeat':
      format.repeat(edit.path, edit)
      return undefined
    case 'column':
      setColumn(format.panel(edit.path), edit)
      return undefined
    case 'query': {
      const panel = format.panel(edit.path)
      const query = ensureQuery(panel, edit.index)
      if (edit.expr !== undefined) setExpression(panel, query, edit.expr)
      if (edit.legend !== undefined) query['legendFormat'] = edit.legend
      return undefined
    }
    case 'removeQuery':
      format.panel(edit.path).removeQuery(edit.index)
      return undefined
    case 'json':
      replaceJson(format.panel(edit.path).json, edit.json)
      return undefined
    case 'place': {
      const path = format.place(edit.path, edit.place)
      // The path changes only if the edit had to convert a file from the oldest format
      return path === edit.path ? undefined : path
    }
    case 'move':
      return format.move(edit.path, edit.row, edit.place)
    case 'duplicate':
      return format.duplicate(edit.path)
    case 'remove':
      format.remove(edit.path)
      return noPath
    case 'addRow':
      format.addRow(edit.title)
      return noPath
    case 'row':
      if (edit.title !== undefined) format.renameRow(edit.row, edit.title)
      if (edit.repeat !== undefined) format.repeatRow(edit.row, edit.repeat)
      if (edit.isCollapsed !== undefined) format.collapseRow(edit.row, edit.isCollapsed)
      return noPath
    case 'moveRow':
      format.moveRow(edit.row, edit.to)
      return noPath
    case 'removeRow':
      format.removeRow(edit.row, edit.keepsPanels)
      return noPath
    case 'variable':
      setVariable(format, edit)
      return undefined
    case 'variableDefault':
      setVariableDefault(format, edit.name, edit.chosen)
      return undefined
    case 'removeVariable':
      format.removeVariable(edit.name)
      return undefined
  }
}

function changeDashboard(
  { root, format, metadata }: File,
  { title, tags, uid, folder, time }: DashboardSettings,
): void {
  if (title !== undefined) root['title'] = title
  if (tags !== undefined) root['tags'] = tags
  if (uid !== undefined) {
    // A resource has the uid as its name. If its dashboard repeats the uid, both are set
    if (metadata !== null) metadata['name'] = uid
    if (metadata === null || 'uid' in root) format.setUid(uid)
  }
  if (time !== undefined) Object.assign(format.time(), time)

  if (folder === undefined) return
  // The folder is a value in the JSON, and the file is not moved. So undo, restore and the exchange between nodes treat
  // it like any other setting
  if (metadata === null) root['folderTitle'] = folder.trim() || undefined
  else objectAt(metadata, 'annotations')['grafana_folder'] = folder.trim() || undefined
}

function setVariable(
  format: Format,
  { name, type = 'query', query, isMulti }: Extract<DashboardEdit, { kind: 'variable' }>,
): void {
  if (!/^[a-zA-Z]\w*$/.test(name))
    throw cannotEdit('the name of a variable must begin with a letter, and have only letters, digits and "_"')

  const variable = format.setVariable(name, type, query)
  // `includeAll` follows `multi`, but keeps its value while `multi` is unchanged
  const wasMulti = variable['multi'] === true
  if (wasMulti !== isMulti) Object.assign(variable, { multi: isMulti, includeAll: isMulti })
  if (type === 'query') return

  // Grafana derives `options` from the query again
  if ('options' in variable) variable['options'] = []

  // Grafana keeps the `current` value of a text or interval variable, so reset it if the query no longer offers it
  const values = type === 'text' ? [query] : query.split(',').map((value) => value.trim())
  const current = textOf(recordOf(variable['current'])['value'])
  const isAutomaticInterval = current.startsWith('$__auto')
  const isStillOffered = values.includes(current) || isAutomaticInterval
  if (type !== 'custom' && !isStillOffered) variable['current'] = { text: values[0], value: values[0] }
}

/**
 * The query at this index. Past the end, adds one with an unused ref (Grafana's letter for a query) and the result
 * format that the panel's type needs.
 */
function ensureQuery(panel: EditablePanel, index: number): Mutable {
  const { queries } = panel
  if (index < queries.length) return queries[index]!.spec

  const usedRefs = new Set(queries.map(({ ref }) => ref))
  const unusedLetter = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'.split('').find((letter) => !usedRefs.has(letter))
  panel.addQuery(unusedLetter ?? `Q${index}`)
  return Object.assign(panel.queries.at(-1)!.spec, queryFormats.get(panel.type))
}

function replaceJson(panel: Mutable, text: string): void {
  checkDepth(text)
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch (thrown) {
    throw cannotEdit(`the panel's JSON is invalid: ${messageOf(thrown)}`)
  }
  // `recordOf` returns the value itself only if it is an object
  if (value !== recordOf(value)) throw cannotEdit("the panel's JSON must be an object")

  for (const key of Object.keys(panel)) delete panel[key]
  // Unlike `Object.assign`, this treats `__proto__` as an ordinary key
  Object.defineProperties(panel, Object.getOwnPropertyDescriptors(value))
}

/** Null if there is no such panel, for example after the edit that added it was undone. */
function describePanel(format: Format, path: string): EditedPanel | null {
  try {
    const { type, oldType, queries, json } = format.panel(path)
    const texts = queries.map(({ ref, spec }) => ({
      ref,
      expr: textOf(spec['expr']),
      legend: textOf(spec['legendFormat']),
    }))
    return { path, type, oldType, queries: texts, json: JSON.stringify(json, null, 2) }
  } catch (thrown) {
    if (thrown instanceof PromhiveError) return null
    throw thrown
  }
}
