// Reports the saved routes of tenants that have lost their grants. They are not stopped, because a mistake in the
// access file must not end a team's notifications.
import { manualTopics } from '../../../protocols/http/manual-topics.ts'
import type { Logger } from '../../core/base/logger.ts'
import type { Grant } from '../../web/api/edge/access/options.ts'
import type { Notifications } from '../../web/api/prometheus/notifications.ts'
import type { DocumentsBackend } from '../../web/api/prometheus/rules/saved-document-routes.ts'

const notice = 'Tenants without a grant still get notifications by their saved routes.'

export type OrphanedRoutesDependencies = Readonly<{
  documents: Pick<DocumentsBackend, 'list'>
  grants: () => readonly Pick<Grant, 'tenants'>[]
  notices: Pick<Notifications, 'add' | 'remove'>
  logger: Logger
}>

/** Returns a function to call regularly. */
export function orphanedRoutesCheck({ documents, grants, notices, logger }: OrphanedRoutesDependencies): () => void {
  let reported = ''
  return () => {
    const granted = new Set(grants().flatMap(({ tenants }) => tenants ?? []))
    const owners = documents.list().flatMap(({ kind, tenant }) => (kind === 'alertmanager' ? [tenant] : []))
    const orphans = [...new Set(owners)].filter((tenant) => tenant !== '' && !granted.has(tenant))
    const tenants = orphans.sort().join(', ')
    if (tenants === reported) return

    reported = tenants
    if (tenants === '') return notices.remove(notice)
    logger.warn({ tenants }, notice)
    notices.add(notice, [`Delete what they have saved, or give them a grant: ${tenants}`], manualTopics.removingTenants)
  }
}
