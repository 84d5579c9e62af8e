// The sections of the manual to which notices and reports link. test/tidy/manual.test.ts checks that they exist.

export const manualTopics = {
  reloadFailed: 'runbook-server#a-reload-has-failed',
  seriesRefused: 'runbook-server#new-series-are-refused',
  lateSamples: 'troubleshooting#samples-are-missing',
  nobodyNotified: 'troubleshooting#nobody-is-notified',
  damage: 'storage#damage',
  diskReserve: 'storage#the-disks-reserve',
  discovery: 'configuration#discovery',
  sendingPair: 'topologies#a-pair-that-sends-by-remote-write',
  keptSamples: 'deleting#deletions-after-a-restore',
  earlierDeletions: 'deleting#deletions-from-before-a-bucket',
  users: 'http-api#tls-and-users',
  features: 'web#what-to-switch-on',
  savedDocuments: 'self-service#where-they-are-stored',
  savedRoutes: 'team-routes#what-a-saved-configuration-does',
  rulesOfNamespaces: 'access#in-kubernetes',
  alertmanagerFiles: 'alertmanager#files',
  alertmanagerInHive: 'alertmanager#in-a-hive',
  nodeDown: 'runbook#a-node-is-down',
  shardsLost: 'runbook#when-samples-cannot-be-read',
  redundancyLost: 'runbook#redundancy-is-lost',
  natsDown: 'runbook#nats-is-down',
  natsFull: 'runbook#nats-is-full',
  machineLoss: 'runbook#would-the-hive-survive',
  hiveProblems: 'runbook',
  trial: 'trial',
  migration: 'migration',
  finishMigration: 'migration#finishing',
} as const

export type ManualTopic = (typeof manualTopics)[keyof typeof manualTopics]
