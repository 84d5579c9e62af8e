// What the status page needs of the server.
import type { Membership } from '../../../actors/membership/membership.ts'
import type { ServerBackend } from '../prometheus/backend.ts'
import type { Roles } from '../prometheus/roles.ts'
import type { SharedParts } from '../prometheus/startup/shared-parts.ts'

export type StatusPageDependencies = SharedParts &
  Readonly<{
    backend: Pick<ServerBackend, 'availability' | 'rules' | 'series'>
    roles: () => Pick<Roles, 'targets' | 'knowsTargets' | 'registry'>
    /** Null outside a hive. */
    membership: Membership | null
  }>
