// Loads each cloud's library at its first use, because it takes megabytes. The build makes one file of each, which all
// programs share. That file has its own copy of whatever it imports, so it must not import our classes or state.
import { onFirstUse } from '../../../base/first-use.ts'
import type { Clouds } from '../../clouds.ts'

export function nodeClouds(): Clouds {
  return {
    aws: onFirstUse(async () => await import('./aws.ts')),
    azure: onFirstUse(async () => await import('./azure.ts')),
    google: onFirstUse(async () => await import('./google.ts')),
  }
}
