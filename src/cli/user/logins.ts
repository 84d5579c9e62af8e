// The two files that say who may log in: the web configuration has the passwords, and the access file the tokens and
// rights. Either may be absent. Without an access file, every user may do everything.
import { join } from 'node:path'
import { parseAccessConfig } from '../../config/access-config.ts'
import { accessFileName, webFileName } from '../../config/init-layout.ts'
import { parseWebConfig } from '../../config/web-config.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { explainProblem, type ConfigProblem } from '../../core/schema/problem.ts'
import { printYaml, readYamlData } from '../../core/yaml/text-edit.ts'
import type { Grant } from '../../web/api/edge/access/options.ts'
import { accessFileHeader, selfScrapeUser, webFileHeader } from '../init/password.ts'
import { Draft } from './draft.ts'
import { pathOf, permissionsOf, type Installation } from '../init/installation.ts'
import { describeGrants, rightsOfRole, roleOf, type Role } from './roles.ts'

type AccessConfig = NonNullable<ReturnType<typeof parseAccessConfig>['config']>

export class Logins {
  readonly web: Draft
  readonly access: Draft
  /** Whether the server's flags name these files. */
  readonly hasWebFile: boolean
  readonly hasAccessFile: boolean
  /** The users with a password, before any edit. */
  readonly users: readonly string[]
  readonly servesTls: boolean
  readonly #hashes: ReadonlyMap<string, string>

