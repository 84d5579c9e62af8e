// The rights that an access file (--web.access.file) grants, and the response of /api/promhive/caller, which tells the
// sender of a request who the server takes it for.

/**
 * `ingest` is for samples. `write` includes it, and adds sending alerts. `edit` includes `annotate`, and `admin` all
 * others.
 */
export const rights = ['read', 'ingest', 'write', 'silence', 'annotate', 'edit', 'configure', 'admin'] as const
export type Right = (typeof rights)[number]

/** How a caller was identified. `session`: by the cookie of a login. `anonymous`: the request has no credentials. */
export type Credential = 'token' | 'password' | 'proxy' | 'session' | 'jwt' | 'anonymous'

export type CallerData = Readonly<{
  /** '' for an anonymous caller. */
  name: string
  credential: Credential
  rights: readonly Right[]
  /** The label whose values are the tenants; absent if there are none. */
  scopeLabel?: string
  /** The tenants that the caller may read; null for everything. */
  tenants: readonly string[] | null
  groups: readonly string[]
  /** The grants that match. `through` is the entry that names the caller, such as `group shop`. */
  grants: readonly Readonly<{ through: string; rights: readonly Right[]; tenants: readonly string[] | null }>[]
  /** What an identity provider said about the caller, shortened. */
  claims?: Readonly<Record<string, string>>
  /** Why groups are missing. */
  warning?: string
}>
