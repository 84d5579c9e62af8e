// The credential of a cron job, and the command with which the job reports.
import { cronReportPath } from '../../../protocols/http/checks.ts'
import { sha256Hex } from '../../core/base/digests.ts'
import { shellWord } from '../../core/base/escapes.ts'
import type { Random } from '../../core/ports/random.ts'

const tokenBytes = 16
/** For how long the command retries: eight times, after pauses that double from one second. */
export const cronRetriesMs = 240_000

/** Only the hash is stored, so the token can be shown just once. */
export function newCronToken(random: Pick<Random, 'bytes'>): Readonly<{ token: string; tokenHash: string }> {
  const token = Buffer.from(random.bytes(tokenBytes)).toString('hex')
  return { token, tokenHash: hashCronToken(token) }
}

/** A token is random and long, so its hash needs no salt, and may be shown to everybody. */
export const hashCronToken = (token: string): string => sha256Hex(token)

/**
 * Runs its arguments again while they end with one of curl's exit codes for a failed or broken connection. `--retry`
 * covers only timeouts, failed lookups and statuses such as 503, and `--retry-all-errors` would also repeat a refusal.
 */
const reconnectLoop =
  'for s in 1 2 4 8 16 32 64 128 0; do "$@"; e=$?; case $e in 7|35|52|55|56) sleep $s;; *) break;; esac; done; exit $e'

/**
 * The shell command that follows the job's own, after a semicolon. The token is in the body, because proxies log URLs.
 * The retries outlast a reboot of the server's machine.
 */
export function cronReportCommand(serverUrl: string, name: string, token: string): string {
  const url = `${serverUrl.replace(/\/+$/, '')}${cronReportPath}/${name}`
  const request = `curl -fsS -m 10 --retry 8 -d token=${token} -d exit_code=$? ${shellWord(url)}`
  return `sh -c '${reconnectLoop}' sh ${request}`
}
