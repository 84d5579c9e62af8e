// The routes for reports of availability. protocols/http/availability/reports.ts describes them.
import {
  availabilityPath,
  outagesPath,
  reportedKinds,
  type AvailabilityReport,
  type OutageList,
  type PeriodRequest,
  type ReportedKind,
  type ReportSelection,
} from '../../../../../protocols/http/availability/reports.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import { quote } from '../../../../core/model/labels.ts'
import { success } from '../../edge/envelope.ts'
import type { Form } from '../../edge/form.ts'
import type { ApiRequest, Route } from '../../edge/routes.ts'
import { invalidParameter } from '../parameters.ts'

type Caller = Pick<ApiRequest, 'scope' | 'cancellation'>
type Warned = Readonly<{ warnings: readonly string[] }>

/** The part of src/analysis/availability/service.ts that the routes use. */
export interface AvailabilityBackend {
  report(
    request: ReportSelection & Readonly<{ period: PeriodRequest }>,
    caller: Caller,
  ): Promise<Warned & Readonly<{ report: AvailabilityReport; unknownTargets: readonly { message: string }[] }>>
  outages(target: string, period: PeriodRequest, caller: Caller): Promise<Warned & Readonly<{ list: OutageList }>>
}

const valuesMax = 500
const valueLengthMax = 2_500

export function availabilityRoutes({ availability }: Readonly<{ availability: AvailabilityBackend }>): Route[] {
  const defaults = { methods: ['GET'], right: 'read', forTenants: true, api: true, serverOnly: true } as const
  return [
    {
      ...defaults,
      path: availabilityPath,
      async handler({ form, scope, cancellation }) {
        form.demand()
        const request = { period: parsePeriod(form), ...parseSelection(form) }
        const { report, unknownTargets, warnings } = await availability.report(request, { scope, cancellation })
        if (unknownTargets.length > 0)
          throw new PromhiveError('BAD_REQUEST', unknownTargets.map(({ message }) => message).join(' '))
        return success(report, warnings)
      },
    },
    {
      ...defaults,
      path: outagesPath,
      async handler({ form, scope, cancellation }) {
        form.demand()
        const [target, ...others] = listOf(form, 'target')
        if (target === undefined || others.length > 0) throw invalidParameter('target', 'must be given exactly once')
        const { list, warnings } = await availability.outages(target, parsePeriod(form), { scope, cancellation })
        return success(list, warnings)
      },
    },
  ]
}

/** The values are checked when the period is resolved. An empty parameter counts as absent. */
export function parsePeriod(form: Form): PeriodRequest {
  const [month, days, since, until, timezone] = ['month', 'days', 'since', 'until', 'timezone'].map((name) =>
    form.first(name),
  )
  return {
    ...(month && { month }),
    ...(days && { days: Number(days) }),
    ...(since && { since }),
    ...(until && { until }),
    ...(timezone && { timezone }),
  }
}

function parseSelection(form: Form): ReportSelection {
  const targets = listOf(form, 'target')
  if (targets.includes('')) throw invalidParameter('target', 'must not be empty')
  const teams = listOf(form, 'team')
  const kinds = listOf(form, 'kind').map(parseKind)
  return {
    ...(targets.length > 0 && { targets }),
    ...(teams.length > 0 && { teams }),
    ...(kinds.length > 0 && { kinds }),
  }
}

function parseKind(text: string): ReportedKind {
  const kind = reportedKinds.find((candidate) => candidate === text)
  if (kind === undefined) throw invalidParameter('kind', `${quote(text)} is not one of ${reportedKinds.join(', ')}`)
  return kind
}

function listOf(form: Form, name: string): string[] {
  const values = [...new Set(form.all(name))]
  if (values.length > valuesMax) throw invalidParameter(name, `there are more than ${valuesMax}`)
  if (values.some(({ length }) => length > valueLengthMax))
    throw invalidParameter(name, `is longer than ${valueLengthMax} characters`)
  return values
}
