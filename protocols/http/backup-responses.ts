// Responses of /api/promhive/backups.

/** `path` is relative to a data directory, and begins with the name of a block. */
export type BackupFile = Readonly<{ path: string; bytes: number }>

/** The files of one node. `node` is '' for the node that was asked. */
export type BackupPart = Readonly<{ node: string; files: readonly BackupFile[] }>

export type Backup = Readonly<{ name: string; parts: readonly BackupPart[] }>
