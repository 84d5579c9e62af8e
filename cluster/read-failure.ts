// Carries a LogReadFailure in an error: Log adapters throw it from `read`, and readers extract the failure with
// `readFailureOf`.
//
// A read fails if its records were trimmed (`truncated`), if the log has lost its newest records (`regressed`), or if a
// record is damaged (`corrupt`).
import { PromhiveError, type ErrorCode } from '../src/core/base/errors.ts'
import type { LogReadFailure } from './ports.ts'

const codes: Readonly<Record<LogReadFailure['kind'], ErrorCode>> = {
  truncated: 'NOT_FOUND',
  regressed: 'UNAVAILABLE',
  corrupt: 'STORAGE_CORRUPT',
}

/** @param from the requested offset. */
export function readFailed(shard: number, from: number, failure: LogReadFailure): PromhiveError {
  return new PromhiveError(
    codes[failure.kind],
    `cannot read the log of shard ${shard} from offset ${from}: ${reason(failure)}`,
    {
      shard,
      from,
      failure,
    },
  )
}

/** The failure in an error that `read` has thrown; null for other errors. */
export function readFailureOf(thrown: unknown): LogReadFailure | null {
  if (!(thrown instanceof PromhiveError)) return null
  return (thrown.detail['failure'] as LogReadFailure | undefined) ?? null
}

function reason(failure: LogReadFailure): string {
  switch (failure.kind) {
    case 'truncated':
      return `the log starts at ${failure.first}`
    case 'regressed':
      return `the log ends at ${failure.last}`
    case 'corrupt':
      return `record ${failure.offset} is damaged: ${failure.why}`
  }
}
