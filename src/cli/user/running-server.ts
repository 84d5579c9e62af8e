// The process of an installation: whether it runs, which logins it applies, and how it is restarted.
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { connect } from 'node:net'
import { relative } from 'node:path'
import { text } from 'node:stream/consumers'
import { messageOf, PromhiveError } from '../../core/base/errors.ts'
import { defaultHttpClientOptions, defaultTlsOptions } from '../../core/model/http-options.ts'
import type { HttpResponse } from '../../core/ports/http.ts'
import { nodeHost } from '../../core/ports/node/host.ts'
import { isLocked } from '../../core/ports/node/lock.ts'
import { isRunning } from '../../core/ports/systemd.ts'
import type { ReloadResult } from '../../server/reload-socket.ts'
import { isOfThisMachine, reachableAddress, servedPrefixOf } from '../init/addresses.ts'
import { restartSocketOf } from '../init/start-file.ts'
import { serviceUnit } from '../join/node-service.ts'
import { sleep, toolPorts } from '../tool/tool-io.ts'
import { pathOf, type Installation } from '../init/installation.ts'

/** What a server demands: nothing, a password that allows everything, or the rights of an access file. */
export type Protection = 'none' | 'passwords' | 'roles'

export type RunningServer = Readonly<{
  /** Null if the server does not respond at the address of its flags. */
  protection: Protection | null
  /**
   * Resolves when the old process has ended, and a new one runs. Null if this command cannot restart the server.
   */
  restart: (() => Promise<void>) | null
}>

const probeTimeoutMs = 5_000
const bodyBytesMax = 32 << 20
/** A stop writes snapshots. The unit allows it two minutes. */
const stopTimeoutMs = 130_000
const startTimeoutMs = 60_000
const pollEveryMs = 250

/** Null if the server is stopped. */
export async function findRunningServer(installation: Installation, servesTls: boolean): Promise<RunningServer | null> {
  const { flags, isService } = installation
  const dataPath = pathOf(installation, flags.agent ? flags['storage.agent.path'] : flags['storage.tsdb.path'])
  const { systemd } = nodeHost(toolPorts)
  const isUnitRunning = async (): Promise<boolean> => isService && systemd.isBooted() && isRunning(systemd, serviceUnit)
  const probe = (): Promise<Protection | null> => probeProtection(installation, servesTls)

  const protection = await probe()
  const hasUnit = await isUnitRunning()
  // Whatever responds is taken for this server, whose command line may name another data directory
  if (!hasUnit && protection === null && !isLocked(`${dataPath}/lock`)) return null

  const socketPath = restartSocketOf(dataPath)
  if (!hasUnit && !existsSync(socketPath)) return { protection, restart: null }

  const restart = async (): Promise<void> => {
    await (hasUnit ? systemd.restart(serviceUnit) : requestRestart(socketPath))
    if (protection === null) return

    const deadlineMs = toolPorts.clock.monotonicMs() + startTimeoutMs
    while (toolPorts.clock.monotonicMs() < deadlineMs) {
      const newProtection = await probe()
      if (newProtection === 'roles') return
      if (newProtection !== null)
        throw new PromhiveError('UNAVAILABLE', `it does not use the flags in ${installation.flagsFile.path}`)
      if (hasUnit && !(await isUnitRunning()))
        throw new PromhiveError('UNAVAILABLE', 'it does not start. To see why: journalctl --unit promhive')
      await sleep(pollEveryMs)
    }
    // A node of a hive may take longer, because it joins before it listens. It has the new flags all the same
  }
  return { protection, restart }
}

async function probeProtection(installation: Installation, servesTls: boolean): Promise<Protection | null> {
  const response = await getWithoutLogin('/api/promhive/caller', installation, servesTls)
  if (response === null) return null

  // Only a server with an access file has this route, and names a realm when it refuses a request
  const { status, headers } = response
  if (status === 200 || headers['www-authenticate']?.includes('realm="Promhive"')) return 'roles'
  if (status === 401) return 'passwords'
  return status === 404 ? 'none' : null
}

/** Sends no credentials, so the certificate need not be checked. Null if the server does not respond. */
export async function getWithoutLogin(
  path: string,
  { flags }: Installation,
  servesTls: boolean,
): Promise<HttpResponse | null> {
  const address = reachableAddress(flags['web.listen-address'][0] ?? '')
  if (!isOfThisMachine(address)) return null

  const prefix = servedPrefixOf(flags['web.route-prefix'], flags['web.external-url'])
  const base = `${servesTls ? 'https' : 'http'}://${address}${prefix}`
  const client = toolPorts.http.client({
    ...defaultHttpClientOptions,
    followRedirects: false,
    tls: { ...defaultTlsOptions, insecureSkipVerify: true },
  })
  try {
    return await client.request({ method: 'GET', url: base + path, timeoutMs: probeTimeoutMs, bodyBytesMax })
  } catch {
    return null
  } finally {
    await client.close()
  }
}

/** `promhive start` responds only to refuse. Otherwise the connection closes when it replaces its process. */
async function requestRestart(absolutePath: string): Promise<void> {
  // The path of a socket is limited to about 100 bytes
  const [path] = [absolutePath, relative('.', absolutePath)].toSorted((a, b) => a.length - b.length)
  const socket = connect({ path: path!, signal: AbortSignal.timeout(stopTimeoutMs) })
  const response = await once(socket, 'connect')
    .then(() => text(socket))
    .catch((thrown: unknown) => {
      throw new PromhiveError('UNAVAILABLE', messageOf(thrown), {}, thrown)
    })
  if (response !== '') throw new PromhiveError('UNAVAILABLE', (JSON.parse(response) as ReloadResult).errors.join('\n'))
}
