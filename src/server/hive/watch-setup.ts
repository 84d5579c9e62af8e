// Connects the checks of src/replication/setup/ to the settings and the Alertmanager of this server.
// They warn if the nodes of a hive are set up differently, for example if only some can connect to a receiver.
import { addressOfUrl } from '../../alerting/receivers/addresses.ts'
import { decodeText } from '../../base/text-file.ts'
import { isLoopbackUrl } from '../../model/net/url.ts'
import type { Disk } from '../../ports/disk.ts'
import type { Sockets } from '../../ports/sockets.ts'
import { ReceiverCheck } from '../../replication/setup/receiver-check.ts'
import { SetupWarnings, type SetupDependencies } from '../../replication/setup/setup-warnings.ts'
import type { EmbeddedAlertmanager } from '../alertmanager/embedded.ts'
import type { Settings } from '../prometheus/settings.ts'

type WatchDependencies = Omit<SetupDependencies, 'receivers' | 'isBucketDirectory'> &
  Readonly<{ settings: Settings; alertmanager: EmbeddedAlertmanager | null; disk: Disk; sockets: Sockets }>

export async function watchSetup(
  deps: WatchDependencies,
): Promise<{ warnings: SetupWarnings; receivers: ReceiverCheck }> {
  const { settings, alertmanager, disk } = deps

  // The addresses to test: Alertmanagers, receivers of notifications, and remote storages on loopback, which each
  // machine must run itself
  const addresses = () => {
    const { remoteWrite, remoteRead } = deps.config()
    const localStorages = [...remoteWrite, ...remoteRead].filter(({ url }) => isLoopbackUrl(url))
    const servers = [...deps.discovered().alertmanagers, ...localStorages]
    return [...servers.flatMap(({ url }) => addressOfUrl(url) ?? []), ...(alertmanager?.receiverAddresses(disk) ?? [])]
  }

  const receivers = new ReceiverCheck({ ...deps, addresses })
  const isBucketDirectory = await hasFilesystemBucket(settings, disk)
  return { warnings: new SetupWarnings({ ...deps, receivers, isBucketDirectory }), receivers }
}

async function hasFilesystemBucket({ flags, hasHistory }: Settings, disk: Disk): Promise<boolean> {
  if (!hasHistory) return false
  const { parseObjstoreConfig } = await import('../../config/objstore/config.ts')
  const file = flags['objstore.config-file']
  return (
    parseObjstoreConfig(flags['objstore.config'] || decodeText(disk.read(file)), file).config?.kind === 'FILESYSTEM'
  )
}
