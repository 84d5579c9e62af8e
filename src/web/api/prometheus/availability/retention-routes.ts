// The routes that say and set whether the series of availability are kept for long.
import {
  keptAvailabilityPath,
  type KeptAvailability,
} from '../../../../../protocols/http/availability/kept-availability.ts'
import { PromhiveError } from '../../../../core/base/errors.ts'
import { success, type ApiResponse } from '../../edge/envelope.ts'
import type { Form } from '../../edge/form.ts'
import type { Route } from '../../edge/routes.ts'
import { invalidParameter } from '../parameters.ts'

export interface KeptAvailabilityBackend {
  status(): KeptAvailability
  /** Resolves when this node applies it. */
  set(isOn: boolean): Promise<KeptAvailability>
}

export async function setKeptAvailability(backend: KeptAvailabilityBackend, form: Form): Promise<ApiResponse> {
  const keep = form.first('keep')
  if (keep !== 'true' && keep !== 'false') throw invalidParameter('keep', 'must be true or false')
  return success(await backend.set(keep === 'true'))
}

export function keptAvailabilityRoutes(
  { keptAvailability }: Readonly<{ keptAvailability: KeptAvailabilityBackend }>,
  options: Readonly<{ enableAdminApi: boolean }>,
): Route[] {
  const defaults = { path: keptAvailabilityPath, api: true, serverOnly: true } as const
  return [
    { ...defaults, methods: ['GET'], right: 'read', handler: () => success(keptAvailability.status()) },
    {
      ...defaults,
      methods: ['POST'],
      right: 'admin',
      handler({ form, audited }) {
        if (!options.enableAdminApi)
          throw new PromhiveError(
            'FORBIDDEN',
            'this server has no --web.enable-admin-api. Run the command on its machine, as root or in its ' +
              'directory, or give it the flag --storage.keep-availability',
          )
        audited['keep'] = form.first('keep')
        return setKeptAvailability(keptAvailability, form)
      },
    },
  ]
}
