import type { Clock } from '../ports/clock.ts'
import type { Clouds } from '../ports/clouds.ts'
import type { Disk } from '../ports/disk.ts'
import type { Keys } from '../ports/keys.ts'

/** The ports that logging in to a cloud requires. */
export type LoginPorts = Readonly<{
  clock: Clock
  clouds: Clouds
  disk: Disk
  keys: Keys
  /** Environment variables, such as AWS_PROFILE. */
  environment: Readonly<Record<string, string | undefined>>
}>