  /** Throws if a file that the flags name is missing or invalid. */
  constructor(installation: Installation) {
    const { flags, directory } = installation
    const permissions = permissionsOf(installation, { isSecret: true })
    const open = (flagValue: string, defaultName: string, header: string): Draft => {
      const path = flagValue === '' ? join(directory, defaultName) : pathOf(installation, flagValue)
      const draft = new Draft(path, { header, permissions })
      if (flagValue !== '' && draft.before === null)
        throw new PromhiveError('NOT_FOUND', `cannot find ${path}, which ${installation.flagsFile.path} names`)
      return draft
    }
    this.web = open(flags['web.config.file'], webFileName, webFileHeader)
    this.access = open(flags['web.access.file'], accessFileName, `${accessFileHeader}grants: []\n`)
    this.hasWebFile = flags['web.config.file'] !== ''
    this.hasAccessFile = flags['web.access.file'] !== ''

    const webConfig = this.hasWebFile ? this.#webConfig() : null
    this.#hashes = new Map(Object.entries(webConfig?.users ?? {}))
    this.users = [...this.#hashes.keys()]
    this.servesTls = Boolean(webConfig?.tls)
    if (this.hasAccessFile) this.#accessConfig()
  }

  /** Throws if the server would refuse one of the edited files. */
  check(): void {
    if (this.web.isEdited) this.#webConfig()
    if (this.access.isEdited) this.#accessConfig()
  }

  /** The users with a password, and those that only grants name, who log in by single sign-on or a proxy. */
  names(): string[] {
    return [...new Set([...this.users, ...this.#grants().flatMap(({ users }) => users)])]
  }

  /** The names of tokens. One that a user has too means that user in a command, and is left out. */
  tokenNames(): string[] {
    const tokens = new Set(this.hasAccessFile ? this.#accessConfig().tokens.values() : [])
    return [...tokens.difference(new Set(this.names()))]
  }

  isToken(name: string): boolean {
    return this.tokenNames().includes(name)
  }

  /** The grants that name the user or token. */
  grantsOf(name: string): Grant[] {
    const key = this.#grantKeyOf(name)
    return this.#grants().filter((grant) => grant[key].includes(name))
  }

  #grantKeyOf(name: string): 'users' | 'tokens' {
    return this.isToken(name) ? 'tokens' : 'users'
  }

  grantsOfEveryone(): Grant[] {
    return this.#grants().filter(({ everyone }) => everyone)
  }

  describeRights(name: string): string {
    return this.hasAccessFile ? describeGrants(this.grantsOf(name)) : 'admin'
  }

  isAdmin(name: string): boolean {
    return !this.hasAccessFile || roleOf(this.grantsOf(name)) === 'admin'
  }

  /** Whether people can also log in without a password of the web configuration. */
  hasIdentityProvider(): boolean {
    if (!this.hasAccessFile) return false
    const { oidc, proxy, jwt } = this.#accessConfig()
    return oidc !== null || proxy !== null || jwt.length > 0
  }

  /** Whether another person can log in as an administrator. Tokens and the server's own user are no persons. */
  hasAdminBesides(name: string): boolean {
    const hasProvider = this.hasIdentityProvider()
    const people = (hasProvider ? this.names() : this.users).filter((user) => user !== name && user !== selfScrapeUser)
    const sharedGrants = this.#grants().filter(({ everyone, groups }) => everyone || (hasProvider && groups.length > 0))
    return people.some((user) => this.isAdmin(user)) || roleOf(sharedGrants) === 'admin'
  }

  /** Before any edit; undefined without a password. */
  hashOf(name: string): string | undefined {
    return this.#hashes.get(name)
  }

  setHash(name: string, hash: string, remark = ''): void {
    const verb = this.users.includes(name) ? 'replace the line of this user' : 'add under basic_auth_users'
    this.web.edit(
      { kind: 'set', path: ['basic_auth_users', name], yaml: `${hash} ${remark}`.trim() },
      `${verb}:\n  ${printYaml({ [name]: hash }).trim()}`,
    )
  }

  /** Removes the password or token, and the grants. */
  remove(name: string): void {
    const isToken = this.isToken(name)
    if (this.users.includes(name))
      this.web.edit({ kind: 'remove', path: ['basic_auth_users', name] }, `remove ${name} from basic_auth_users`)
    this.#removeGrants(name)
    if (isToken) this.#removeToken(name)
  }

  /** Replaces all tokens of this name. */
  setToken(name: string, sha256: string): void {
    this.#removeToken(name)
    const yaml = `{ name: ${inBrackets(name)}, sha256: '${sha256}' }`
    this.access.edit({ kind: 'insert', path: ['tokens'], yaml }, `add under tokens:\n  - ${yaml}`)
  }

  #removeToken(name: string): void {
    // The parsed configuration has lost the positions of tokens with equal hashes
    const { tokens } = readYamlData(this.access.text).value as Readonly<{ tokens?: readonly { name: string }[] | null }>
    for (const [index, token] of [...(tokens ?? []).entries()].reverse())
      if (token.name === name)
        this.access.edit({ kind: 'remove', path: ['tokens', index] }, `remove ${name} from tokens`)
  }

  /** Replaces the user's grants, unless they already give this role. */
  setRole(name: string, role: Role, remark = ''): void {
    if (this.hasAccessFile && roleOf(this.grantsOf(name)) === role) return
    const key = this.#grantKeyOf(name)
    if (this.hasAccessFile) this.#removeGrants(name)
    this.addGrant(`{ ${key}: [${inBrackets(name)}], may: [${rightsOfRole[role].join(', ')}] } ${remark}`.trim())
  }

  addGrant(yaml: string): void {
    this.access.edit({ kind: 'insert', path: ['grants'], yaml }, `add under grants:\n  - ${yaml}`)
  }

  /** A grant that names nobody else is removed as a whole. */
  #removeGrants(name: string): void {
    const key = this.#grantKeyOf(name)
    const instruction = `remove ${name} from the ${key} of all grants`
    // From the end, so that a removal does not change the next index
    for (const [index, grant] of [...this.#grants().entries()].reverse()) {
      const { users, groups, tokens, everyone } = grant
      const positions = [...grant[key].keys()].filter((position) => grant[key][position] === name).reverse()
      const namesOthers = users.length + groups.length + tokens.length > positions.length || everyone
      if (positions.length === 0) continue

      const paths = namesOthers ? positions.map((position) => ['grants', index, key, position]) : [['grants', index]]
      for (const path of paths) this.access.edit({ kind: 'remove', path }, instruction)
    }
  }

  #grants(): readonly Grant[] {
    return this.hasAccessFile ? this.#accessConfig().grants : []
  }

  #webConfig() {
    return validConfig(parseWebConfig(this.web.text, this.web.path))
  }

  #accessConfig(): AccessConfig {
    return validConfig(parseAccessConfig(this.access.text, this.access.path))
  }
}

/** Within brackets, more characters need quotes than in a value of its own. */
const inBrackets = (name: string): string => (/^[\w.@+-]+$/.test(name) ? printYaml(name).trim() : JSON.stringify(name))

function validConfig<T>({ config, problems }: Readonly<{ config: T | null; problems: readonly ConfigProblem[] }>): T {
  if (config !== null) return config
  throw new PromhiveError('CONFIG_INVALID', problems.map((problem) => explainProblem(problem)).join('\n'))
}
