// The files of `promhive init` and `promhive add` that a server in a hive has to know.

export const serviceDirectory = '/etc/promhive'
export const serviceSecretFile = `${serviceDirectory}/cluster.secret`
/** What is in this directory of the service stays on its machine. */
export const localDirectory = 'local'

/** The directories to which `promhive add` writes. */
export const targetDirectories = { machines: 'targets/machines', sites: 'targets/sites' } as const

/** A node writes its name to this file in each of these directories, once it shares them with its hive. */
export const sharedMarker = '.shared'
/** In a shared directory, `promhive remove` appends this to the name of a file. */
export const removedSuffix = '.removed'
