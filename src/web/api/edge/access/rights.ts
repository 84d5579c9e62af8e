// Checks the right that a route declares, and decides from it whether requests are audited.
import { PromhiveError } from '../../../../core/base/errors.ts'
import { isUnsafeMethod } from '../cross-origin.ts'
import type { Route } from '../routes.ts'
import type { Caller } from './caller.ts'

/** Throws FORBIDDEN if the caller lacks the right that the route needs. */
export function demandRight(caller: Caller, { right }: Route): void {
  // `none` is open to everybody, and `login` to every caller that the server has admitted
  if (right === 'none' || right === 'login' || caller.may(right)) return
  throw new PromhiveError('FORBIDDEN', `${caller.toString()} does not have the right "${right}"`)
}

/** Whether a route with this right takes samples, pushes or alerts. */
export const isForSenders = (right: Route['right']): right is 'ingest' | 'write' =>
  right === 'ingest' || right === 'write'

/**
 * Whether a request belongs in the audit log: all changes do, except samples, pushes and alerts, which arrive too
 * often.
 */
export function isAudited({ right, readsOnly }: Route, method: string): boolean {
  if (isForSenders(right)) return method === 'DELETE'
  const isChange = isUnsafeMethod(method) && readsOnly !== true
  return isChange && ['silence', 'annotate', 'edit', 'configure', 'admin'].includes(right)
}
