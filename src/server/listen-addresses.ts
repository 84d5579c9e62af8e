// The addresses of an Alertmanager or a Pushgateway: those of its flags, or the sockets that systemd has opened for it.
import { PromhiveError } from '../core/base/errors.ts'

/** The first file descriptor that systemd passes to a service. Spec: sd_listen_fds(3). */
const firstFile = 3

/** @returns addresses for startEdge. Throws CONFIG_INVALID if systemd has passed no socket to this process. */
export function listenAddresses(
  flags: Readonly<{ 'web.listen-address': readonly string[]; 'web.systemd-socket': boolean }>,
  environment: Readonly<Record<string, string | undefined>> = process.env,
  pid = process.pid,
): readonly string[] {
  if (!flags['web.systemd-socket']) return flags['web.listen-address']
  const sockets = environment['LISTEN_PID'] === String(pid) ? Number(environment['LISTEN_FDS']) : 0
  if (!(sockets > 0)) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      'cannot use --web.systemd-socket: no socket activation file descriptors found',
    )
  }
  return Array.from({ length: sockets }, (_, i) => `fd:${firstFile + i}`)
}
