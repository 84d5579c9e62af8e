// `promhive backup`: saves the files of an installation, and its data. A running server sends the data through its
// socket (src/server/backup-socket.ts). The data of a stopped one is read from the disk.
import { once } from 'node:events'
import { connect, type NetConnectOpts } from 'node:net'
import { relative } from 'node:path'
import { backupSocketOf } from '../../config/init-layout.ts'
import { utf8Bytes } from '../../core/base/bytes.ts'
import { PromhiveError } from '../../core/base/errors.ts'
import { isDenied } from '../../core/base/file-errors.ts'
import { splitHostPort } from '../../core/model/net/address.ts'
import { isLocked } from '../../core/ports/node/lock.ts'
import { memberFileOf } from '../../storage/data-directory/member-file.ts'
import { ignoreFileName } from '../git/ignore-file.ts'
import { isOfThisMachine, reachableAddress } from '../init/addresses.ts'
import { ApiClient } from '../tool/api-client.ts'
import { backUp, writeBackup, type BackupResult } from '../tool/backup.ts'
import type { ExitCode } from '../tool/check/io.ts'
import { progressBar, toolPorts, type ToolIo } from '../tool/tool-io.ts'
import { findOwnInstallation, pathOf, type Installation } from '../init/installation.ts'
import { isWithin } from './manifest.ts'
import { realPathOf } from './places.ts'
import { reportBackup } from './report.ts'
import { saveFiles } from './save-files.ts'
import { copyStoppedData } from './stopped-server.ts'

export type BackupFlags = Readonly<{ directory?: string; 'storage.tsdb.path'?: string }>

type Source = Readonly<{ installation: Installation; dataDirectory: string }>
/** Writes the backup. `addFiles` adds the files of the installation to it. */
type SaveData = (addFiles: (directory: string) => void) => Promise<BackupResult>

const { disk } = toolPorts
const connectTimeoutMs = 5_000

export async function backUpInstallation(destination: string, flags: BackupFlags, io: ToolIo): Promise<ExitCode> {
  const source = findSource(flags, io)
  const socket = await findSocket(source)
  if (socket !== null) return save(destination, source, fromSocket(destination, socket, io), io)

  await checkIsStopped(source)
  return save(destination, source, fromDisk(destination, source), io)
}

/** Null unless this user owns an installation whose server listens on its socket. */
export async function backUpIfRunning(destination: string, io: ToolIo): Promise<ExitCode | null> {
  const own = await findOwnSocket(io)
  return own === null ? null : save(destination, own.source, fromSocket(destination, own.socket, io), io)
}

/** Null in the same cases. */
export async function findOwnSocket(io: ToolIo): Promise<Readonly<{ source: Source; socket: string }> | null> {
  try {
    const source = findSource({}, io)
    const socket = await findSocket(source)
    return socket === null ? null : { source, socket }
  } catch (thrown) {
    if (thrown instanceof PromhiveError) return null
    throw thrown
  }
}

function findSource(flags: BackupFlags, io: ToolIo): Source {
  const installation = findOwnInstallation(flags.directory, io)
  if (installation.flags.agent) throw new PromhiveError('BAD_REQUEST', 'cannot back up an agent: it stores no samples')
  const dataDirectory = pathOf(installation, flags['storage.tsdb.path'] ?? installation.flags['storage.tsdb.path'])
  if (dataDirectory === installation.directory)
    throw new PromhiveError(
      'BAD_REQUEST',
      `cannot back up ${dataDirectory}: it has both data and configuration. For the data, use promhive cluster backup`,
    )
  return { installation, dataDirectory }
}

