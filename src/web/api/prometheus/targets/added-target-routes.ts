// Routes that try, add, change, remove and list machines and checks.
import {
  addedTargetsPath,
  type AddedTarget,
  type AddedTargets,
  type SavedTargets,
  type TargetSettings,
  type TargetTrial,
} from '../../../../../protocols/http/targets/added-targets.ts'
import { changedTargetsPath, type ChangedTargets } from '../../../../../protocols/http/targets/changed-targets.ts'
import { messageOf, PromhiveError } from '../../../../core/base/errors.ts'
import { parsingCosts } from '../../../../core/base/memory/text-cost.ts'
import { fail, flag, object, text, withDefault } from '../../../../core/base/shape.ts'
import { redactUrl, withoutQuery } from '../../../../core/model/net/url.ts'
import { success } from '../../edge/envelope.ts'
import { badRequest, type Form } from '../../edge/form.ts'
import type { ApiRequest, Route } from '../../edge/routes.ts'
import { documentText } from '../../edge/saved-documents.ts'
import { isParameterTrue } from '../parameters.ts'
import type { EdgeOf } from '../prometheus-edge.ts'
import { requiredParameter } from '../target-routes.ts'

/** An added target. With a `version` other than '', it must not have changed since. */
export type TargetReference = Readonly<{ id: string; version: string }>

export type SaveRequest = Readonly<{
  settings: TargetSettings
  /** Saves the target even if it is down. */
  isForced: boolean
}>

/** With `renewsToken`, a cron job gets a new token. */
export type ChangeRequest = SaveRequest & Readonly<{ renewsToken: boolean }>

export interface TargetEditing {
  list(): Promise<AddedTargets>
  /** @param oldId the target that the settings would change; null for a new one. */
  try(settings: TargetSettings, oldId: string | null, signal: AbortSignal): Promise<TargetTrial>
  add(request: SaveRequest, signal: AbortSignal): Promise<SavedTargets>
  change(old: TargetReference, request: ChangeRequest, signal: AbortSignal): Promise<SavedTargets>
  remove(old: TargetReference): Promise<AddedTarget>
}

/** Null without --web.enable-target-editing. */
export type TargetEditingBackend = (() => Promise<TargetEditing>) | null

type Edge = EdgeOf<Readonly<{ targetEditing: TargetEditingBackend }>>
type Handle = (editing: TargetEditing, request: ApiRequest) => Promise<unknown>

const bodyBytesMax = 32 << 10

export function addedTargetRoutes({ backend: { targetEditing } }: Edge): Route[] {
  const route = (method: string, path: string, handle: Handle): Route => ({
    methods: [method],
    path: `/${path}`,
    right: 'admin',
    api: true,
    ownBody: true,
    connectsAnywhere: method !== 'GET',
    handler: async (request) => {
      if (!targetEditing)
        throw new PromhiveError('FORBIDDEN', 'cannot edit targets: the server needs --web.enable-target-editing')
      return success(await handle(await targetEditing(), request))
    },
  })

  return [
    route('GET', addedTargetsPath, (editing) => editing.list()),
    route('POST', `${addedTargetsPath}/try`, async (editing, request) =>
      editing.try(await readSettings(request), request.form.first('id') || null, request.signal),
    ),
    route('POST', addedTargetsPath, async (editing, request) =>
      editing.add(await readSaveRequest(request), request.signal),
    ),
    route('PUT', addedTargetsPath, async (editing, request) => {
      const change = { ...(await readSaveRequest(request)), renewsToken: isParameterTrue(request.form, 'renew_token') }
      return editing.change(referenceIn(request.form), change, request.signal)
    }),
    route('DELETE', addedTargetsPath, async (editing, { form, audited }) => {
      const removed = await editing.remove(referenceIn(form))
      audited['target'] = withoutSecrets(removed.settings.target)
      return removed
    }),
  ]
}

/** Unlike the other routes, this one needs no flag, because the command removes and renames targets too. */
export const changedTargetsRoute = (changedTargets: () => Promise<ChangedTargets>): Route => ({
  methods: ['GET'],
  path: `/${changedTargetsPath}`,
  right: 'read',
  api: true,
  handler: async () => success(await changedTargets()),
})

const withoutSecrets = (target: string): string => withoutQuery(redactUrl(target))

const referenceIn = (form: Form): TargetReference => ({
  id: requiredParameter(form, 'id'),
  version: form.first('version'),
})

async function readSaveRequest(request: ApiRequest): Promise<SaveRequest> {
  return { settings: await readSettings(request), isForced: isParameterTrue(request.form, 'force') }
}

/** Reads the body, and notes it for the audit log. */
async function readSettings(request: ApiRequest): Promise<TargetSettings> {
  const settings = parseSettings(await documentText(request, bodyBytesMax, 'target', parsingCosts.alerts))
  const { target, ...options } = settings
  request.audited['target'] = withoutSecrets(target)
  if (Object.keys(options).length > 0) request.audited['options'] = JSON.stringify(options)
  return settings
}

const optionalText = withDefault(text, '')
const textOrNumber = (value: unknown, path: string): string =>
  typeof value === 'number' ? String(value) : optionalText(value, path)
const settingsMembers = {
  target: text,
  name: optionalText,
  job: optionalText,
  machine: optionalText,
  team: optionalText,
  behind: optionalText,
  downAfter: optionalText,
  interval: optionalText,
  timeout: optionalText,
  severity: optionalText,
  slowAbove: optionalText,
  objective: textOrNumber,
  diskPercent: textOrNumber,
  memoryPercent: textOrNumber,
  cpuPercent: textOrNumber,
  keyword: optionalText,
  status: textOrNumber,
  insecure: withDefault(flag, false),
  every: optionalText,
  schedule: optionalText,
  timezone: optionalText,
  grace: optionalText,
} satisfies Record<keyof TargetSettings, unknown>

/** Leaves out the options that are empty or false. */
function parseSettings(body: string): TargetSettings {
  try {
    const given: unknown = JSON.parse(body.replace(/^\uFEFF/, ''))
    const { target, ...options } = object(settingsMembers)(given, '')
    // A misspelt keyword would otherwise give a check that looks for nothing
    const unknownName = Object.keys(given as object).find((name) => !Object.hasOwn(settingsMembers, name))
    if (unknownName !== undefined) fail(unknownName, 'unknown')
    return { target, ...Object.fromEntries(Object.entries(options).filter(([, value]) => Boolean(value))) }
  } catch (thrown) {
    // The parser's own message quotes the body, which may have a password
    const why = thrown instanceof SyntaxError ? 'the body is not JSON' : messageOf(thrown)
    throw badRequest(`cannot read the target: ${why}`)
  }
}
