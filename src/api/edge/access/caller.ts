// An identified caller, with the union of all grants that name it.
import { rights, type CallerData, type Credential, type Right } from '../../../../protocols/http/caller.ts'
import type { AccessOptions, Grant } from './options.ts'

export class Caller {
  /** The name of a user or a token; '' for an anonymous caller. */
  readonly name: string
  readonly credential: Credential
  readonly scopeLabel: string
  readonly #grants: readonly Grant[]

  constructor({ grants, scopeLabel }: AccessOptions, credential: Credential, name: string, groups: readonly string[] = []) {
    this.name = name
    this.credential = credential
    this.scopeLabel = scopeLabel
    // Tokens and users have separate names, so that nobody gains a token's rights by choosing a user name.
    const isNamedIn = (grant: Grant): boolean =>
      credential === 'token'
        ? grant.tokens.includes(name)
        : credential !== 'anonymous' && (grant.users.includes(name) || grant.groups.some((group) => groups.includes(group)))
    this.#grants = grants.filter((grant) => (grant.everyone || isNamedIn(grant)) && grant.tenants?.length !== 0)
  }

  /** For messages: `user "alice"`. */
  toString(): string {
    if (this.credential === 'anonymous') return 'an anonymous caller'
    return `${this.credential === 'token' ? 'token' : 'user'} ${JSON.stringify(this.name)}`
  }

  may(right: Right): boolean {
    return this.#grants.some((grant) => includes(grant, right))
  }

  /** The tenants for which the caller has this right; null if it is not restricted. */
  tenants(right: Right): readonly string[] | null {
    const tenants = new Set<string>()
    for (const grant of this.#grants) {
      if (!includes(grant, right)) continue
      if (grant.tenants === null) return null
      for (const tenant of grant.tenants) tenants.add(tenant)
    }
    return [...tenants]
  }

  data(): CallerData {
    return {
      name: this.name,
      credential: this.credential,
      rights: rights.filter((right) => this.may(right)),
      tenants: this.tenants('read'),
    }
  }
}

const includes = (grant: Grant, right: Right): boolean => grant.rights.includes(right) || grant.rights.includes('admin')