async function save(destination: string, source: Source, saveData: SaveData, io: ToolIo): Promise<ExitCode> {
  const { installation, dataDirectory } = source
  // In the image, the data directory is the volume, which also has the installation
  const isInData = (path: string): boolean => isWithin(realPathOf(path), realPathOf(dataDirectory))
  if (isInData(destination) && !isInData(installation.directory))
    throw new PromhiveError('BAD_REQUEST', `cannot write a backup to ${destination}: it is in the data directory`)

  let omissions: readonly string[] = []
  const result = await saveData((directory) => {
    omissions = saveFiles(installation, dataDirectory, directory, io)
    // A backup has all secrets, so it must not be committed with the installation
    if (isWithin(realPathOf(destination), realPathOf(installation.directory)))
      disk.write(`${directory}/${ignoreFileName}`, utf8Bytes('*\n'))
  })
  if (omissions.length > 0) io.print(['The backup does not include:', ...omissions].join('\n  '))
  const restoreCommand = installation.isService ? 'sudo promhive restore --service' : 'promhive restore'
  return reportBackup(destination, result, io, restoreCommand)
}

function fromSocket(destination: string, unixSocket: string, io: ToolIo): SaveData {
  return async (addFiles) => {
    const server = { url: 'http://promhive', httpConfigFile: '', headers: {}, unixSocket }
    const client = new ApiClient(server, toolPorts.http, io)
    try {
      return await backUp(destination, { client, disk, progress: progressBar(io), addFiles })
    } finally {
      await client.close()
    }
  }
}

function fromDisk(destination: string, { installation, dataDirectory }: Source): SaveData {
  const optionalPath = (value: string): string => (value === '' ? '' : pathOf(installation, value))
  const data = {
    dataDirectory,
    alertmanagerDirectory: optionalPath(installation.flags['alertmanager.storage.path']),
    pushgatewayFile: optionalPath(installation.flags['pushgateway.persistence.file']),
  }
  return (addFiles) => writeBackup(destination, { disk, addFiles }, (to) => copyStoppedData(data, to))
}

/** Null if no server listens on it. */
async function findSocket({ dataDirectory }: Source): Promise<string | null> {
  // The path of a socket is limited to about 100 bytes
  const absolutePath = backupSocketOf(dataDirectory)
  const relativePath = relative('.', absolutePath)
  const path = relativePath.length < absolutePath.length ? relativePath : absolutePath
  return (await accepts({ path })) ? path : null
}

/** Throws unless the data directory has all data, and no server changes it. */
async function checkIsStopped({ installation, dataDirectory }: Source): Promise<void> {
  const refusal = (why: string): Error => new PromhiveError('UNAVAILABLE', `cannot back up ${dataDirectory}: ${why}`)
  if (isLocked(`${dataDirectory}/lock`))
    throw refusal(
      'its server does not answer. If it is starting, try again. If the path is long, run this command in its ' +
        'directory. If it has not been restarted since an upgrade, restart it, or use `promhive cluster backup`',
    )
  if (disk.exists(memberFileOf(dataDirectory)))
    throw refusal('a stopped node may have only a part of the samples. Run this command on a running node')

  // Otherwise an outdated directory would be saved without a word
  const address = reachableAddress(installation.flags['web.listen-address'][0] ?? '')
  const { host, port } = splitHostPort(address)
  if (isOfThisMachine(address) && (await accepts({ host, port: Number(port) })))
    throw refusal(
      `no server uses it, but a program listens at ${address}. ` +
        'If that is this server with another data directory, give --storage.tsdb.path',
    )

  // Such a backup would pass for a good one, and take its place in a rotation
  if (disk.list(dataDirectory).every((name) => name === 'lost+found'))
    throw refusal(
      'it is missing or empty. Mount its volume, or give the right --storage.tsdb.path. ' +
        'If the server has never run, start it first',
    )
}

async function accepts(endpoint: NetConnectOpts): Promise<boolean> {
  const socket = connect({ ...endpoint, signal: AbortSignal.timeout(connectTimeoutMs) })
  try {
    await once(socket, 'connect')
    return true
  } catch (thrown) {
    if (!isDenied(thrown)) return false
    throw new PromhiveError('BAD_REQUEST', 'cannot reach the server: run this command as its user', {}, thrown)
  } finally {
    socket.destroy()
  }
}
