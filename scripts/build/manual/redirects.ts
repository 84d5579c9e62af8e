// Where the pages and sections of the last release are now. Users' rule files and bookmarks still have their addresses.

/**
 * From `NAME` or `NAME#ANCHOR` to the present address. The row of a page that is gone also applies to its sections
 * without a row of their own: they keep their anchors, unless the row leads to one section.
 */
export const redirects: Readonly<Record<string, string>> = {
  'bucket-maintenance': 'history',
  'bucket-maintenance#beside-another-compactor': 'reference/bucket#beside-another-compactor',
  'bucket-maintenance#blocks-of-other-servers': 'reference/bucket#blocks-of-other-servers',
  'bucket-maintenance#deletions-after-a-restore': 'reference/bucket#deletions-after-a-restore',
  'bucket-maintenance#deletions-from-before-a-bucket': 'reference/bucket#deletions-from-before-a-bucket',
  'bucket-maintenance#maintaining-a-bucket': 'history#looking-into-a-bucket',
  'bucket-maintenance#marking-and-removing-blocks': 'reference/bucket#marking-and-removing-blocks',
  'bucket-maintenance#renamed-and-restored-servers': 'history#restores-and-copies',
  'bucket-maintenance#what-is-merged-and-removed': 'reference/bucket#what-is-merged-and-removed',
  'containers#health-checks-and-signals': 'reference/installation#health-checks-and-signals',
  exporters: 'reference/client',
  'exporters#exporters': 'reference/client#write-an-exporter',
  'history#pairs-of-servers': 'reference/bucket#pairs-of-servers',
  'hive-settings#large-hives': 'reference/hive#large-hives',
  'hive-settings#overload': 'reference/hive#overload',
  'hive-settings#what-each-node-keeps-for-itself': 'reference/hive#what-each-node-keeps-for-itself',
  'install#commands': 'reference/installation#commands',
  'install#platforms': 'reference/installation#platforms',
  'install#the-blackbox-exporter': 'reference/checks#the-blackbox-exporter',
  'nats#moving-to-other-servers': 'reference/hive#moving-to-other-nats-servers',
  'nats#sizes': 'reference/hive#size-of-the-streams',
  'nats#stream-replicas': 'reference/hive#stream-replicas',
  'reference/alerts#blindspot-1': 'reference/alerts#blindspot',
  'reference/alerts#hivetargetslost': 'runbook#targets-are-lost',
  'reference/alerts#promhiverulemetricvanished': 'runbook-server#a-metric-has-vanished',
  'reference/alerts#promhivetargetslost': 'runbook#targets-are-lost',
  'slow-server': 'troubleshooting#find-who-loads-the-server',
  'slow-server#what-counts': 'reference/troubleshooting#query-costs',
  storage: 'troubleshooting',
  'storage#when-the-storage-fails': 'troubleshooting#a-full-disk',
}
