// Names of the files and directories that `promhive init` and `promhive add` create, and a server in a hive also uses.
// `init` installs the service, and `add` writes a file for each target that it adds.

export const serviceDirectory = '/etc/promhive'
export const serviceSecretFile = `${serviceDirectory}/cluster.secret`
/**
 * The flags of `promhive start`. The service's file has another name, so that root cannot start a second server on its
 * data by accident.
 */
export const startFile = 'promhive.flags'
/** Where the server of an installation serves `promhive backup`. */
export const backupSocketOf = (dataDirectory: string): string => `${dataDirectory}/promhive/owner/backup.sock`
/** A subdirectory of `serviceDirectory` that is never copied to other machines. */
export const localDirectory = 'local'

/** The directories to which `promhive add` writes. A blackbox exporter probes `sites`, and the server runs `checks`. */
export const targetDirectories = {
  machines: 'targets/machines',
  sites: 'targets/sites',
  checks: 'targets/checks',
} as const

/** The label `job` of all web sites, whether the server or a blackbox exporter checks them. */
export const sitesJob = 'sites'

/** The file with the secrets of a check has this in place of the `.yml` of the check's own file. */
export const secretSuffix = '.secret'

/** Beside alertmanager.yml: the directory with its secrets, which also have `secretSuffix`, and its templates. */
export const secretsDirectory = 'secrets'
export const messagesFile = 'messages.tmpl'

/** A node writes its name to this file in each target directory, once it shares the directory with its hive. */
export const sharedMarker = '.shared'
/** A file beside `sharedMarker` with the node's former names, one on each line. Older target files still use them. */
export const formerNamesMarker = '.former-names'
/** In a shared directory, `promhive remove` appends this to a file's name, so that other nodes remove it too. */
export const removedSuffix = '.removed'

/** The changes of commands that the nodes of a hive share. It has secrets. */
export const sharedChangesFile = 'shared-changes.json'
/** In the data directory: the changes that a node asks `promhive tool take-changes` to apply. */
export const receivedChangesFile = 'cluster/received-changes.json'
/** That command appends this to the path for its result. */
export const resultSuffix = '.result'

/** The files with the passwords of the users, and with their rights. */
export const webFileName = 'web.yml'
export const accessFileName = 'access.yml'
/** The password with which the server scrapes itself. */
export const selfScrapePasswordFile = 'promhive.password'
/** The private variables of the service. */
export const variablesFileName = 'variables.env'

/** Beside the configuration: the bucket of the status page, with its keys. */
export const statusPageBucketFile = 'status-page-bucket.yml'

/** Where `promhive export` writes by default, beside the configuration. */
export const exportDirectory = 'exported'
