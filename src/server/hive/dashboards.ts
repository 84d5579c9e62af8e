// Shares saved dashboards with the other nodes. Every node does this, also one that does not allow editing.
import { DashboardReplication, type ReplicationDependencies } from '../../../actors/dashboards/replication.ts'
import { savedFolder } from '../../dashboards/saving/folder.ts'
import type { Disk } from '../../ports/disk.ts'
import { savedDirectory } from '../dashboard-files.ts'

export function shareDashboards(
  dataDirectory: string,
  deps: Omit<ReplicationDependencies, 'folder'> & Readonly<{ disk: Disk }>,
): DashboardReplication {
  return new DashboardReplication({ ...deps, folder: savedFolder(savedDirectory(dataDirectory), deps) })
}
