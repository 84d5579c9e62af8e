// The routes that list and dismiss blind spots. protocols/http/blind-spots.ts describes the responses.
//
// To dismiss a blind spot says that its subject is gone on purpose.
import {
  blindSpotsPath,
  dismissalPath,
  type BlindSpot,
  type BlindSpotsResponse,
} from '../../../../../protocols/http/blind-spots.ts'
import type { WriteClient } from '../../../../../protocols/remote/write-client.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import type { Scope } from '../../../../core/model/scope.ts'
import { success } from '../../edge/envelope.ts'
import type { Route } from '../../edge/routes.ts'

export type BlindSpotList = Omit<BlindSpotsResponse, 'status'>

/** `list` and `dismiss` see only the entries whose labels are within `scope`; null allows all. */
export interface BlindSpotsBackend {
  list(scope: Scope | null): BlindSpotList
  /** Rejects with NOT_FOUND. */
  dismiss(id: string, scope: Scope | null): Promise<BlindSpot>
  /** Records that a request from this client has had the `up` or `target_info` of these senders, if any. */
  noteSource(client: WriteClient, targetIds: readonly string[], isAccepted: boolean): void
}

export function blindSpotRoutes(
  { blindSpots }: Readonly<{ blindSpots: BlindSpotsBackend }>,
  options: Readonly<{ enableSilences: boolean; enableAdminApi: boolean }>,
): Route[] {
  const routeDefaults = { forTenants: true, api: true, serverOnly: true } as const
  return [
    {
      ...routeDefaults,
      methods: ['GET'],
      path: blindSpotsPath,
      right: 'read',
      async handler({ scope }) {
        const response: BlindSpotsResponse = { status: 'success', ...blindSpots.list(scope) }
        return { status: 200, contentType: 'application/json', body: JSON.stringify(response) }
      },
    },
    {
      ...routeDefaults,
      methods: ['POST'],
      path: dismissalPath(':id'),
      right: 'silence',
      async handler({ parameters, scope, caller }) {
        // A dismissal ends an alert, so it needs what a silence needs. The right of a caller has already been checked
        if (caller === null && !options.enableSilences && !options.enableAdminApi)
          throw new PromhiveError(
            'FORBIDDEN',
            'without an access file, start this server with --web.enable-silences to dismiss blind spots',
          )
        return success(await blindSpots.dismiss(parameters['id']!, scope))
      },
    },
  ]
}
