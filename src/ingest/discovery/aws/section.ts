// What the sections of AWS' mechanisms have in common. Source: prometheus discovery/aws.
import {
  address,
  alwaysPrinted,
  duration,
  field,
  int,
  list,
  secret,
  text,
  type Report,
} from '../../../core/schema/schema.ts'
import { nameValues } from '../section.ts'

export const credentials = {
  access_key: field(text()),
  secret_key: field(secret()),
  profile: field(text()),
  role_arn: field(text()),
  external_id: field(text()),
}
export const filter = nameValues('aws.Filter')
export const filters = alwaysPrinted(list(filter, '[]*aws.Filter', 'empty or null section in filters'))
export const machineFields = {
  endpoint: alwaysPrinted(address()),
  region: alwaysPrinted(text()),
  ...credentials,
  refresh_interval: field(duration(), 60_000),
  port: alwaysPrinted(int(), 80),
}
export const clusterFields = {
  region: alwaysPrinted(text()),
  endpoint: alwaysPrinted(address()),
  ...credentials,
  clusters: field(list(text())),
  port: alwaysPrinted(int(), 80),
  refresh_interval: field(duration(), 60_000),
}

export const concurrency = (requests: number) => ({ request_concurrency: field(int(), requests) })

/** The check of sections that have `concurrency`. */
export const checkConcurrency =
  (kind: string) =>
  ({ request_concurrency: requests }: Readonly<{ request_concurrency: number }>, report: Report): void => {
    if (requests <= 0)
      report('request_concurrency', `${kind}_sd: request_concurrency must be positive, got ${requests}`)
  }
