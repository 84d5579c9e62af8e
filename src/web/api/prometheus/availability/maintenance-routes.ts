// The routes that list, mark and unmark maintenance windows. protocols/http/availability/maintenance.ts describes them.
import {
  maintenanceLimits,
  maintenancePath,
  unmarkPath,
  type ListedMaintenance,
  type MaintenanceList,
  type MarkRequest,
  type UnmarkRequest,
} from '../../../../../protocols/http/availability/maintenance.ts'
import type { LabelMap } from '../../../../../protocols/http/prometheus-responses.ts'
import { messageOf, PromhiveError } from '../../../../core/base/errors.ts'
import { parsingCosts } from '../../../../core/base/memory/text-cost.ts'
import { fail, integer, object, text, withDefault, type Shape } from '../../../../core/base/shape.ts'
import { metricNameLabel } from '../../../../core/model/labels.ts'
import type { Scope } from '../../../../core/model/scope.ts'
import { success } from '../../edge/envelope.ts'
import type { ApiRequest, Route } from '../../edge/routes.ts'
import { documentText } from '../../edge/saved-documents.ts'
import { invalidParameter, maxTimeMs, minTimeMs, optionalTime } from '../parameters.ts'
import type { WithWarnings } from '../rules/incident-routes.ts'

/** Each method sees only the windows of `scope`; null allows all. */
export interface MaintenanceBackend {
  list(startMs: number, endMs: number, scope: Scope | null): WithWarnings<MaintenanceList>
  mark(
    request: MarkRequest,
    caller: Pick<ApiRequest, 'scope' | 'cancellation'>,
  ): Promise<WithWarnings<ListedMaintenance>>
  /** Throws NOT_FOUND, or FORBIDDEN if the window also covers other tenants. */
  unmark(id: string, request: UnmarkRequest, scope: Scope | null): WithWarnings<ListedMaintenance>
}

const bodyBytesMax = 16 << 10

export function maintenanceRoutes(
  { maintenance }: Readonly<{ maintenance: MaintenanceBackend }>,
  options: Readonly<{ enableSilences: boolean; enableAdminApi: boolean }>,
): Route[] {
  const defaults = { forTenants: true, api: true, serverOnly: true } as const
  const change = (path: string, handle: (request: ApiRequest) => Promise<WithWarnings<ListedMaintenance>>): Route => ({
    ...defaults,
    methods: ['POST'],
    path,
    right: 'silence',
    ownBody: true,
    async handler(request) {
      // The right of a caller has already been checked
      if (request.caller === null && !options.enableSilences && !options.enableAdminApi)
        throw new PromhiveError(
          'FORBIDDEN',
          'without an access file, start this server with --web.enable-silences to mark maintenance',
        )
      const { data, warnings } = await handle(request)
      request.audited['maintenance'] = data.id
      request.audited['matchers'] = data.matchers
      return success(data, warnings)
    },
  })

  return [
    {
      ...defaults,
      methods: ['GET'],
      path: maintenancePath,
      right: 'read',
      handler({ form, scope }) {
        form.demand()
        const startMs = optionalTime(form, 'start', minTimeMs)
        const endMs = optionalTime(form, 'end', maxTimeMs)
        if (endMs < startMs) throw invalidParameter('end', 'must not be before the start')
        const { data, warnings } = maintenance.list(startMs, endMs, scope)
        return success(data, warnings)
      },
    },
    change(maintenancePath, async (request) => {
      const members = {
        ...explanationMembers(request),
        labels: targetLabels,
        startMs: integer,
        endMs: integer,
        publicText: withDefault(textUpTo(maintenanceLimits.publicTextLengthMax), ''),
      }
      return maintenance.mark(await readMembers(request, members), request)
    }),
    change(unmarkPath(':id'), async (request) => {
      const explanation = await readMembers(request, explanationMembers(request))
      return maintenance.unmark(request.parameters['id']!, explanation, request.scope)
    }),
  ]
}

function textUpTo(lengthMax: number): Shape<string> {
  return (value, path) => {
    const given = text(value, path).trim().toWellFormed()
    return given.length > lengthMax ? fail(path, `longer than ${lengthMax} characters`) : given
  }
}

function requiredText(lengthMax: number): Shape<string> {
  return (value, path) => textUpTo(lengthMax)(value ?? '', path) || fail(path, 'missing')
}

/** A client can write any name into the request, so the authenticated name replaces it. */
function explanationMembers({ caller }: ApiRequest): Record<keyof UnmarkRequest, Shape<string>> {
  return {
    author: caller === null ? requiredText(maintenanceLimits.authorLengthMax) : () => caller.name || 'anonymous',
    reason: requiredText(maintenanceLimits.reasonLengthMax),
  }
}

const targetLabels: Shape<LabelMap> = (value, path) => {
  object({})(value, path)
  const pairs = Object.entries(value as object).map(([name, given]) => [name, text(given, `${path}.${name}`)] as const)
  if (pairs.length === 0) fail(path, 'empty: name a target, as by its job and instance')
  for (const [name, given] of pairs) {
    if (name === '' || name === metricNameLabel) fail(path, `"${name}" is not a label of a target`)
    if (given === '') fail(`${path}.${name}`, 'empty')
  }
  return Object.fromEntries(pairs)
}

async function readMembers<Members extends Record<string, Shape<unknown>>>(
  request: ApiRequest,
  members: Members,
): Promise<{ [Name in keyof Members]: ReturnType<Members[Name]> }> {
  const body = await documentText(request, bodyBytesMax, 'request', parsingCosts.alerts)
  try {
    const given: unknown = JSON.parse(body.replace(/^\uFEFF/, ''))
    const checked = object(members)(given, '')
    const unknownName = Object.keys(given as object).find((name) => !Object.hasOwn(members, name))
    return unknownName === undefined ? checked : fail(unknownName, 'unknown')
  } catch (thrown) {
    const why = thrown instanceof SyntaxError ? 'the body is not JSON' : messageOf(thrown)
    throw new PromhiveError('BAD_REQUEST', `cannot read the request: ${why}`)
  }
}
