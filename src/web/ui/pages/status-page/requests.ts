// The requests that change the status page.
import { statusPagePath, type StatusPageSetup } from '../../../../../protocols/http/availability/status-page.ts'
import { formOf, type Envelope, type Parameters } from '../../server/api.ts'
import { exchange } from '../../server/changes.ts'

/** Relative, because the server may have a route prefix. */
export const setupApi = statusPagePath.slice(1)

/** `changed` loads the setup again. */
export type SetupProps = Readonly<{ setup: StatusPageSetup; changed: () => void }>

export async function changePage(path: string, parameters: Parameters): Promise<StatusPageSetup> {
  const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
  const response = await exchange('POST', `${setupApi}/${path}`, formOf(parameters).toString(), headers)
  return (JSON.parse(response) as Envelope<StatusPageSetup>).data
}
