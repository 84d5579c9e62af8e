import { lchownSync, readdirSync, realpathSync, statSync } from 'node:fs'

const rootUid = 0

/**
 * Gives a folder that root has written in a data directory to the owner of that directory, because the server must be
 * able to remove it. Does nothing for other users. Both paths must be free of symbolic links.
 */
export function giveToOwner(directory: string, folder: string): void {
  if (process.getuid?.() !== rootUid) return
  const { uid, gid } = statSync(directory)
  if (uid === rootUid) return

  // Do not follow a symbolic link as root
  if (realpathSync(folder) !== folder) return
  // Contents come first, so that the new owner of a directory cannot replace them meanwhile
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true }).reverse())
    lchownSync(`${entry.parentPath}/${entry.name}`, uid, gid)
  lchownSync(folder, uid, gid)
}
