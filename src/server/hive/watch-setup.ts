// Connects the checks of src/replication/setup/ to the settings and the Alertmanager of this server.
// They warn if the nodes of a hive are set up differently, for example if only some can connect to a receiver.
import { decodeText } from '../../core/base/text-file.ts'
import { routeOfUrl, type ServerRoute } from '../../core/model/net/server-route.ts'
import { isLoopbackUrl } from '../../core/model/net/url.ts'
import type { Disk } from '../../core/ports/disk.ts'
import type { RouteTester } from '../../core/ports/route-tester.ts'
import { ReceiverCheck } from '../../replication/setup/receiver-check.ts'
import { SetupWarnings, type SetupDependencies } from '../../replication/setup/setup-warnings.ts'
import type { EmbeddedAlertmanager } from '../alertmanager/embedded.ts'
import type { Settings } from '../prometheus/settings.ts'

type WatchDependencies = Omit<SetupDependencies, 'receivers' | 'isBucketDirectory'> &
  Readonly<{ settings: Settings; alertmanager: EmbeddedAlertmanager | null; disk: Disk; tester: RouteTester }>

export async function watchSetup(
  deps: WatchDependencies,
): Promise<{ warnings: SetupWarnings; receivers: ReceiverCheck }> {
  const { settings, alertmanager, disk } = deps
  const receiverRoutes = () => alertmanager?.receiverRoutes(disk) ?? []

  // The network routes to test: to Alertmanagers, to receivers of notifications, and to the remote storages whose
  // reachability depends on the machine, because they use a loopback address or a proxy from the environment
  const routes = () => {
    const { remoteWrite, remoteRead } = deps.config()
    const storages = [...remoteWrite, ...remoteRead].filter(
      ({ url, http }) => isLoopbackUrl(url) || http.proxyFromEnvironment === true,
    )
    const servers = [...deps.discovered().alertmanagers, ...storages]
    return [
      ...servers.flatMap(({ url, http }) => routeOfUrl(url, http) ?? []),
      ...receiverRoutes().map(({ route }) => route),
    ]
  }

  // The integrations whose last notification from this node has failed
  const failures = () => alertmanager?.running()?.deliveries.ownFailures() ?? []
  // Called when a test could connect over this route. It clears the failures of the integrations that use the route
  const endFailures = (workingRoute: ServerRoute): void => {
    const integrations = receiverRoutes().filter(({ route }) => JSON.stringify(route) === JSON.stringify(workingRoute))
    alertmanager?.running()?.deliveries.endOwnFailures(integrations)
  }

  const receivers = new ReceiverCheck({ ...deps, routes, failures, endFailures })
  const isBucketDirectory = await hasFilesystemBucket(settings, disk)
  return { warnings: new SetupWarnings({ ...deps, receivers, isBucketDirectory }), receivers }
}

async function hasFilesystemBucket({ flags, hasHistory: hasBucket }: Settings, disk: Disk): Promise<boolean> {
  if (!hasBucket) return false

  const { parseObjstoreConfig } = await import('../../config/objstore/config.ts')
  const file = flags['objstore.config-file']
  const text = flags['objstore.config'] || decodeText(disk.read(file))
  const { config } = parseObjstoreConfig(text, file)
  return config?.kind === 'FILESYSTEM'
}
