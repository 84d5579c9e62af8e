// Finds the scope of a request. Each step can only narrow it:
//
//   tenants in the caller's grants ─▶ tenant headers of Mimir and Thanos ─▶ VictoriaMetrics' path, `extra_label` and `extra_filters[]`
//
// A scope is the matchers that restrict the series and alerts of a request. Tenants are the values of the caller's
// `scopeLabel`, which is '' if the access file names no such label. Without an access file, `caller` is null.
import { PromhiveError } from '../../../../core/base/errors.ts'
import type { Logger } from '../../../../core/base/logger.ts'
import { quote } from '../../../../core/model/labels.ts'
import { equals, type Matcher } from '../../../../core/model/matcher.ts'
import { matcherOfValues, Scope } from '../../../../core/model/scope.ts'
import { badRequest, type Form } from '../form.ts'
import type { ApiRequest, Route, Surface } from '../routes.ts'
import type { Caller } from './caller.ts'
import { headerText } from './trusted-proxy.ts'

const tenantHeaders = ['x-scope-orgid', 'thanos-tenant']
/** The length of a tenant in a header, as in Mimir. */
const tenantBytesMax = 150
/** The length of all conditions of a request together. Scopes are kept in caches. */
const conditionCharsMax = 8_192

type Request = Pick<ApiRequest, 'raw' | 'form' | 'query' | 'caller' | 'parameters'>

export class RequestScopes {
  readonly #parseSelector: Surface['parseSelector']
  readonly #logger: Logger
  #hasWarned = false

  constructor({ parseSelector }: Surface, logger: Logger) {
    this.#parseSelector = parseSelector
    this.#logger = logger
  }

  /**
   * Null if the request is not restricted. Throws BAD_REQUEST, or FORBIDDEN if the route or a tenant is not open to the
   * request.
   */
  resolve(request: Request, { right, forTenants }: Route): Scope | null {
    // These routes reveal no data
    if (right === 'none' || right === 'login') return null

    const { caller } = request
    const grantedTenants = caller?.tenants(right) ?? null
    let tenants = this.#narrowByHeaders(request, grantedTenants)
    const filters = this.#extraMatchers(request)

    // A tenant in the path counts like one in a header. Without a scope label, it becomes VictoriaMetrics' own labels
    const pathTenant = tenantOfPath(request.parameters['account'])
    if (pathTenant !== null) {
      if (caller !== null && caller.scopeLabel !== '') tenants = parseAllowedTenants(caller, pathTenant.name, tenants)
      else filters.push(equals('vm_account_id', pathTenant.account), equals('vm_project_id', pathTenant.project))
    }

    const isRestricted = tenants !== null || filters.length > 0
    if (!isRestricted) return null

    const scope = new Scope(tenants === null ? filters : [matcherOfValues(caller!.scopeLabel, tenants), ...filters])
    if (forTenants === true) return scope
    throw new PromhiveError(
      'FORBIDDEN',
      `this route concerns the whole server, but the request is restricted to ${scope.text}`,
    )
  }

  /**
   * Narrows the granted tenants to those that the tenant headers name. Null stands for all series, including those of
   * no tenant.
   */
  #narrowByHeaders({ raw, caller }: Request, granted: readonly string[] | null): readonly string[] | null {
    let tenants = granted
    for (const header of tenantHeaders) {
      const text = headerText(raw, header)
      if (text === '') continue
      if (caller !== null && caller.scopeLabel !== '') tenants = parseAllowedTenants(caller, text, tenants)
      else if (!this.#hasWarned) {
        this.#hasWarned = true
        this.#logger.warn(
          { header },
          'Tenant headers have no effect without scope_label in --web.access.file: all tenants share their data',
        )
      }
    }
    return tenants
  }

  /**
   * The matchers in `extra_label` and `extra_filters[]`. Parameters of the URL and of the body all apply, so a client
   * cannot replace those that its gateway adds.
   */
  #extraMatchers({ form, query }: Request): Matcher[] {
    // A form drops pairs that are invalid or over its limit. A dropped filter would widen the request, so `demand`
    // throws the form's problem instead.
    if (form.problem !== null && /extra_(label|filters)/.test(query)) form.demand()
    if (form.isEmpty) return []

    const labels = nonEmptyFilters(form, 'extra_label')
    const selectors = [...nonEmptyFilters(form, 'extra_filters[]'), ...nonEmptyFilters(form, 'extra_filters')]
    if ([...labels, ...selectors].join('').length > conditionCharsMax) {
      throw badRequest(`extra_label and extra_filters[] have more than ${conditionCharsMax} characters`)
    }

    const matchers = labels.map(labelMatcher)
    if (selectors.length === 0) return matchers
    if (selectors.length > 1)
      throw badRequest('several extra_filters[] would widen each other: send one, with a regular expression')
    if (this.#parseSelector === undefined)
      throw badRequest('extra_filters[] is only supported by the API of Prometheus')
    return [...matchers, ...this.#parseSelector(selectors[0]!)]
  }
}

/** Only spaces, or the selector `{}`. */
const emptyFilter = /^\s*(\{\s*\})?\s*$/

/** Gateways send empty parameters for users without a restriction. */
const nonEmptyFilters = (form: Form, name: string): readonly string[] =>
  form.all(name).filter((text) => !emptyFilter.test(text))

function labelMatcher(text: string): Matcher {
  const equalsIndex = text.indexOf('=')
  if (equalsIndex < 1) throw badRequest(`extra_label must have the form name=value, got ${quote(text)}`)
  return { name: text.slice(0, equalsIndex), kind: '=', value: text.slice(equalsIndex + 1) }
}

/**
 * The tenant in a write path of a VictoriaMetrics cluster: `account` or `account:project`. Null for the default tenant
 * 0, and for `multitenant`, whose series have the labels of their tenants already.
 */
function tenantOfPath(text: string | undefined): Readonly<{ name: string; account: string; project: string }> | null {
  if (text === undefined || text === 'multitenant') return null
  // Leading zeros are dropped
  const [, account, project = '0'] = /^0*(\d{1,10})(?::0*(\d{1,10}))?$/.exec(text) ?? []
  if (account === undefined)
    throw badRequest(`the tenant ${quote(text)} in the path is neither a number nor two numbers with a colon`)
  const name = project === '0' ? account : `${account}:${project}`
  return name === '0' ? null : { name, account, project }
}

/**
 * The tenants that a header names, separated by vertical bars. Throws FORBIDDEN for one that is not in `allowed`, where
 * null allows all.
 */
function parseAllowedTenants(caller: Caller, header: string, allowed: readonly string[] | null): readonly string[] {
  if (header.length > conditionCharsMax)
    throw badRequest(`the tenant header has more than ${conditionCharsMax} characters`)
  const tenants = [...new Set(header.split('|').map((tenant) => tenant.trim()))]
  for (const tenant of tenants) {
    // An empty value would select the series of no tenant.
    if (tenant === '' || Buffer.byteLength(tenant) > tenantBytesMax)
      throw badRequest(`a tenant must have 1 to ${tenantBytesMax} bytes`)
    if (allowed?.includes(tenant) === false) {
      throw new PromhiveError(
        'FORBIDDEN',
        `${caller.toString()} may not use the tenant ${quote(tenant)} in this request`,
      )
    }
  }
  return tenants
}
