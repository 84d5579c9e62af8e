import type { ProbeCause } from '../../prober.ts'
import { causeOf } from './causes.ts'

/** The cause of a failed request of the HTTP client, which does not report the phase that has failed. */
export function causeOfRequest(thrown: unknown): ProbeCause {
  for (let error = thrown; error instanceof Error; error = error.cause) {
    const { syscall, code } = error as NodeJS.ErrnoException
    if (syscall === 'getaddrinfo') return causeOf(thrown, 'resolve')
    if (code === 'EPROTO') return causeOf(thrown, 'tls')
  }
  return causeOf(thrown, null)
}
