import type { Clock } from '../../core/ports/clock.ts'
import type { Prober } from '../../core/ports/prober.ts'
import type { Programs } from '../../core/ports/programs.ts'
import type { ReadSecretFile } from './secrets.ts'

/** All that checks use of the machine. */
export type CheckPorts = Readonly<{
  prober: Prober
  programs: Programs
  clock: Pick<Clock, 'nowMs' | 'monotonicMs'>
  readSecretFile: ReadSecretFile
}>
