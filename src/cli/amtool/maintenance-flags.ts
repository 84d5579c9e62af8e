// The flags with which `silence add` and `silence update` mark a silence as maintenance.
import type { Command } from 'commander'
import { publicTextOf, withMaintenanceMark } from '../../../protocols/http/availability/maintenance.ts'
import { PromhiveError } from '../../core/base/errors.ts'

/** A flag that is not given is undefined. */
export type MaintenanceFlags = Readonly<{ maintenance?: boolean; public?: string }>

type Annotations = Readonly<Record<string, string>>

export function withMaintenanceOptions(command: Command): Command {
  return command
    .option('--maintenance', 'count downtime during the silence as maintenance; the default for a schedule')
    .option('--no-maintenance', 'count it as downtime')
    .option('--public <text>', 'show it as maintenance on the status page, with this text')
}

/** The member `annotations` of a request; absent if there are none. */
export function annotationsMember(
  annotations: Annotations | undefined,
  { maintenance, public: publicText }: MaintenanceFlags,
): Readonly<{ annotations?: Annotations }> {
  if (maintenance === undefined && publicText === undefined) return annotations === undefined ? {} : { annotations }
  if (maintenance === false && publicText)
    throw new PromhiveError('BAD_REQUEST', '--public cannot be used with --no-maintenance')

  const earlier = annotations ?? {}
  const text = publicText ?? publicTextOf({ annotations: earlier }) ?? ''
  return { annotations: withMaintenanceMark(earlier, maintenance ?? true, text) }
}
