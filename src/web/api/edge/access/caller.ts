// An identified caller, with the union of all grants that name it.
import { rights, type CallerData, type Credential, type Right } from '../../../../../protocols/http/caller.ts'
import type { AccessOptions, Grant, Identity } from './options.ts'

export class Caller {
  /** The name of a user or a token; '' for an anonymous caller. */
  readonly name: string
  /** How the caller was identified, such as by a token, a password or a session. */
  readonly credential: Credential
  /** What has proved the name. It differs from `credential` in a session that began with a password or a token. */
  readonly provedBy: Credential
  /** The label whose values are the tenants; '' if there are no tenants. */
  readonly scopeLabel: string
  readonly #identity: Identity
  /** The matching grants. `through` describes the entry of a grant that names the caller, such as `group ops`. */
  readonly #grants: readonly (Grant & Readonly<{ through: string }>)[]

  constructor(
    { grants, scopeLabel }: AccessOptions,
    credential: Credential,
    identity: Identity,
    provedBy = credential,
  ) {
    this.#identity = identity
    this.name = identity.name
    this.credential = credential
    this.provedBy = provedBy
    this.scopeLabel = scopeLabel
    const groups = groupNames(identity.groups)
    this.#grants = grants.flatMap((grant) => {
      const through = this.#matchingEntry(grant, groups) ?? (grant.everyone ? 'everyone' : null)
      // `tenants` is null for a grant without a restriction
      const allowsNothing = grant.tenants?.length === 0
      return through === null || allowsNothing ? [] : [{ ...grant, through }]
    })
  }

  /** Describes the entry of the grant that names this caller, such as `group ops`; null if there is none. */
  #matchingEntry(grant: Grant, groups: ReadonlySet<string>): string | null {
    const { provedBy, name } = this
    if (provedBy === 'anonymous') return null
    // Tokens and users have separate names, so that nobody gains a token's rights by choosing a user name.
    if (provedBy === 'token') return grant.tokens.includes(name) ? `token ${name}` : null

    // Except for users with a password, the name comes from an identity provider or a proxy
    const isNameFromProvider = provedBy !== 'password'
    const user = grant.users.find((listed) => listed === name || (isNameFromProvider && isSameEmail(listed, name)))
    if (user !== undefined) return `user ${user}`
    const group = grant.groups.find((listed) => groups.has(listed))
    return group === undefined ? null : `group ${group}`
  }

  /** For messages: `user "alice"`. */
  toString(): string {
    if (this.credential === 'anonymous') return 'an anonymous caller'
    return `${this.provedBy === 'token' ? 'token' : 'user'} ${JSON.stringify(this.name)}`
  }

  may(right: Right): boolean {
    return this.#grants.some((grant) => givesRight(grant, right))
  }

  /** The tenants for which the caller has this right; null if it is not restricted. */
  tenants(right: Right): readonly string[] | null {
    const tenants = new Set<string>()
    for (const grant of this.#grants) {
      if (!givesRight(grant, right)) continue
      if (grant.tenants === null) return null
      for (const tenant of grant.tenants) tenants.add(tenant)
    }
    return [...tenants]
  }

  /** The caller as the API and the web application show it. */
  data(): CallerData {
    return {
      ...this.#identity,
      credential: this.credential,
      rights: rights.filter((right) => this.may(right)),
      ...(this.scopeLabel !== '' && { scopeLabel: this.scopeLabel }),
      tenants: this.tenants('read'),
      grants: this.#grants.map((grant) => ({ through: grant.through, rights: grant.rights, tenants: grant.tenants })),
    }
  }
}

const includedRights: Partial<Record<Right, Right>> = { write: 'ingest', edit: 'annotate' }

const givesRight = (grant: Grant, right: Right): boolean =>
  grant.rights.some((granted) => granted === right || granted === 'admin' || includedRights[granted] === right)

/**
 * The names by which grants can refer to these groups. Keycloak sends paths: `/shop` is also `shop`, but `/bank/shop`
 * is not.
 */
export const groupNames = (groups: readonly string[]): ReadonlySet<string> =>
  new Set(groups.flatMap((group) => (group.startsWith('/') ? [group, group.slice(1)] : group)))

/**
 * Compares e-mail addresses regardless of case, because identity providers keep the case in which an address was typed.
 * Only ASCII is folded: `toLowerCase` would turn the Kelvin sign into a `k`.
 */
export function isSameEmail(a: string, b: string): boolean {
  const folded = (text: string): string => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase())
  return a.length === b.length && a.includes('@') && folded(a) === folded(b)
}
