// The addresses of an Alertmanager or a Pushgateway: those of its flags, or the sockets that systemd has opened for it.
import { PromhiveError } from '../core/base/errors.ts'

/** The first file descriptor that systemd passes to a service. Spec: sd_listen_fds(3). */
const firstDescriptor = 3

/**
 * The HTTP server takes a socket of systemd as the address `fd:‹file descriptor›`. Throws CONFIG_INVALID if
 * --web.systemd-socket is given, but systemd has passed no socket to this process.
 */
export function listenAddresses(
  flags: Readonly<{ 'web.listen-address': readonly string[]; 'web.systemd-socket': boolean }>,
  environment: Readonly<Record<string, string | undefined>> = process.env,
  pid = process.pid,
): readonly string[] {
  if (!flags['web.systemd-socket']) return flags['web.listen-address']

  const isForThisProcess = environment['LISTEN_PID'] === String(pid)
  const socketCount = isForThisProcess ? Number(environment['LISTEN_FDS']) : 0
  if (Number.isNaN(socketCount) || socketCount <= 0) {
    throw new PromhiveError(
      'CONFIG_INVALID',
      'cannot use --web.systemd-socket: no socket activation file descriptors found',
    )
  }
  return Array.from({ length: socketCount }, (_, i) => `fd:${firstDescriptor + i}`)
}
