// The files of `promhive init` and `promhive add` that a server in a hive has to know.

export const serviceDirectory = '/etc/promhive'
export const serviceSecretFile = `${serviceDirectory}/cluster.secret`
/** A subdirectory of `serviceDirectory` that is never copied to other machines. */
export const localDirectory = 'local'

/** The directories to which `promhive add` writes. */
export const targetDirectories = { machines: 'targets/machines', sites: 'targets/sites' } as const

/** A node writes its name to this file in each target directory, once it shares the directory with its hive. */
export const sharedMarker = '.shared'
/** Beside `sharedMarker`: the node's former names, one on each line, which older target files still have. */
export const formerNamesMarker = '.former-names'
/** In a shared directory, `promhive remove` appends this to the name of a file. */
export const removedSuffix = '.removed'
